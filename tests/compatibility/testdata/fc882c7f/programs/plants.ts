/** Plants bugs in the core for the explorer. */

import { explore, type Plant, replay, type Scope, SMALLEST, SOUND } from "@holdfast/sim";

function search(name: string, plant: Plant, bounds: Partial<Scope>) {
  const options = { scope: { ...SMALLEST, ...bounds }, plant, unwatched: ["promise"] as const };
  const { finding } = explore({ ...options, worldsMax: 20_000 });
  const again = finding && replay({ ...options, moves: finding.moves });
  console.log(name, finding?.violation.invariant, again?.violation?.invariant);
}

const crashing = { voters: 3, crashesMax: 1, termMax: 1, entriesMax: 0 };
search("sound", SOUND, { termMax: 1 });
search("votes are only in memory", {
  effects: (_, effects) => ({ ...effects, write: effects.write && { ...effects.write, hardState: undefined } }),
}, crashing);
search("an append frees the vote", {
  stepped(raft, input) {
    if (input.kind === "received" && input.message.kind === "append-request") raft.vote = 0;
  },
}, { termMax: 1 });
search("logs aren't compared", {
  inputs(_, input) {
    if (input.kind !== "received" || input.message.kind !== "vote-request") return [input];
    return [{ ...input, message: { ...input.message, lastTerm: input.message.term, lastIndex: 1000 } }];
  },
}, { voters: 3, delays: "none", messagesMax: 3 });
