/** Conditions of the naive store, and what a transaction does if they hold. */

import type { Compare, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { isIn } from "./naive-range.ts";

type Step = Extract<Operation, { readonly kind: "put" | "delete-range" | "range" }> | Plan;

/** What a transaction will do. */
export interface Plan {
  readonly kind: "plan";
  readonly succeeded: boolean;
  readonly steps: readonly Step[];
}

/** Chooses the branch of a transaction, and those of the transactions inside. */
export function choose(txn: TxnRequest, kvs: readonly KeyValue[]): Plan {
  const succeeded = (txn.compare ?? []).every((compare) => holds(compare, kvs));
  const operations = (succeeded ? txn.success : txn.failure) ?? [];
  const steps = operations.map((operation): Step => {
    if (operation.kind === "empty") throw new Error("checkRequest refuses this");
    return operation.kind === "txn" ? choose(operation, kvs) : operation;
  });
  return { kind: "plan", succeeded, steps };
}

/** All operations of a plan, in order. */
export function planned({ steps }: Plan): readonly Exclude<Step, Plan>[] {
  return steps.flatMap((step) => (step.kind === "plan" ? planned(step) : [step]));
}

function holds(compare: Compare, kvs: readonly KeyValue[]): boolean {
  const inRange = kvs.filter(({ key }) => isIn(compare, key));
  if (inRange.length > 0) return inRange.every((kv) => isTrue(compare.result, order(kv, compare)));
  return compare.target !== "value" && isTrue(compare.result, order(undefined, compare));
}

/** More than 0 if the key has more than the operand. */
function order(kv: KeyValue | undefined, compare: Compare): number {
  switch (compare.target) {
    case "version":
      return (kv?.version ?? 0) - compare.operand;
    case "create":
      return (kv?.createRevision ?? 0) - compare.operand;
    case "mod":
      return (kv?.modRevision ?? 0) - compare.operand;
    case "lease":
      return Number((kv?.lease ?? 0n) - compare.operand);
    case "value":
      return Buffer.compare(kv?.value ?? Buffer.of(), compare.operand);
  }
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
