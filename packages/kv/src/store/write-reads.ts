/**
 * Finds the writes that would read too much, before they enter the log (cache-12).
 *
 * An entry in the log can't be canceled. Every member reads the values for it while all later
 * entries wait, and does so again at each replay. The lengths of all values are in memory, so these
 * checks read no file. They never apply to an entry that is already in the log.
 */

import { isSingleKey } from "../key-range.ts";
import type { Operation, RangeRequest, TxnRequest } from "../request.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { operationsOf, type Plan, unreadBy } from "./plan.ts";
import { intervalOf, passes, select, visitRange } from "./read-range.ts";
import type { ResponseBudget } from "./response-budget.ts";

/** The refusal of such a write. Its message has the remedy. */
export class ExcessiveRead extends Error {}

/** A sort reads each value several times, so this much already holds up the log for a second. */
const WORK_BYTES_MAX = 64 << 20;

/** Throws `ExcessiveRead` if the transaction may sort, compare or copy too many values on disk. */
export function checkWork(
  txn: TxnRequest,
  keys: KeySpace,
  revision: number,
  responseBytesMax: number,
): void {
  const bytesMax = Math.min(WORK_BYTES_MAX, responseBytesMax);
  if (workOf(txn, keys, revision) <= bytesMax) return;
  throw new ExcessiveRead(
    `The write would sort, compare or copy more than ${bytesMax} bytes of values from the disk: ` +
      "use fewer keys, or read them in a separate call and compare their revisions",
  );
}

/**
 * Throws `ExcessiveRead` if the response exceeds the budget. Some keys of a response are only known
 * when it is built. Those don't count here, because the budget of the command still bounds them.
 */
export function checkResponse(
  plan: Plan,
  keys: KeySpace,
  revision: number,
  budget: ResponseBudget,
): void {
  for (const step of operationsOf(plan)) {
    if (step.kind === "range" || step.prevKv === true) countReturned(step, keys, revision, budget);
    // Later operations may find fewer keys than there are now.
    if (step.kind === "delete-range") break;
  }
  if (!budget.isExceeded) return;
  throw new ExcessiveRead(`The response would exceed ${budget.bytesMax} bytes: ask for fewer keys`);
}

/** The larger branch counts, because the conditions may change before the entry is applied. */
function workOf(txn: TxnRequest, keys: KeySpace, revision: number): number {
  const ofBranch = (branch: readonly Operation[] = []): number =>
    branch.reduce((sum, operation) => sum + workOfOperation(operation, keys, revision), 0);
  let bytes = Math.max(ofBranch(txn.success), ofBranch(txn.failure));
  for (const compare of txn.compare ?? []) {
    for (const at of unreadBy(compare, keys, revision)) bytes += keys.versions.valueLength(at);
  }
  return bytes;
}

function workOfOperation(operation: Operation, keys: KeySpace, revision: number): number {
  if (operation.kind === "txn") return workOf(operation, keys, revision);
  if (operation.kind === "put" && operation.ignoreValue === true) {
    return bytesOnDisk({ key: operation.key }, keys, revision);
  }
  const isSort = operation.kind === "range" && operation.sortTarget === "value";
  return isSort && operation.countOnly !== true ? bytesOnDisk(operation, keys, revision) : 0;
}

function bytesOnDisk(range: RangeRequest, keys: KeySpace, newest: number): number {
  const { versions } = keys;
  const revision = Math.min(range.revision || newest, newest);
  if (revision < keys.compactedTo) return 0;
  let bytes = 0;
  visitRange(keys, range, revision, (at) => {
    if (versions.isOnDisk(at) && passes(versions, at, range)) bytes += versions.valueLength(at);
    return bytes <= WORK_BYTES_MAX;
  });
  return bytes;
}

function countReturned(
  range: RangeRequest,
  keys: KeySpace,
  newest: number,
  budget: ResponseBudget,
): void {
  const { limit = 0, sortTarget = "key", sortOrder, countOnly, keysOnly } = range;
  const needsSort = limit > 0 && (sortTarget !== "key" || sortOrder === "descend");
  if (countOnly === true) return;
  const [{ versions }, revision] = [keys, range.revision || newest];
  let taken = 0;
  const take = (at: number): boolean =>
    !passes(versions, at, range) || (budget.take(versions, at, keysOnly) && ++taken !== limit);
  if (!needsSort || isSingleKey(range)) visitRange(keys, range, revision, take);
  else if (sortTarget === "value") {
    // The order would need the disk, but the response has at least the size of the shortest values.
    const all = select(keys, { ...range, sortTarget: "key", limit: 0 }, revision, 0);
    all.toSorted((a, b) => versions.valueLength(a) - versions.valueLength(b)).every(take);
  } else select(keys, range, revision, keys.count(intervalOf(range), revision)).every(take);
}
