/**
 * Keeps the histories of all schedules within one budget (schedules-10). A process that runs tasks
 * counts the rows now and then. If there are too many, it shortens the longest histories, and takes
 * open failures only when nothing else is left.
 */

import type { KeyValue } from "@holdfast/kv";
import { compareBytes } from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import { deleteIfSame } from "../keyspace/delete-if-same.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import type { StorePort } from "../store-port.ts";
import type { Turns } from "../waiting/turns.ts";
import { isOfFailure, OLDER_FAILURES, openRowsIn } from "./history.ts";
import { HISTORY_KEYS, slotIn } from "./record-keys.ts";
import type { Update } from "./record-swap.ts";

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
  readonly #turns: Turns;
  readonly #closing: Signal;
  readonly #countSchedules: () => number;
  #runsUntilCount = 0;
  #isBusy = false;

  /** `countSchedules` returns how many schedules this process has. */
  constructor(store: StorePort, turns: Turns, closing: Signal, countSchedules: () => number) {
    this.#countSchedules = countSchedules;
    this.#store = store;
    this.#turns = turns;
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
    let excess = byWorth(await this.#read(true), new Set()).slice(ROWS_LEFT);
    // Only the rows themselves say which failures are open, so they are read if that matters.
    if (excess.some(({ key }) => isOfFailure(slotIn(key).slot))) {
      const rows = await this.#read(false);
      excess = byWorth(rows, await this.#openAmong(rows)).slice(ROWS_LEFT);
    }
    // In this order, a successful retry outlasts its failure even if the loop breaks off. A
    // schedule's next run reuses the slot of its oldest row, and that new row must stay.
    const deletes = excess.reverse().map(deleteIfSame);
    for (let at = 0; at < deletes.length; at += DELETES_MAX) {
      const success = deletes.slice(at, at + DELETES_MAX);
      await this.#store.execute({ kind: "txn", success }, limits);
    }
  }

  async #read(keysOnly: boolean): Promise<readonly KeyValue[]> {
    const [keys, limits] = [{ ...HISTORY_KEYS, keysOnly }, { signal: this.#closing }];
    return (await readKeys(this.#store, keys, limits, { limit: 3 * ROWS_MAX })).kvs;
  }

  async #openAmong(rows: readonly KeyValue[]): Promise<Set<KeyValue>> {
    const histories = new Map<string, KeyValue[]>();
    for (const row of rows) {
      const { owner } = slotIn(row.key);
      histories.set(owner, [...(histories.get(owner) ?? []), row]);
    }
    const open = [...histories.values()].map((own) => this.#turns.run(() => openRowsIn(own)));
    return new Set((await Promise.all(open)).flatMap((found) => [...found.keys()]));
  }
}

/** The rows that should stay longest come first. `open` has those with an open failure. */
function byWorth(rows: readonly KeyValue[], open: ReadonlySet<KeyValue>): KeyValue[] {
  const counts = new Map<string, { open: number; failures: number; others: number }>();
  // A failure of version 0.8 may be stored together with its retry. The retry has the higher key.
  const newestFirst = rows.toSorted(
    (one, other) => other.modRevision - one.modRevision || compareBytes(other.key, one.key),
  );
  const ranked = newestFirst.map((row) => {
    const { owner, slot } = slotIn(row.key);
    const count = counts.get(owner) ?? { open: 0, failures: 0, others: 0 };
    counts.set(owner, count);
    if (open.has(row)) return { row, rank: count.open++ - rows.length };
    const isLastFailure = isOfFailure(slot) && count.failures < OLDER_FAILURES;
    return { row, rank: isLastFailure ? count.failures++ : OLDER_FAILURES + count.others++ };
  });
  return ranked.sort((one, other) => one.rank - other.rank).map(({ row }) => row);
}
