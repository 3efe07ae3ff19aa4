/** Responses built in parts equal those built at once, and no part is long. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValue } from "@holdfast/kv";
import fc from "fast-check";
import {
  headerJson,
  PART_LENGTH_MAX,
  pairJson,
  pairsJson,
  partsOf,
} from "../src/http/response-json.ts";

/** Small sizes, and sizes around the limit from which a pair is split into parts. */
const length = fc.oneof(fc.nat(5), fc.integer({ min: 24_570, max: 24_580 }), fc.nat(100_000));
const someBytes = length.map((size) => Uint8Array.from({ length: size }, (_, i) => i % 251));
const pair: fc.Arbitrary<KeyValue> = fc.record({
  key: someBytes,
  value: someBytes,
  createRevision: fc.maxSafeNat(),
  modRevision: fc.maxSafeNat(),
  version: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  lease: fc.constantFrom(0n, -5n, 2n ** 62n + 1n),
});

/** The JSON form of a pair as an object. */
function plain({ key, value, lease, ...revisions }: KeyValue): object {
  return {
    key: Buffer.from(key).toString("base64"),
    create_revision: String(revisions.createRevision),
    mod_revision: String(revisions.modRevision),
    version: String(revisions.version),
    ...(value.length > 0 && { value: Buffer.from(value).toString("base64") }),
    ...(lease !== 0n && { lease: String(lease) }),
  };
}

test("partsOf yields the same text as JSON.stringify, for keys and values of any size", () => {
  const header = headerJson({ clusterId: 1, memberId: 2, revision: 3, raftTerm: 4 });
  fc.assert(
    fc.property(fc.array(pair, { maxLength: 4 }), pair, (pairs, one) => {
      const parts = [
        ...partsOf({ header, kvs: pairsJson(pairs), prev_kv: pairJson(one), more: true }),
      ];
      const whole = { header, kvs: pairs.map(plain), prev_kv: plain(one), more: true };
      assert.equal(parts.join(""), `${JSON.stringify(whole)}\n`);
      assert.ok(parts.every((part) => String(part).length <= PART_LENGTH_MAX));
    }),
    { seed: 1 },
  );
  assert.equal([...partsOf({ reason: undefined })].join(""), "{}\n");
});
