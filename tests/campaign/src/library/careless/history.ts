/** What has happened to the keys of a round, as a watch with an explicit revision reports it. */

import type { KvChange } from "@holdfast/library";

/** The value of the last write of a round. */
export const END = "0";

export interface Change {
  readonly key: string;
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
}

/** Resolves with all changes before the last write of the round. */
export async function changesOf(watch: AsyncIterable<KvChange>): Promise<readonly Change[]> {
  const changes: Change[] = [];
  for await (const { key, revision, item } of watch) {
    if (item?.value === END) break;
    changes.push({ key, revision, value: item?.value });
  }
  return changes;
}

export function ofKey(changes: readonly Change[], key: string): readonly Change[] {
  return changes.filter((change) => change.key === key);
}
