/** From packages/raft/README.md. */

import { createRaft, deadlineOf, makeConfig, membersOf, NOTHING_RESTORED, step, takeEffects } from "@holdfast/raft";

const now = performance.now();              // any monotonic clock, in ms
const config = makeConfig({ id: 1, members: membersOf([1, 2, 3]) });
const raft = createRaft(config, { ...NOTHING_RESTORED, random: 42 }, now);

step(raft, { kind: "tick" }, now);          // the only way to change the state
const effects = takeEffects(raft);          // what must be done now, each effect once
deadlineOf(raft);                           // when to step { kind: "tick" } at the latest
