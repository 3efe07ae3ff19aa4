/** `POST /history`: the last changes of a key and its deletions, for which etcd has no request. */

import type { MemberStore } from "@holdfast/member/internal";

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

/** Reads the local store, which may be old. Doesn't check the caller. */
export function historyOf({ local: store }: MemberStore, key: Uint8Array): HistoryPage {
  const changes: ChangePage[] = [];
  let more = false;
  store.history(key, ({ modRevision: revision, version, value }) => {
    more = changes.length === CHANGES_MAX;
    if (more) return false;
    const start = Buffer.from(value.subarray(0, START_BYTES)).toString("base64");
    changes.push({ revision, version, bytes: value.length, start });
    return true;
  });
  return { compactedRevision: store.compactedRevision, changes, more };
}
