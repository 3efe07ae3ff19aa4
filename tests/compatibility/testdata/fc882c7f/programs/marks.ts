/** Takes a rare path of the replica on purpose, and looks up the marks that it hears. */

import { createRaft, hearMarks, makeConfig, NOTHING_RESTORED, RAFT_MARKS, step } from "@holdfast/raft";
import { decideMaybe, MAYBE_POINTS, type MaybePoint, REPLICA_MARKS } from "@holdfast/replica";
import { openNode } from "holdfast";

console.log(RAFT_MARKS.length, REPLICA_MARKS.length, MAYBE_POINTS.length);
const heard = new Set<string>();
hearMarks((mark) => void heard.add(mark));
const meaningsIn = (marks: typeof RAFT_MARKS) => marks.filter(({ name }) => heard.has(name));

const config = makeConfig({ id: 1, members: { voters: [1, 2, 3] }, preVote: false });
const raft = createRaft(config, { ...NOTHING_RESTORED, random: 1 }, 0);
for (const now of [100_000, 200_000]) step(raft, { kind: "tick" }, now);
console.log(meaningsIn(RAFT_MARKS));

const point: MaybePoint = MAYBE_POINTS[0];
const asked = new Set<string>();
decideMaybe((name) => asked.add(name) && name === point.name);
const machine = { apply: () => {}, snapshot: () => [], restore: () => {} };
const node = await openNode({ id: 1, dir: "marks", listen: "127.0.0.1:0", peers: { 1: "127.0.0.1:10901" }, machine });
await Promise.all([1, 2, 3].map((n) => node.propose(Uint8Array.of(n), { timeoutMs: 60_000 })));
await node.close();
console.log(point, asked.has(point.name));
console.log(meaningsIn(REPLICA_MARKS).filter(({ name }) => name.startsWith("apply:")));
