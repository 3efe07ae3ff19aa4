/** From packages/sim/README.md. */

const test = (name: string, run: () => Promise<void>) =>
  run().then(() => console.log(name));
import { simulate } from "@holdfast/sim";
import { bindMachine } from "holdfast";
import { defineMachine } from "holdfast";
const counter = defineMachine({
  initial: () => 0,
  apply: (total: number, { add }: { add: number }) => {
    const state = total + add;
    return { state, result: state };
  },
});


test("the counter is a replicated state machine", async () => {
  for (const seed of [1]) {
    await simulate({
      machine: () => bindMachine(counter),
      workload: (random) => ({ add: random.below(10) }),
      seed,
    });
  }
});
