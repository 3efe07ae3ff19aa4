/** From packages/linearizability/README.md. */

import { check, History, register } from "@holdfast/linearizability";

const model = register();
const history = History.of(model);
history.ok(history.invoke("alice", { kind: "read" }), null);

const deadline = Date.now() + 10_000;
const budget = {
  configurationsMax: 1_000_000, // 50 to 100 bytes each; default 10 million
  isSpent: () => Date.now() > deadline,
};
console.log(check(model, history, { budget }).verdict); // linearizable
