/**
 * What a transaction will do. All conditions, also those of transactions inside, see the state
 * before it, so they are evaluated first. Then nothing can fail in the middle.
 */

import { type Steps, visitValues } from "../cache/late-values.ts";
import { compareBytes, isSingleKey } from "../key-range.ts";
import type { Compare, OfProgram, Operation, TxnRequest } from "../request.ts";
import { isSpared } from "../spared-keys.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";
import { visitRange } from "./read-range.ts";

export type Step = Extract<Operation, { readonly kind: "put" | "delete-range" | "range" }> | Plan;

export interface Plan {
  readonly kind: "plan";
  /** Whether the conditions are true. */
  readonly succeeded: boolean;
  readonly steps: readonly Step[];
}

/** A condition that is true of all values in memory, and depends on these that are on disk. */
interface Undecided {
  readonly kind: "undecided";
  readonly compare: Extract<Compare, { readonly target: "value" }>;
  readonly versions: readonly number[];
}

/** What conditions are evaluated on. */
interface View {
  readonly keys: KeySpace;
  readonly revision: number;
  /** The keys of locks and jobs count as missing. */
  readonly spares?: boolean | undefined;
  /** The conditions that have been decided with values from the disk. */
  verdicts?: Map<Compare, boolean>;
}

/**
 * Chooses the branch of a transaction, and those of the transactions inside. It waits only for the
 * values that the choice depends on, and never guesses one (cache-5).
 */
export function* planOf(
  txn: TxnRequest & OfProgram,
  keys: KeySpace,
  revision: number,
): Steps<Plan> {
  const view: View = { keys, revision, spares: txn.isOfProgram };
  for (;;) {
    const plan = tryToPlan(txn, view);
    if (plan.kind === "plan") return plan;
    const { compare, versions } = plan;
    const isMet = (value: Uint8Array): boolean =>
      isTrue(compare.result, compareBytes(value, compare.operand));
    view.verdicts ??= new Map();
    view.verdicts.set(compare, yield* visitValues(keys, versions, isMet));
  }
}

function tryToPlan(txn: TxnRequest, view: View): Plan | Undecided {
  const outcome = allHold(txn.compare ?? [], view);
  if (typeof outcome !== "boolean") return outcome;
  const steps: Step[] = [];
  for (const operation of (outcome ? txn.success : txn.failure) ?? []) {
    const step = operation.kind === "txn" ? tryToPlan(operation, view) : operation;
    if (step.kind === "undecided") return step;
    if (step.kind !== "empty") steps.push(step);
  }
  return { kind: "plan", succeeded: outcome, steps };
}

/** One condition that is false decides, whatever the others would need. */
function allHold(compares: readonly Compare[], view: View): boolean | Undecided {
  let outcome: true | Undecided = true;
  for (const compare of compares) {
    const verdict = view.verdicts?.get(compare) ?? holds(compare, view);
    if (verdict === false) return false;
    if (outcome === true) outcome = verdict;
  }
  return outcome;
}

/** All operations of a plan, in order, also those of the transactions inside. */
export function operationsOf(
  { steps }: Plan,
  all: Exclude<Step, Plan>[] = [],
): readonly Exclude<Step, Plan>[] {
  for (const step of steps) {
    if (step.kind === "plan") operationsOf(step, all);
    else all.push(step);
  }
  return all;
}

/** The versions whose values the condition may need from the disk. */
export function unreadBy(compare: Compare, keys: KeySpace, revision: number): readonly number[] {
  const verdict = compare.target === "value" && holds(compare, { keys, revision });
  return typeof verdict === "boolean" ? [] : verdict.versions;
}

function holds(compare: Compare, { keys, revision, spares }: View): boolean | Undecided {
  let isMissing = true;
  let areAll = true;
  let unread: number[] | undefined;
  visitRange(keys, compare, revision, (version) => {
    if (spares === true && isSpared(keys.versions, version, isSingleKey(compare))) return true;
    isMissing = false;
    if (compare.target !== "value" || !keys.versions.isOnDisk(version)) {
      areAll = isTrue(compare.result, difference(compare, keys.versions, version));
    } else if (isKnownToDiffer(compare, keys, version)) areAll = compare.result === "not-equal";
    else if (unread === undefined) unread = [version];
    else unread.push(version);
    return areAll;
  });
  if (areAll && unread !== undefined && compare.target === "value") {
    return { kind: "undecided", compare, versions: unread };
  }
  if (!isMissing) return areAll;
  // A missing key has no value, so none that differs from the operand either.
  return compare.target !== "value" && isTrue(compare.result, -Number(compare.operand));
}

/** Another length or checksum proves that a value isn't the operand. The same proves nothing. */
function isKnownToDiffer(
  { result, operand }: Undecided["compare"],
  { versions, cache }: KeySpace,
  version: number,
): boolean {
  if (result !== "equal" && result !== "not-equal") return false;
  return cache?.matches(operand, versions.address(version)) === false;
}

/** Less than 0 if the key has less than the operand. */
function difference(compare: Compare, versions: Versions, version: number): number {
  switch (compare.target) {
    case "version":
      return versions.count(version) - compare.operand;
    case "create":
      return versions.createRevision(version) - compare.operand;
    case "mod":
      return versions.modRevision(version) - compare.operand;
    case "lease":
      return compareIds(versions.lease(version), compare.operand);
    case "value":
      return compareBytes(versions.value(version), compare.operand);
  }
}

/** Without a subtraction, which would allocate. */
function compareIds(one: bigint, other: bigint): number {
  return Number(one > other) - Number(one < other);
}

function isTrue(result: Compare["result"], order: number): boolean {
  switch (result) {
    case "equal":
      return order === 0;
    case "not-equal":
      return order !== 0;
    case "greater":
      return order > 0;
    case "less":
      return order < 0;
  }
}
