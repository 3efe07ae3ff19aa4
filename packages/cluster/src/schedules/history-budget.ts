/**
 * Keeps the histories of all schedules within one budget (schedules-10). A process that runs tasks
 * counts the rows now and then. If there are too many, it shortens the longest histories, and takes
 * the last failures of a schedule only when nothing else is left.
 */

import type { KeyValue, Operation } from "@holdfast/kv";
import { compareBytes } from "@holdfast/kv/internal";
import type { Signal } from "@holdfast/replica";
import { readKeys } from "../keyspace/read-keys.ts";
import type { StorePort } from "../store-port.ts";
import { isOfFailure, OLDER_FAILURES } from "./history.ts";
import { HISTORY_KEYS, slotIn } from "./record-keys.ts";
import type { Update } from "./record-swap.ts";

type Key = Pick<KeyValue, "key" | "modRevision">;

/** A row takes about 250 bytes, or 550 with a long error. */
const ROWS_MAX = 3000;
/** Going well below the budget makes the extra log entries rare. */
const ROWS_LEFT = 2400;
/** The rows are counted at the first run of a process, and then after this many. */
const COUNT_EVERY = 100;
/** A transaction may have 128 operations, including those that are nested in one of them. */
const DELETES_MAX = 120;

export class HistoryBudget {
  readonly #store: StorePort;
  readonly #closing: Signal;
  readonly #countSchedules: () => number;
  #runsUntilCount = 0;
  #isBusy = false;

  /** `countSchedules` returns how many schedules this process has. */
  constructor(store: StorePort, closing: Signal, countSchedules: () => number) {
    this.#countSchedules = countSchedules;
    this.#store = store;
    this.#closing = closing;
  }

  /** Call it when a run begins in this process, as the process may end right after the run. */
  noteRun(): void {
    if (this.#runsUntilCount-- > 0 || this.#isBusy) return;
    this.#runsUntilCount = COUNT_EVERY - 1;
    this.#isBusy = true;
    void this.#shorten()
      // The next count tries again, and the runs themselves report an outage.
      .catch(() => {})
      .then(() => {
        this.#isBusy = false;
      });
  }

  /**
   * With more schedules than the budget has rows, the next count would delete the row of a success,
   * so this leaves it out. The record itself still has the last run.
   */
  fitted(update: Update): Update {
    if (this.#countSchedules() <= ROWS_MAX) return update;
    return { record: update.record, rows: update.rows?.filter(({ slot }) => isOfFailure(slot)) };
  }

  async #shorten(): Promise<void> {
    const limits = { signal: this.#closing };
    const { count } = await this.#store.range({ ...HISTORY_KEYS, countOnly: true }, limits);
    if (count <= ROWS_MAX) return;
    const keys = { ...HISTORY_KEYS, keysOnly: true };
    const { kvs } = await readKeys(this.#store, keys, limits, { limit: 3 * ROWS_MAX });
    // In this order, a successful retry outlasts its failure even if the loop breaks off.
    const deletes = byWorth(kvs).slice(ROWS_LEFT).reverse().map(deleteIfSame);
    for (let at = 0; at < deletes.length; at += DELETES_MAX) {
      const success = deletes.slice(at, at + DELETES_MAX);
      await this.#store.execute({ kind: "txn", success }, limits);
    }
  }
}

/** The rows that should stay longest come first. */
function byWorth(rows: readonly Key[]): Key[] {
  const counts = new Map<string, { failures: number; others: number }>();
  // A failure of version 0.8 may be stored together with its retry. The retry has the higher key.
  const newestFirst = rows.toSorted(
    (one, other) => other.modRevision - one.modRevision || compareBytes(other.key, one.key),
  );
  const ranked = newestFirst.map((row) => {
    const { owner, slot } = slotIn(row.key);
    const count = counts.get(owner) ?? { failures: 0, others: 0 };
    counts.set(owner, count);
    const isLastFailure = isOfFailure(slot) && count.failures < OLDER_FAILURES;
    return { row, rank: isLastFailure ? count.failures++ : OLDER_FAILURES + count.others++ };
  });
  return ranked.sort((one, other) => one.rank - other.rank).map(({ row }) => row);
}

/** A schedule's next run reuses the slot of its oldest row, and that new row must stay. */
function deleteIfSame({ key, modRevision }: Key): Operation {
  const compare = [{ key, target: "mod", result: "equal", operand: modRevision }] as const;
  return { kind: "txn", compare, success: [{ kind: "delete-range", key }] };
}
