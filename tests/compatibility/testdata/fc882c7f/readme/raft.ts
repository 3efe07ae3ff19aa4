/** From packages/raft/README.md. */

const now = 0;
import { createRaft, makeConfig, NOTHING_RESTORED, step, takeEffects } from "@holdfast/raft";

const config = makeConfig({ id: 1, members: { voters: [1, 2, 3] } });
const raft = createRaft(config, { ...NOTHING_RESTORED, random: 42 }, now);

step(raft, { kind: "tick" }, now);          // the only way to change it
const effects = takeEffects(raft);          // what must be done now; each is handed over once
raft.deadline;                              // step { kind: "tick" } at this time at the latest
console.log(raft.deadline, effects.send);
