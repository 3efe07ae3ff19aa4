/** The schedules that a member shows in its metrics and to `holdfast status`, and their totals. */

import { RECORD_KEYS, type Turns } from "@holdfast/library";
import { hasFailedLast, runningMs, type ShownSchedule } from "../observing/shown-schedule.ts";
import { performance } from "../system/performance.ts";
import { isFailing } from "./problems.ts";
import {
  type RecordKey,
  rangeOf,
  recordsFrom,
  ScheduleReader,
  type Store,
} from "./schedule-reader.ts";
import { ScheduleTally, type ScheduleTotals } from "./schedule-totals.ts";

export interface SchedulesPage {
  /** At most 100, in the order of their names. */
  readonly first: readonly ShownSchedule[];
  readonly count: number;
  /** The member's time, in ms since 1970. */
  readonly at: number;
  /** The sums over all schedules, not only those in `first`. */
  readonly totals?: ScheduleTotals;
}

interface Found {
  readonly key: Uint8Array;
  readonly status: ShownSchedule;
  readonly rank: number;
}

export const SHOWN_MAX = 100;
/** A caller that can wait spends its time in slices of this length. */
export const SLICE_MS = 10;
/** `metrics()` can't wait for a later turn, so a longer search goes on at the next call. */
const SEARCH_MS = 50;
/** A caller gives up on a member after 2 s, so a slow member answers with what it has by then. */
const ANSWER_MS = 1000;
/** An alert about a run that hangs needs the metrics of that schedule. */
const LONG_RUN_MS = 60_000;

/** Picks the schedules to show: those in trouble first, then long runs, pauses, and the rest. */
export class SchedulePicker {
  readonly #reader: ScheduleReader;
  readonly #tally = new ScheduleTally();
  /** Those that were shown last. */
  #shown: readonly Uint8Array[] = [];
  /** Where the search goes on. */
  #from = RECORD_KEYS.key;
  /** How many records all searches together have read. */
  #searched = 0;

  constructor(reader: ScheduleReader = new ScheduleReader()) {
    this.#reader = reader;
  }

  /** Like `pick`, but goes through all schedules, and lets other work run in between. */
  async pickInTurns(store: Store, turns: Turns): Promise<SchedulesPage> {
    const [endsAt, before] = [performance.now() + ANSWER_MS, this.#searched];
    for (;;) {
      const best = await turns.run(() => this.#search(store, Date.now(), SLICE_MS));
      const isWhole = this.#searched - before >= countOf(store);
      if (isWhole || performance.now() >= endsAt) return this.#pageOf(store, best, Date.now());
    }
  }

  /** From the local store, which may be old. */
  pick(store: Store, now: number, searchMs: number = SEARCH_MS): SchedulesPage {
    return this.#pageOf(store, this.#search(store, now, searchMs), now);
  }

  #pageOf(store: Store, best: Found[], now: number): SchedulesPage {
    const first = best.sort((a, b) => Buffer.compare(a.key, b.key)).map(({ status }) => status);
    return { at: now, first, count: countOf(store), totals: this.#tally.totals() };
  }

  #search(store: Store, now: number, searchMs: number): Found[] {
    const endsAt = performance.now() + searchMs;
    const read = (kv: RecordKey): Found | [] => {
      const status = this.#reader.read(store, kv, now);
      return status === undefined ? [] : { key: kv.key, status, rank: rankOf(status, now) };
    };
    let best = this.#shown.flatMap((key) => rangeOf(store, { key }).kvs.flatMap(read));
    do {
      const { kvs, next } = recordsFrom(store, this.#from);
      const found = kvs.flatMap(read);
      best = bestOf(best, found, now);
      this.#tally.note(this.#from, next, found, now);
      this.#searched += kvs.length;
      this.#from = next ?? RECORD_KEYS.key;
    } while (this.#from !== RECORD_KEYS.key && performance.now() < endsAt);
    this.#shown = best.map(({ key }) => key);
    return best;
  }
}

function countOf(store: Store): number {
  return rangeOf(store, { ...RECORD_KEYS, countOnly: true }).count;
}

/** The longest run always keeps a place, so that many failures can't hide a run that hangs. */
function bestOf(best: readonly Found[], more: readonly Found[], now: number): Found[] {
  const names = new Set(best.map(({ status }) => status.name));
  const all = [...best, ...more.filter(({ status }) => !names.has(status.name))];
  all.sort((a, b) => b.rank - a.rank || Buffer.compare(a.key, b.key));
  const times = all.map(({ status }) => runningMs(status, now));
  const longestMs = Math.max(LONG_RUN_MS, ...times);
  const at = times.indexOf(longestMs);
  return at < SHOWN_MAX
    ? all.slice(0, SHOWN_MAX)
    : [...all.slice(0, SHOWN_MAX - 1), all[at] as Found];
}

function rankOf(status: ShownSchedule, now: number): number {
  const { aheadMs, overdueMs, pausedAt } = status;
  const ms = runningMs(status, now);
  // This is below 1, and grows with the time, so the longest run comes first among its equals.
  const age = ms < LONG_RUN_MS ? 0 : ms / (ms + LONG_RUN_MS);
  if (aheadMs > 0) return 4;
  if (overdueMs > 0 || hasFailedLast(status) || isFailing(status)) return 3 + age;
  return age > 0 ? 2 + age : Number(pausedAt !== undefined);
}
