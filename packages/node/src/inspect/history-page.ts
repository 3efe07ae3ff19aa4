/** `POST /history`: the last changes of a key and its deletions, for which etcd has no request. */

import { type MemberStore, rejectUnreadable } from "@holdfast/member/internal";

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
  const kvs = await store.reads.lastChanges(key, CHANGES_MAX + 1).catch(rejectUnreadable);
  const changes = kvs.slice(0, CHANGES_MAX).map(({ modRevision: revision, version, value }) => {
    const start = Buffer.from(value.subarray(0, START_BYTES)).toString("base64");
    return { revision, version, bytes: value.length, start };
  });
  return { compactedRevision, changes, more: kvs.length > CHANGES_MAX };
}
