/** Each check of the simulated store fails if the store does what it must not do. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Store, StoreMachine, type Watch, type WatchBatch } from "@holdfast/kv";
import { checkExpiries } from "../src/store/expiries.ts";
import { ObservedStore } from "../src/store/observed-store.ts";
import { engine } from "../src/store-engine.ts";

type Call = (this: never, ...args: never[]) => unknown;

/** Replaces a method; the new one gets the result of the old one. */
function spoil<T extends object>(
  t: TestContext,
  owner: T,
  name: keyof T & string,
  change: (result: never, self: never, args: readonly never[]) => unknown,
): void {
  const method = owner[name] as Call;
  t.mock.method(
    owner as never,
    name as never,
    function (this: never, ...args: never[]) {
      return change(Reflect.apply(method, this, args) as never, this, args);
    } as never,
  );
}

const SEEDS = 20;

/** The check that fails first, of all runs. */
async function failedCheck(): Promise<string | undefined> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const plan = engine.plan(seed, { nodes: 3, safetyMs: 4000 });
    const { failure } = await engine.run(plan, {});
    if (failure !== undefined) return failure.check;
  }
  return undefined;
}

/** Changes what watches return. */
function spoilBatches(t: TestContext, change: (batch: WatchBatch) => unknown): void {
  spoil(t, Store.prototype, "watch", (watch: Watch) => {
    const read = watch.read.bind(watch);
    return Object.assign(watch, {
      read: () => {
        const batch = read();
        return "events" in batch ? change(batch) : batch;
      },
    });
  });
}

test("a store that counts a revision twice differs from the model", async (t) => {
  spoil(t, Store.prototype, "apply", (response: { kind: string; revision: number } | undefined) =>
    response?.kind === "txn" ? { ...response, revision: response.revision + 1 } : response,
  );
  assert.equal(await failedCheck(), "store: differs from the model");
});

test("a client that gets the answer to another command notices it", async (t) => {
  spoil(t, ObservedStore.prototype, "apply", (response: { kind: string }) =>
    response.kind === "put" ? { ...response, kind: "delete-range" } : response,
  );
  assert.equal(await failedCheck(), "store: wrong answer");
});

test("a read that returns an old state is stale", async (t) => {
  const first = new Map<unknown, unknown>();
  spoil(t, ObservedStore.prototype, "read", (answer, self) => {
    if (!first.has(self)) first.set(self, answer);
    return first.get(self);
  });
  assert.match((await failedCheck()) ?? "", /^store: (stale read|wrong read)$/);
});

test("a range that lacks a key is wrong", async (t) => {
  const reads: Store["reads"] = Object.getPrototypeOf(new Store().reads);
  spoil(t, reads, "rangeNow", (response: { kvs?: readonly unknown[] }) =>
    response.kvs === undefined ? response : { ...response, kvs: response.kvs.slice(1) },
  );
  assert.equal(await failedCheck(), "store: wrong read");
});

test("an event that is lost, or comes twice, is noticed", async (t) => {
  await t.test("lost", async (t) => {
    spoilBatches(t, (batch) => ({ ...batch, events: batch.events.slice(1) }));
    assert.equal(await failedCheck(), "watch: wrong events");
  });
  await t.test("twice", async (t) => {
    spoilBatches(t, (batch) => ({ ...batch, events: [...batch.events, ...batch.events] }));
    assert.equal(await failedCheck(), "watch: wrong events");
  });
});

test("a watch that says nothing of its events is noticed", async (t) => {
  const { watch } = Store.prototype;
  t.mock.method(Store.prototype, "watch", function (this: Store, request: never) {
    return watch.call(this, request, () => {});
  });
  assert.equal(await failedCheck(), "watch: not called");
});

test("a watch may only be refused if it has lost events", async (t) => {
  spoilBatches(t, () => ({ kind: "refused", error: "compacted" }));
  assert.equal(await failedCheck(), "watch: refused without a reason");
});

test("a lease that never ends is noticed", async (t) => {
  t.mock.getter(StoreMachine.prototype, "deadline", () => Number.POSITIVE_INFINITY);
  assert.equal(await failedCheck(), "liveness: clients still wait");
});

test("log-time-3 a lease may end early only as far as clocks are wrong", () => {
  const plan = { ...engine.plan(1, { nodes: 1, faults: "none" }), clocks: [] };
  const since = { index: 5, term: 1, time: 0 };
  const lease = { since, isRenewed: false };
  const ending = (nowMs: number) => [{ id: 1n, lease, at: { ...since, index: 9 }, nowMs }];
  const renewals = [{ id: 1n, index: 5, sentMs: 100, ttlMs: 2000 }];

  assert.throws(() => checkExpiries(plan, ending(2050), renewals), /ended 1950 ms after/);

  checkExpiries(plan, ending(2100), renewals);
  const clocks = [{ offsetMs: 0, driftPpm: 100_000 }];
  checkExpiries({ ...plan, clocks }, ending(2050), renewals);
});
