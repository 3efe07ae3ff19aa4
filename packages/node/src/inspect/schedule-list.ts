/** The live page's table of schedules: a search through all of them, a page at a time. */

import { matchesSearch, RECORD_KEYS, scheduleName, type Turns } from "@holdfast/library";
import type { ShownSchedule } from "../observing/shown-schedule.ts";
import { performance } from "../system/performance.ts";
import { jobStateOf } from "./problems.ts";
import { type SchedulesPage, SHOWN_MAX, SLICE_MS } from "./schedule-page.ts";
import { type RecordKey, recordsFrom, type ScheduleReader, type Store } from "./schedule-reader.ts";

export interface ScheduleQuery {
  /** A part of the name, in upper or lower case. */
  readonly search?: string;
  /** Takes only the schedules that have a problem or open failures. */
  readonly needsAttention?: boolean;
  /** How many matches to leave out. */
  readonly offset?: number;
}

/** `first` has the matches from `offset` on. */
export interface ScheduleList extends SchedulesPage {
  /** The offset of the query, or that of the last page if it was beyond the last match. */
  readonly offset: number;
  readonly matches: number;
  /** These two are of the schedules that match the search, whatever `needsAttention` says. */
  readonly attentionCount: number;
  readonly openFailures: number;
}

/** Lets other work run in between. The query comes from the network, and may have any values. */
export async function listSchedules(
  { store, reader, turns }: { store: Store; reader: ScheduleReader; turns: Turns },
  query: Readonly<Record<string, unknown>> | ScheduleQuery,
): Promise<ScheduleList> {
  const search = typeof query.search === "string" ? query.search : "";
  const at = Date.now();
  const found: ShownSchedule[] = [];
  const sums = { count: 0, attentionCount: 0, openFailures: 0 };
  const visit = (kv: RecordKey): void => {
    sums.count++;
    const schedule = matchesSearch(scheduleName(kv.key), search) && reader.read(store, kv, at);
    if (!schedule) return;
    const isWanted = needsAttention(schedule, at);
    sums.attentionCount += Number(isWanted);
    sums.openFailures += schedule.openFailures ?? 0;
    if (isWanted || query.needsAttention !== true) found.push(schedule);
  };
  let from: Uint8Array | undefined = RECORD_KEYS.key;
  const slice = (): void => {
    for (const endsAt = performance.now() + SLICE_MS; from && performance.now() < endsAt; ) {
      const { kvs, next } = recordsFrom(store, from);
      for (const kv of kvs) visit(kv);
      from = next;
    }
  };
  while (from !== undefined) await turns.run(slice);
  const wanted = Number.isSafeInteger(query.offset) ? Math.max(0, Number(query.offset)) : 0;
  const lastPage = SHOWN_MAX * Math.max(0, Math.ceil(found.length / SHOWN_MAX) - 1);
  const offset = wanted < found.length ? wanted : lastPage;
  const first = found.slice(offset, offset + SHOWN_MAX);
  return { at, first, offset, matches: found.length, ...sums };
}

function needsAttention(schedule: ShownSchedule, now: number): boolean {
  return schedule.openFailures !== undefined || jobStateOf(schedule, now) !== undefined;
}
