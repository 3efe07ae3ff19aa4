/**
 * Keeps a retry that fails from displacing an open failure (schedules-13). Its row takes the next
 * slot in the ring of failures, like any other. So without this, an operator who retries too early
 * would lose the very times that still need a retry.
 */

import type { KeyValue } from "@holdfast/kv";
import { textOf } from "../keyspace/keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { failureKeysIn, openRowsIn, readRows } from "./history.ts";
import { slotIn } from "./record-keys.ts";
import { type Swap, swapRecord } from "./record-swap.ts";

/** Like `swapRecord`, for a swap that may end a run. */
export function swapKeepingOpenFailures(
  store: StorePort,
  swap: Swap,
  limits: CallOptions,
): ReturnType<typeof swapRecord> {
  const { run, failedRuns = 0 } = swap.before.record ?? {};
  if (run?.isRetry !== true || swap.record.failedRuns === failedRuns)
    return swapRecord(store, swap, limits);
  return readRows(store, swap.before, limits).then((kvs) =>
    swapRecord(store, withOpenFailureMoved(swap, kvs, run.dueAt), limits),
  );
}

/**
 * If the swap would overwrite an open failure, this copies it over the oldest failure that is no
 * longer open. The earlier failure of the retried time `dueAt` is one of those, as the new row
 * supersedes it.
 */
function withOpenFailureMoved(swap: Swap, kvs: readonly KeyValue[], dueAt: number): Swap {
  const { rows = [] } = swap;
  const open = openRowsIn(kvs);
  const isOpen = (kv: KeyValue): boolean => open.has(kv) && open.get(kv)?.dueAt !== dueAt;
  const isOverwritten = ({ key }: KeyValue): boolean =>
    rows.some(({ slot }) => slot === slotIn(key).slot);
  const failures = failureKeysIn(kvs);
  const displaced = failures.find((kv) => isOpen(kv) && isOverwritten(kv));
  const spare = failures.find((kv) => !isOpen(kv) && !isOverwritten(kv));
  if (displaced === undefined || spare === undefined) return swap;
  const moved = { slot: slotIn(spare.key).slot, json: textOf(displaced.value) };
  return { ...swap, rows: [...rows, moved] };
}
