/** From packages/linearizability/README.md. */

import { check, History, type Model, UNKNOWN } from "@holdfast/linearizability";

const counter: Model<{ add: number }, number, number> = {
  name: "counter",
  init: () => 0,
  step(state, { add }, output) {
    const sum = state + add;
    return output === UNKNOWN || output === sum ? sum : undefined;
  },
  key: (state) => state,
  describe: ({ add }, output) => `add(${add}) -> ${String(output)}`,
  show: String,
};

const history = History.of(counter);
history.ok(history.invoke("alice", { add: 1 }), 1);
history.ok(history.invoke("bob", { add: 1 }), 1); // alice's update was lost
console.log(check(counter, history).verdict); // not-linearizable
