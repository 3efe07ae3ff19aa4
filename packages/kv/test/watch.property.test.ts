/** Watches against the list of all changes: each change once, in order, and nothing else. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store, type Watch, type WatchEvent, type WatchRequest } from "@holdfast/kv";
import { isIn, NaiveStore } from "@holdfast/testkit";
import fc from "fast-check";
import { isAccepted, SCRIPT, WATCH } from "./random-requests.ts";

/** Reads a watch only after it was called, and compares what it gets. */
class Reader {
  readonly #twin: NaiveStore;
  readonly #request: WatchRequest;
  readonly #watch: Watch;
  /** Changes in the past can be read without a call. */
  isCalled: boolean;
  isCompacted = false;
  readonly #from: number;
  /** It starts in the past, and wasn't read yet. */
  #isInPast: boolean;
  /** All before this revision were reported. */
  #next: number;
  /** Changes that were reported. */
  #seen = 0;
  /** The compacted revision at its start, if no later compaction may affect it. */
  readonly #floor: number | undefined;

  constructor(store: Store, twin: NaiveStore, request: WatchRequest, isPatient: boolean) {
    this.#floor = isPatient ? twin.compactedRevision : undefined;
    this.#twin = twin;
    this.#request = request;
    this.#watch = store.watch(request, () => {
      assert.ok(!this.isCalled, "called twice before it was read");
      this.isCalled = true;
    });
    this.#from = request.startRevision || store.revision + 1;
    this.isCalled = this.#from <= store.revision;
    this.#isInPast = this.isCalled;
    this.#next = this.#from;
  }

  read(): void {
    if (!this.isCalled || this.isCompacted) return;
    this.isCalled = false;
    const batch = this.#seen % 4 === 3 ? this.#watch.read() : this.#watch.readShared();
    const compactedRevision = this.#floor ?? this.#twin.compactedRevision;
    if ("error" in batch) {
      this.isCompacted = true;
      const lost = this.#isInPast ? this.#from : this.#nextChange();
      assert.ok(lost < compactedRevision, `it lost nothing, but revision ${lost} comes next`);
      this.#watch.close();
      return;
    }
    this.#isInPast = false;
    assert.equal(batch.hasMore, false);
    const expected = this.#missing();
    assert.deepEqual(batch.events, expected);
    this.#seen += expected.length;
    this.#next = Math.max(this.#next, batch.revision + 1);
  }

  /** What the watch should have been called for. */
  hasMissing(): boolean {
    return !this.isCompacted && this.#missing().length > 0;
  }

  /** The revision that changes its keys next, also in a way that isn't reported. */
  #nextChange(): number {
    const { history } = this.#twin;
    const change = history.find(
      ({ revision, key }) => revision >= this.#next && isIn(this.#request, key),
    );
    return change?.revision ?? Number.POSITIVE_INFINITY;
  }

  #missing(): readonly WatchEvent[] {
    const twin = this.#twin;
    const compactedRevision = this.#floor ?? twin.compactedRevision;
    return twin
      .events(this.#request, this.#from, twin.revision, compactedRevision)
      .slice(this.#seen);
  }
}

test("Watch: it reports each change once and in order, however late it is read", () => {
  let compacted = 0;
  const property = fc.property(
    SCRIPT,
    fc.array(WATCH, { minLength: 1, maxLength: 12 }),
    fc.boolean(),
    (script, requests, isPatient) => {
      const lagBytesMax = () => (isPatient ? Number.POSITIVE_INFINITY : 0);
      const [store, twin] = [new Store({ slabBytes: 512, lagBytesMax }), new NaiveStore()];
      const readers: Reader[] = [];
      let timeMs = 0;
      for (const [at, { request, waitMs, clean }] of script.entries()) {
        const next = at % 5 === 0 ? requests[at / 5] : undefined;
        if (next !== undefined) readers.push(new Reader(store, twin, next, isPatient));
        if (!isAccepted(request) || request.kind === "range") continue;
        timeMs += waitMs;
        store.apply(request, timeMs);
        twin.apply(request, timeMs);
        store.clean(clean);
        for (const reader of readers) {
          assert.ok(reader.isCalled || !reader.hasMissing(), "not called");
          if (clean % 3 === 0) reader.read();
        }
      }
      for (const reader of readers) reader.read();
      compacted += readers.filter(({ isCompacted }) => isCompacted).length;
    },
  );
  // Few watches are read so late that their changes are compacted.
  for (let round = 0; round < 20 && (round === 0 || compacted === 0); round++) {
    fc.assert(property, { numRuns: 120, seed: round });
  }
  assert.ok(compacted > 0, `${compacted} watches were too late`);
});

test("Watch: prevKv is from the revision before, also if a key changes twice in one, as in etcd", () => {
  const key = Uint8Array.of(1);
  const put = { kind: "put", key } as const;
  const putThenDelete = {
    kind: "txn",
    success: [
      { kind: "txn", success: [put] },
      { kind: "txn", success: [{ kind: "delete-range", key }] },
    ],
  } as const;
  const [store, twin] = [new Store(), new NaiveStore()];
  const request = { key, prevKv: true };
  const watch = store.watch(request, () => {});
  for (const command of [putThenDelete, put, putThenDelete]) {
    store.apply(command, 0);
    twin.apply(command, 0);
  }
  const batch = watch.read();
  assert.ok("events" in batch);
  assert.deepEqual(
    batch.events.map(({ type, kv, prevKv }) => [type, kv.modRevision, prevKv?.modRevision]),
    [
      ["put", 2, undefined],
      ["delete", 2, undefined],
      ["put", 3, undefined],
      ["put", 4, 3],
      ["delete", 4, 3],
    ],
  );
  assert.deepEqual(twin.events(request, 2, 4, -1), batch.events);
});
