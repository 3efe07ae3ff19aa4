/** Random requests for the store and its naive twin. */

import {
  type AuthQuery,
  type Command,
  type Compare,
  checkRequest,
  type Operation,
  type WatchRequest,
} from "@holdfast/kv";
import fc, { type Arbitrary } from "fast-check";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

/** Few keys, so that requests meet. */
const KEY = fc.constantFrom("\0", "a", "a\0", "a\xff", "ab", "b", "ba", "\xff").map(bytes);
const VALUE = fc.constantFrom("", "x", "y", "xy").map(bytes);
const LEASE = fc.constantFrom(1n, -2n, 2n ** 62n);
const REVISION = fc.integer({ min: -2, max: 60 });
export const KEYS = {
  key: KEY,
  rangeEnd: fc.oneof(fc.constant(undefined), KEY, fc.constantFrom("", "\0").map(bytes)),
};

const PUT: Arbitrary<Operation> = fc.record({
  kind: fc.constant("put"),
  key: KEY,
  value: fc.option(VALUE, { nil: undefined }),
  lease: fc.oneof({ weight: 3, arbitrary: fc.constant(0n) }, LEASE),
  prevKv: fc.boolean(),
  ignoreValue: fc.constantFrom(false, false, true),
  ignoreLease: fc.constantFrom(false, false, true),
});
const DELETE: Arbitrary<Operation> = fc.record({
  kind: fc.constant("delete-range"),
  ...KEYS,
  prevKv: fc.boolean(),
});
const RANGE = fc.record({
  kind: fc.constant("range"),
  ...KEYS,
  limit: fc.nat(4),
  revision: fc.oneof({ weight: 2, arbitrary: fc.constant(0) }, REVISION),
  sortOrder: fc.constantFrom("none", "ascend", "descend"),
  sortTarget: fc.constantFrom("key", "version", "create", "mod", "value"),
  keysOnly: fc.boolean(),
  countOnly: fc.constantFrom(false, false, true),
  minModRevision: fc.constantFrom(0, 0, 5),
  maxModRevision: fc.constantFrom(0, 0, 20),
  minCreateRevision: fc.constantFrom(0, 0, 5),
  maxCreateRevision: fc.constantFrom(0, 0, 20),
});
const COMPARE: Arbitrary<Compare> = fc.oneof(
  fc.record({
    ...KEYS,
    result: fc.constantFrom("equal", "greater", "less", "not-equal"),
    target: fc.constantFrom("version", "create", "mod"),
    operand: fc.nat(9),
  }),
  fc.record({
    ...KEYS,
    result: fc.constantFrom("equal", "greater", "less", "not-equal"),
    target: fc.constant("value"),
    operand: VALUE,
  }),
  fc.record({
    ...KEYS,
    result: fc.constantFrom("equal", "greater", "less", "not-equal"),
    target: fc.constant("lease"),
    operand: fc.oneof(LEASE, fc.constant(0n)),
  }),
);

function txn(depth: number): Arbitrary<Operation & { readonly kind: "txn" }> {
  const operation = fc.oneof(PUT, DELETE, RANGE, ...(depth > 0 ? [txn(depth - 1)] : []));
  const operations = fc.array(operation, { maxLength: 4 });
  return fc.record({
    kind: fc.constant("txn"),
    compare: fc.array(COMPARE, { maxLength: 2 }),
    success: operations,
    failure: operations,
  });
}

/** The only way to change a key twice in one revision, and `txn` hardly ever finds it. */
const PUT_THEN_DELETE = fc.tuple(PUT, DELETE).map(
  (operations): Request => ({
    kind: "txn",
    success: operations.map((operation) => ({ kind: "txn", success: [operation] })),
  }),
);

export type Request = Command | (Operation & { readonly kind: "range" });

export const REQUEST: Arbitrary<Request> = fc.oneof(
  { weight: 5, arbitrary: PUT as Arbitrary<Request> },
  { weight: 3, arbitrary: RANGE },
  { weight: 1, arbitrary: DELETE as Arbitrary<Request> },
  { weight: 4, arbitrary: txn(2) },
  PUT_THEN_DELETE,
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("compact"), revision: REVISION }) },
  fc.record({ kind: fc.constant("lease-grant"), id: LEASE, ttl: fc.integer({ min: -1, max: 9 }) }),
  fc.record({ kind: fc.constant("lease-revoke"), id: LEASE }),
  fc.record({ kind: fc.constant("lease-keep-alive"), id: LEASE }),
  fc.record({
    kind: fc.constant("lease-renew"),
    runs: fc.array(fc.record({ id: LEASE, count: fc.nat(3) }), { maxLength: 2 }),
  }),
  fc.record({
    kind: fc.constant("alarm"),
    action: fc.constantFrom("get", "activate", "deactivate", "deactivate"),
    member: fc.nat(1),
    type: fc.constantFrom("none", "nospace"),
  }),
);

/** Watches from the past, from now on, and from the future. */
export const WATCH: Arbitrary<WatchRequest> = fc.record({
  ...KEYS,
  startRevision: fc.constantFrom(0, 0, 2, 10, 30),
  prevKv: fc.boolean(),
  noPut: fc.constantFrom(false, false, true),
  noDelete: fc.constantFrom(false, false, true),
});

/** A request, the time that passes before it, and how much space is freed after it. */
interface Act {
  readonly request: Request;
  readonly waitMs: number;
  readonly clean: number;
}

export type Script = readonly Act[];

export const SCRIPT: Arbitrary<Script> = fc.array(
  fc.record({
    request: REQUEST,
    waitMs: fc.constantFrom(0, 0, 0, 1, 900, 2000),
    clean: fc.nat(20),
  }),
  { maxLength: 120, size: "max" },
);

/** What enters the log, and the log time of each command. */
export function commandsOf(script: Script): readonly { command: Command; timeMs: number }[] {
  let timeMs = 0;
  return script.flatMap(({ request, waitMs }) => {
    timeMs += waitMs;
    return request.kind !== "range" && isAccepted(request) ? [{ command: request, timeMs }] : [];
  });
}

/** Whether the request would enter the log. */
export function isAccepted(request: Request | AuthQuery): boolean {
  switch (request.kind) {
    case "range":
    case "put":
    case "delete-range":
    case "txn":
      return checkRequest(request, 128) === undefined;
    default:
      return true;
  }
}
