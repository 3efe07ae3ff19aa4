/** The history of a key, against the list of all changes that there have ever been. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type KeyValue, Store } from "@holdfast/kv";
import { keyValueOf, NaiveStore } from "@holdfast/testkit";
import fc from "fast-check";
import { isAccepted, SCRIPT } from "./random-requests.ts";

const LIMIT = 3;
const KEY = Uint8Array.of(97);

/** What the compaction has left of a key: the newest changes first. */
function historyOf(twin: NaiveStore): readonly KeyValue[] {
  const { compactedRevision, history } = twin;
  const changes = history.filter(({ key }) => Buffer.compare(key, KEY) === 0).reverse();
  const at = changes.findIndex(({ revision }) => revision <= compactedRevision);
  const kept = at === -1 ? undefined : changes[at];
  const isKept =
    kept !== undefined && (kept.kv !== undefined || kept.revision === compactedRevision);
  const left = changes.slice(0, at === -1 ? undefined : at);
  return [...left, ...(isKept ? [kept] : [])].slice(0, LIMIT).map(keyValueOf);
}

test("Store: the history of a key has its deletions, and ends where it was compacted", () => {
  const seen = { deletions: 0, compacted: 0, cut: 0 };
  fc.assert(
    fc.property(SCRIPT, (script) => {
      const [store, twin] = [new Store({ hashSeed: 1, slabBytes: 512 }), new NaiveStore()];
      let timeMs = 0;
      for (const { request, waitMs, clean } of script) {
        timeMs += waitMs;
        if (request.kind === "range" || !isAccepted(request)) continue;
        store.apply(request, timeMs);
        twin.apply(request, timeMs);
        store.clean(clean);

        const history: KeyValue[] = [];
        store.history(KEY, (kv) => {
          history.push({ ...kv, key: kv.key.slice(), value: kv.value.slice() });
          return history.length < LIMIT;
        });

        const expected = historyOf(twin);
        assert.deepEqual(history, expected);
        if (expected.some(({ version }) => version === 0)) seen.deletions++;
        if (expected.some((one) => one.modRevision <= twin.compactedRevision)) seen.compacted++;
        if (expected.length === LIMIT) seen.cut++;
      }
    }),
    // With other seeds, the runs may by chance miss one of the cases that are counted.
    { numRuns: 100, seed: 1 },
  );
  for (const [name, count] of Object.entries(seen)) assert.ok(count > 0, name);
});
