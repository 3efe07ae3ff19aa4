/** `POST /history`: the last changes of a key and its deletions, for which etcd has no request. */

import { type MemberStore, rejectUnreadable } from "@holdfast/member";

const CHANGES_MAX = 20;
const START_BYTES = 100;

export interface HistoryPage {
  /** Older changes are gone. -1 before the first compaction. */
  readonly compactedRevision: number;
  /** At most 20, newest first. */
  readonly changes: readonly ChangePage[];
  /** There are older ones. */
  readonly more: boolean;
}

export interface ChangePage {
  readonly revision: number;
  /** 0 if this change has deleted the key. */
  readonly version: number;
  /** Size of the value. */
  readonly bytes: number;
  /** The first bytes of the value, at most 100, in base64. */
  readonly start: string;
}

/** Reads the local store, which may be old. Doesn't check the caller. Rejects with `NotDone`. */
export async function historyOf(
  { local: store }: MemberStore,
  key: Uint8Array,
): Promise<HistoryPage> {
  const { compactedRevision } = store;
  const reading = store.reads.lastChanges(key, CHANGES_MAX + 1, (kv) => {
    const start = Buffer.from(kv.value.subarray(0, START_BYTES)).toString("base64");
    return { revision: kv.modRevision, version: kv.version, bytes: kv.value.length, start };
  });
  const all = await reading.catch(rejectUnreadable);
  return { compactedRevision, changes: all.slice(0, CHANGES_MAX), more: all.length > CHANGES_MAX };
}
