/** When the host of `share` leaves a run to another worker. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Delegation, type OfferOutcome } from "../src/schedules/delegation.ts";
import type { ScheduleRecord } from "../src/schedules/record.ts";
import { JoinedSignal } from "../src/waiting/signals.ts";

/** By default this process is the host, a run is due, and one worker would accept it. */
interface Situation {
  readonly record?: Partial<ScheduleRecord>;
  readonly isHost?: boolean;
  readonly hasTakers?: boolean;
  readonly isAccepted?: boolean;
  /** The host has run the task already, and has yet to record its end. */
  readonly hasReturned?: boolean;
  /** Another process changes the record at this point of the offer. */
  readonly changesAt?: "answer" | "swap";
}

/** The outcome, the runner in the record afterwards, and whether the attempt is offered again. */
type Result = readonly [outcome: OfferOutcome, runner: string, isRepeated: boolean];

const DUE = { createdAt: 1, after: 1, next: 2, rules: [], runner: "host", runs: 0, failedRuns: 0 };
const RUN = {
  id: 7,
  dueAt: 2,
  attempts: 1,
  failures: 0,
  beganAt: 2,
  holder: "a",
  token: 7,
  lease: "1",
};
const LAST = { dueAt: 1, endedAt: 1, attempts: 1, hasFailed: false };
const LEFT: Result = ["accepted", "worker", false];

const OFFERS: readonly (readonly [name: string, situation: Situation, result?: Result])[] = [
  ["a first run goes to a worker", {}, LEFT],
  ["a run after a success goes to a worker", { record: { last: LAST } }, LEFT],
  ["a run whose process has died goes to a worker", { record: { run: RUN } }, LEFT],
  ["a run that no worker accepts stays", { isAccepted: false }, ["declined", "host", false]],
  ["a change before the answer voids it", { changesAt: "answer" }, ["overtaken", "other", true]],
  ["a change before the write voids it", { changesAt: "swap" }, ["overtaken", "other", true]],
  [
    "a worker that is the runner already needs no write",
    { record: { runner: "worker" }, changesAt: "swap" },
    LEFT,
  ],
  ["only the host makes offers", { isHost: false }],
  ["there is no offer without a responsive worker", { hasTakers: false }],
  ["the run after a failed one isn't offered", { record: { last: { ...LAST, hasFailed: true } } }],
  ["the attempt after a failed one isn't offered", { record: { run: { ...RUN, retryAt: 3 } } }],
  ["a task that has returned isn't offered", { record: { run: RUN }, hasReturned: true }],
];

for (const [name, situation, result] of OFFERS) {
  test(name, async () => {
    const { delegation, copy } = hostIn(situation);

    assert.equal(delegation.mayOffer(copy.record), result !== undefined);
    if (result === undefined) return;
    const outcome = await delegation.offer(copy.record);

    assert.deepEqual([outcome, copy.record.runner, delegation.mayOffer(copy.record)], result);
  });
}

test("an offer is timed only if the rule has made the run due", async () => {
  const rows: readonly (readonly [Partial<ScheduleRecord>, boolean])[] = [
    [{}, true],
    [{ isRequested: true }, false],
    [{ retries: [1] }, false],
    [{ run: RUN }, false],
  ];
  for (const [record, isTimed] of rows) {
    const { delegation, copy, asked } = hostIn({ record });
    await delegation.offer(copy.record);
    assert.deepEqual(asked, [{ name: "report", isTimed }], JSON.stringify(record));
  }
});

test("an attempt gets one more offer after a wait for the lock, and the next run its own", async () => {
  const { delegation, copy } = hostIn({ isAccepted: false });
  await delegation.offer(copy.record);

  assert.ok(delegation.offersAgain());
  await delegation.offer(copy.record);
  assert.ok(!delegation.offersAgain());
  assert.ok(!delegation.mayOffer(copy.record));
  assert.ok(delegation.mayOffer({ ...copy.record, runs: 1 }));
});

function hostIn(situation: Situation) {
  const { isHost = true, hasTakers = true, isAccepted = true, changesAt } = situation;
  const asked: unknown[] = [];
  const copy = {
    record: { ...DUE, ...situation.record } as ScheduleRecord,
    async swap({ record }: { record: ScheduleRecord }): Promise<boolean> {
      copy.record = changesAt === "swap" ? { ...copy.record, runner: "other" } : record;
      return copy.record === record;
    },
  };
  const offers = {
    hasTakers: () => hasTakers,
    async offer(name: string, isTimed: boolean): Promise<string | undefined> {
      asked.push({ name, isTimed });
      if (changesAt === "answer") copy.record = { ...copy.record, runner: "other" };
      return isAccepted ? "worker" : undefined;
    },
  };
  const delegation = new Delegation({
    name: "report",
    unwanted: new JoinedSignal(),
    coworker: { offers: isHost ? offers : undefined },
    copy,
    runner: { hasReturned: () => situation.hasReturned === true },
  });
  return { delegation, copy, asked };
}
