/** Reads schedules from a member's local store, and counts their open failures. */

import type { ScheduleStatus } from "@holdfast/library";
import {
  chunkIn,
  countedOpen,
  decodeRecord,
  historyKeys,
  holderKey,
  OWNER,
  openFailuresIn,
  openListKeys,
  RECORD_KEYS,
  runsOf,
  type ScheduleRecord,
  scheduleName,
  scheduleStatus,
} from "@holdfast/library";
import type { MemberStore } from "@holdfast/member";
import type { ShownSchedule } from "../observing/shown-schedule.ts";

export type Store = MemberStore["local"];

export interface RecordKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** The open failures of a history. It holds until the record or the number of rows changes. */
interface Count {
  readonly modRevision: number;
  readonly rows: number;
  readonly open: number;
}

const PAGE_KEYS = 250;
/** The cache is cleared at this size. Fewer schedules have a history, so most of it is stale. */
const COUNTS_MAX = 10_000;

export class ScheduleReader {
  /** By the revision that has created the record. */
  readonly #counts = new Map<number, Count>();

  /** Undefined if the key has no record. */
  read(store: Store, kv: RecordKey, now: number): ShownSchedule | undefined {
    const [name, record] = [scheduleName(kv.key), decodeRecord(kv.value)];
    if (record === undefined) return undefined;
    const held =
      record.run && rangeOf(store, { key: holderKey(name, record.run), countOnly: true });
    const openFailures = countedOpen(record) ?? this.#countOpen(store, kv, record);
    const isRunning = Boolean(held?.count);
    const status = scheduleStatus({ name, record, isRunning, openFailures }, now);
    return Object.assign(status, factsOf(record));
  }

  /** A row is written only together with its record, but can be deleted without it. */
  #countOpen(store: Store, kv: RecordKey, record: ScheduleRecord): number {
    const { createRevision: id, modRevision } = kv;
    const { count: rows } = rangeOf(store, { ...historyKeys(id), countOnly: true });
    if (rows === 0 && !record.open?.count) return openFailuresIn(runsOf(record, [])).length;
    const known = this.#counts.get(id);
    if (known?.modRevision === modRevision && known.rows === rows) return known.open;
    const chunks = rangeOf(store, openListKeys(id)).kvs.map(chunkIn);
    const open = openFailuresIn(runsOf(record, rangeOf(store, historyKeys(id)).kvs, chunks)).length;
    if (this.#counts.size >= COUNTS_MAX) this.#counts.clear();
    this.#counts.set(id, { modRevision, rows, open });
    return open;
  }
}

/** A page of records from a key on, and the key of the next page if there is one. */
export function recordsFrom(
  store: Store,
  key: Uint8Array,
): { readonly kvs: readonly RecordKey[]; readonly next: Uint8Array | undefined } {
  const { kvs } = rangeOf(store, { ...RECORD_KEYS, key, limit: PAGE_KEYS });
  const last = kvs[PAGE_KEYS - 1];
  return { kvs, next: last && Buffer.concat([last.key, Buffer.of(0)]) };
}

export function rangeOf(
  store: Store,
  request: Parameters<Store["range"]>[0],
): { readonly kvs: readonly RecordKey[]; readonly count: number } {
  // Records and rows are always in memory, so an answer that has to wait has other keys.
  const found = store.reads.range(request, OWNER);
  return "kvs" in found ? found : { kvs: [], count: 0 };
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
