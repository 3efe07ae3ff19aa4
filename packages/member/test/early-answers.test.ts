/** When a leader may answer a renewal that isn't committed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EarlyAnswers } from "../src/store/renewals/early-answers.ts";

function answersOfStalledLeader(hasMajority: boolean): Promise<readonly unknown[]> {
  let now = 0;
  const backlog = {
    ...{ commit: 1, isStalled: true, awaits: () => true, including: () => [] },
    append: () => ({ index: 3, term: 1, time: 0 }),
    confirmLeadership: (onConfirmed: () => void) => hasMajority && onConfirmed(),
  };
  const pause = async (ms: number): Promise<void> => {
    now += ms;
  };
  const calls = {
    replica: { backlog, pause },
    clock: { now: () => now },
    barrier: { isOpen: true },
  };
  const leases = { forecast: () => ({ responseTo: () => "renewed" }) };
  const machine = { store: { store: { leases } } };
  return new EarlyAnswers(calls as never, machine as never).to([
    { command: { kind: "lease-renew", runs: [] }, caller: undefined, entry: Uint8Array.of(1) },
  ]);
}

test("links-6 a leader answers before the commit only if a majority still follows it", async () => {
  assert.deepEqual(await answersOfStalledLeader(true), ["renewed"]);
  assert.deepEqual(await answersOfStalledLeader(false), []);
});
