/**
 * Rewrites a transaction so that it leaves the keys of locks and jobs alone. The store can't do
 * that, but it can check that those keys are where a read has found them.
 */

import type { Compare, KeyRange, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { isSingleKey, keyAfter } from "@holdfast/kv";
import { isMarkCopy, NO_KEY } from "./hidden-keys.ts";

/** What a read has found in a range that a transaction touches. */
export interface Found {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
}

/** Neighboring keys of one kind, up to `rangeEnd`. `plain` keys have no lease or a time to live. */
interface Run extends KeyRange {
  readonly kind: "plain" | "leased" | "hidden";
}

/** The ranges that a transaction checks or changes, as its own objects. */
export function touchedBy(txn: TxnRequest, all: KeyRange[] = []): KeyRange[] {
  for (const compare of txn.compare ?? []) all.push(compare);
  for (const operations of [txn.success, txn.failure]) {
    for (const operation of operations ?? []) {
      if (operation.kind === "txn") touchedBy(operation, all);
      else if (operation.kind === "put" || operation.kind === "delete-range") all.push(operation);
    }
  }
  return all;
}

/** True while no key of a lock or a job can be in the range. */
export function withoutLeases({ key, rangeEnd }: KeyRange): Compare {
  return { key, rangeEnd, target: "lease", result: "less", operand: 1n };
}

/** Each key that is spared makes the command longer, by about six times its length. */
const COPIES_SPARED_MAX = 200;

export class Survey {
  /** Copies of marks that a delete takes along. The marks themselves stay. */
  readonly swept: number = 0;
  /** True while no hidden key has come or gone in a way that `spare` would get wrong. */
  readonly guards: Compare[] = [];
  /** What was found in a range with a hidden key. Undefined if no range has one. */
  readonly hidden: Found | undefined;
  readonly #runs = new Map<KeyRange, readonly Run[]>();

  /** `found` has an entry for each range of `touchedBy`. */
  constructor(
    found: ReadonlyMap<KeyRange, Found>,
    isHidden: (kv: KeyValue, keys: KeyRange) => boolean,
  ) {
    for (const [range, { kvs, revision }] of found) {
      const copies = kvs.filter(isMarkCopy).length;
      const sweeps = copies > COPIES_SPARED_MAX;
      if (sweeps) this.swept += copies;
      const kindOf = (kv: KeyValue): Run["kind"] => {
        // With the keys between them they become one run, which any new key disturbs.
        if (sweeps && (kv.lease <= 0n || isMarkCopy(kv))) return "leased";
        if (kv.lease <= 0n) return "plain";
        return isHidden(kv, range) ? "hidden" : "leased";
      };
      const runs = runsOf(range, kvs, kindOf);
      this.#runs.set(range, runs);
      if (runs.some(({ kind }) => kind === "hidden")) this.hidden = { kvs, revision };
      for (const run of runs) this.guards.push(guardOf(run, revision));
    }
  }

  /** The same transaction, as if the hidden keys didn't exist. A delete may become several. */
  spare({ compare = [], success = [], failure = [] }: TxnRequest): TxnRequest {
    const isMasked = (one: Compare): boolean => this.#runs.get(one)?.[0]?.kind === "hidden";
    return {
      compare: compare.map((one) => (isMasked(one) ? { ...one, key: NO_KEY } : one)),
      success: success.map((operation) => this.#spareIn(operation)),
      failure: failure.map((operation) => this.#spareIn(operation)),
    };
  }

  #spareIn(operation: Operation): Operation {
    if (operation.kind === "txn") return { kind: "txn", ...this.spare(operation) };
    if (operation.kind !== "delete-range") return operation;
    const success = (this.#runs.get(operation) ?? [])
      .filter(({ kind }) => kind !== "hidden")
      .map(({ key, rangeEnd }) => ({ kind: "delete-range", key, rangeEnd }) as const);
    return { kind: "txn", success };
  }
}

/** Runs that cover the range. The space between two different kinds counts as plain. */
function runsOf(
  range: KeyRange,
  kvs: readonly KeyValue[],
  kindOf: (kv: KeyValue) => Run["kind"],
): Run[] {
  if (isSingleKey(range)) return [{ kind: kvs[0] ? kindOf(kvs[0]) : "plain", key: range.key }];
  const runs: Run[] = [];
  let from = range.key;
  const close = (kind: Run["kind"], rangeEnd: Uint8Array): void => {
    runs.push({ kind, key: from, rangeEnd });
    from = rangeEnd;
  };
  const kinds = kvs.map(kindOf);
  for (const [at, { key }] of kvs.entries()) {
    const kind = kinds[at] ?? "plain";
    if (kind === "plain") continue;
    if (kind !== kinds[at - 1]) close("plain", key);
    if (kind !== kinds[at + 1]) close(kind, keyAfter(key));
  }
  return [...runs, { kind: "plain", key: from, rangeEnd: range.rangeEnd }];
}

/** Keys of programs may change meanwhile, and locks may end: only a new lease forces a retry. */
function guardOf(run: Run, revision: number): Compare {
  if (run.kind === "plain") return withoutLeases(run);
  const { key, rangeEnd } = run;
  const target = run.kind === "hidden" ? "mod" : "create";
  return { key, rangeEnd, target, result: "less", operand: revision + 1 };
}
