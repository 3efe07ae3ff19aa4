/**
 * The form of a program's write before cluster format 7, whose store can't spare the keys of locks
 * and jobs. Guards make the store refuse the write if such a key may be in its way (keys-2).
 */

import { isSingleKey } from "./key-range.ts";
import type { Command, Compare, Operation } from "./request.ts";
import { isOfJob, JOB_PREFIX, MARK_LEASE_MIN } from "./spared-keys.ts";
import type { StoreErrorCode } from "./store-error.ts";

/** The cluster format from which on the store spares those keys itself. */
export const SPARING_FORMAT = 7;
/** How the store refuses a write that a guard has stopped. No write fails like that otherwise. */
export const STOPPED_BY_GUARD: StoreErrorCode = "future-revision";

const STOP: Operation = { kind: "range", key: JOB_PREFIX, revision: Number.MAX_SAFE_INTEGER };
const QUOTE = Uint8Array.of(0x22);
const AFTER_QUOTE = Uint8Array.of(0x23);

/** The key has a lease, and its value begins like a JSON string. Stored entries depend on this. */
export function mayBeMark(key: Uint8Array): readonly Compare[] {
  return [
    { key, result: "greater", target: "lease", operand: 0n },
    { key, result: "greater", target: "value", operand: QUOTE },
    { key, result: "less", target: "value", operand: AFTER_QUOTE },
  ];
}

/** Returns the write as a transaction whose branches end with their guards. */
export function guarded(write: Command): Command & { readonly kind: "txn" } {
  if (write.kind !== "txn") return guarded({ kind: "txn", success: [write as Operation] });
  const { compare = [], success = [], failure = [], ttlsMs } = write;
  const ofConditions = compare.map(({ key }) => unlessOfJob(key));
  const withGuards = (branch: readonly Operation[]): Operation[] => [
    ...branch,
    ...ofConditions,
    ...branch.flatMap(guardsOf),
  ];
  return {
    kind: "txn",
    compare,
    success: withGuards(success),
    failure: withGuards(failure),
    ttlsMs,
  };
}

/** Only maps nest transactions, and what a condition of theirs finds destroys no hidden key. */
function guardsOf(operation: Operation): Operation[] {
  switch (operation.kind) {
    case "put":
      return [unlessOldMark(operation.key, operation.lease)];
    case "delete-range": {
      const { key, rangeEnd } = operation;
      if (isSingleKey(operation)) return [unlessOfJob(key), unlessOldMark(key)];
      return [requiring({ key, rangeEnd, target: "lease", result: "less", operand: 1n })];
    }
    case "txn":
      return [...(operation.success ?? []), ...(operation.failure ?? [])].flatMap(guardsOf);
    default:
      return [];
  }
}

function unlessOfJob(key: Uint8Array): Operation {
  const operand = isOfJob({ key, lease: 1n }) ? 1n : MARK_LEASE_MIN;
  return requiring({ key, target: "lease", result: "less", operand });
}

/** A mark of release 0.2 has no other key yet. It is never on the lease of the put. */
function unlessOldMark(key: Uint8Array, ownLease = 0n): Operation {
  const compare: Compare[] = [
    ...mayBeMark(key),
    { key, target: "lease", result: "less", operand: MARK_LEASE_MIN },
    { key, target: "lease", result: "not-equal", operand: ownLease },
  ];
  return { kind: "txn", compare, success: [STOP] };
}

function requiring(condition: Compare): Operation {
  return { kind: "txn", compare: [condition], failure: [STOP] };
}
