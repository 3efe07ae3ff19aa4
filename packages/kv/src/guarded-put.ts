/**
 * The library must not overwrite the marks of jobs that earlier releases keep in ordinary keys, so
 * each of its puts is a transaction with three conditions. The log has a short form for it.
 */

import { compareBytes } from "./key-range.ts";
import type { Command, Compare, Operation } from "./request.ts";

const QUOTE = Uint8Array.of(0x22);
const AFTER_QUOTE = Uint8Array.of(0x23);
const ONE_KEY = new Uint8Array(0);

/** The key has a lease, and its value begins like a JSON string. Stored entries depend on this. */
export function mayBeMark(key: Uint8Array): readonly Compare[] {
  return [
    { key, rangeEnd: ONE_KEY, result: "greater", target: "lease", operand: 0n },
    { key, rangeEnd: ONE_KEY, result: "greater", target: "value", operand: QUOTE },
    { key, rangeEnd: ONE_KEY, result: "less", target: "value", operand: AFTER_QUOTE },
  ];
}

/** The put, if all that the command does is to put a key unless `mayBeMark` is true of it. */
export function guardedPutOf(command: Command): (Operation & { readonly kind: "put" }) | undefined {
  if (command.kind !== "txn") return undefined;
  const { compare, success, failure } = command;
  const put = failure?.length === 1 && !success?.length ? failure[0] : undefined;
  if (put?.kind !== "put") return undefined;
  const guards = mayBeMark(put.key);
  const isGuard = ({ key, rangeEnd, result, target, operand }: Compare, at: number): boolean => {
    const guard = guards[at];
    if (result !== guard?.result || target !== guard.target || rangeEnd?.length) return false;
    return isSame(key, guard.key) && isSame(operand, guard.operand);
  };
  return compare?.length === guards.length && compare.every(isGuard) ? put : undefined;
}

function isSame(a: Compare["operand"], b: Compare["operand"]): boolean {
  return a === b || (typeof a === "object" && typeof b === "object" && compareBytes(a, b) === 0);
}
