/** The cost of checking that queries leave the state alone. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/cluster";
import { Member } from "./lone-machine.ts";

test("a burst of queries checks a large state once, and leaves the other checks for later", async () => {
  let visits = 0;
  const ownKeys = () => {
    visits++;
    return [];
  };
  const probe = new Proxy({}, { ownKeys });
  const { machine: one } = new Member(
    machine({
      state: () => ({ probe, text: "x".repeat(200_000), n: 0 }),
      commands: {},
      queries: { add: (state, n: number) => (state.n += n) },
    }),
  );
  const before = visits;
  one.ask("add", 0);
  const afterFirst = visits;
  assert.ok(afterFirst > before);
  for (let call = 0; call < 1000; call++) one.ask("add", 0);
  assert.equal(visits, afterFirst);
  await Promise.resolve();
  assert.throws(() => one.ask("add", 1), /changes the state/);
});
