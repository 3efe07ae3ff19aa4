/** The schedules that a member shows on the live page and in its metrics. */

import type { ScheduleStatus } from "@holdfast/cluster";
import {
  decodeRecord,
  holderKey,
  OWNER,
  RECORD_KEYS,
  type ScheduleRecord,
  scheduleName,
  scheduleStatus,
  type Turns,
} from "@holdfast/cluster/internal";
import type { MemberStore } from "@holdfast/member/internal";
import type { ShownSchedule } from "../observing/shown-schedule.ts";
import { performance } from "../system/performance.ts";
import { isFailing } from "./problems.ts";

type Store = MemberStore["local"];

export interface SchedulesPage {
  /** At most 100, in the order of their names. */
  readonly first: readonly ShownSchedule[];
  readonly count: number;
  /** The member's time, in ms since 1970. */
  readonly at: number;
}

interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

interface Found {
  readonly key: Uint8Array;
  readonly status: ShownSchedule;
}

const SHOWN_MAX = 100;
const PAGE_KEYS = 250;
/** `metrics()` can't wait for a later turn, so a longer search goes on at the next call. */
const SEARCH_MS = 50;
/** The live page can wait, so it spends its `SEARCH_MS` in slices of this length. */
const SLICE_MS = 10;

/** Picks the schedules to show: those in trouble first, then paused ones, then by their names. */
export class SchedulePicker {
  /** Those that were shown last. */
  #shown: readonly Uint8Array[] = [];
  /** Where the search goes on. */
  #from = RECORD_KEYS.key;

  /** Like `pick`, and lets other work run in between. */
  async pickInTurns(store: Store, turns: Turns): Promise<SchedulesPage> {
    for (let leftMs = SEARCH_MS - SLICE_MS; ; leftMs -= SLICE_MS) {
      const page = await turns.run(() => this.pick(store, Date.now(), SLICE_MS));
      if (leftMs <= 0 || this.#from === RECORD_KEYS.key) return page;
    }
  }

  /** From the local store, which may be old. */
  pick(store: Store, now: number, searchMs: number = SEARCH_MS): SchedulesPage {
    const endsAt = performance.now() + searchMs;
    const read = (kv: KeyValue): Found | [] => foundIn(store, kv, now) ?? [];
    let best = this.#shown.flatMap((key) => rangeOf(store, { key }).kvs.flatMap(read));
    do {
      const { kvs } = rangeOf(store, { ...RECORD_KEYS, key: this.#from, limit: PAGE_KEYS });
      best = bestOf(best, kvs.flatMap(read));
      const last = kvs[PAGE_KEYS - 1];
      this.#from = last === undefined ? RECORD_KEYS.key : Buffer.concat([last.key, Buffer.of(0)]);
    } while (this.#from !== RECORD_KEYS.key && performance.now() < endsAt);
    best.sort((one, other) => Buffer.compare(one.key, other.key));
    this.#shown = best.map(({ key }) => key);
    const { count } = rangeOf(store, { ...RECORD_KEYS, countOnly: true });
    return { at: now, first: best.map(({ status }) => status), count };
  }
}

function rangeOf(
  store: Store,
  request: Parameters<Store["range"]>[0],
): { readonly kvs: readonly KeyValue[]; readonly count: number } {
  // Records are always in memory, so an answer that has to wait has other keys.
  const found = store.reads.range(request, OWNER);
  return "kvs" in found ? found : { kvs: [], count: 0 };
}

function foundIn(store: Store, { key, value }: KeyValue, now: number): Found | undefined {
  const [name, record] = [scheduleName(key), decodeRecord(value)];
  if (record === undefined) return undefined;
  const held = record.run && rangeOf(store, { key: holderKey(name, record.run), countOnly: true });
  const status = scheduleStatus({ name, record, isRunning: Boolean(held?.count) }, now);
  return { key, status: Object.assign(status, factsOf(record)) };
}

/** Clients of etcd can write anything to the key, and `decodeRecord` doesn't check `last`. */
function factsOf({ last, skips }: ScheduleRecord): Omit<ShownSchedule, keyof ScheduleStatus> {
  const { holder, beganAt, endedAt } = last ?? {};
  const isTimed = typeof beganAt === "number" && typeof endedAt === "number";
  return {
    ...(typeof holder === "string" && { failedOn: holder }),
    ...(isTimed && { lastRunMs: Math.max(0, endedAt - beganAt) }),
    ...(skips !== undefined && { skips }),
  };
}

function bestOf(best: readonly Found[], more: readonly Found[]): Found[] {
  const names = new Set(best.map(({ status }) => status.name));
  return [...best, ...more.filter(({ status }) => !names.has(status.name))]
    .sort((a, b) => troubleOf(b.status) - troubleOf(a.status) || Buffer.compare(a.key, b.key))
    .slice(0, SHOWN_MAX);
}

function troubleOf(status: ScheduleStatus): number {
  const { aheadMs, overdueMs, last, pausedAt } = status;
  if (aheadMs > 0) return 3;
  if (overdueMs > 0 || last?.hasFailed === true || isFailing(status)) return 2;
  return Number(pausedAt !== undefined);
}
