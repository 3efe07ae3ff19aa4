/** `POST /keys`: the first keys of a range, without those of `once` and of schedules. */

import { isOfJob, isOfRecipe } from "@holdfast/library";
import type { MemberStore } from "@holdfast/member";

/** With the fields of a range's response in etcd's API. */
export interface KeysPage {
  /** At most 200, in base64. */
  readonly kvs: readonly { readonly key: string }[];
  readonly count: number;
  /** There may be more than `count`. */
  readonly hasUncounted: boolean;
}

const KEYS_MAX = 200;
/** Telling keys from marks takes a look at each. */
const COUNTED_MAX = 10_000;

/** Reads the local store, which may be old, in slices. Doesn't check the caller. */
export async function keysOf(
  { local: store, turns }: MemberStore,
  start: Uint8Array,
  rangeEnd: Uint8Array,
  hidesLocks: boolean,
): Promise<KeysPage> {
  const kvs: { key: string }[] = [];
  let count = 0;
  let looked = 0;
  const readPart = (key: Uint8Array): Uint8Array | undefined => {
    const part = store.rangePart(
      { key, rangeEnd, revision: store.revision, keysOnly: true },
      (kv) => {
        if (kvs.length === KEYS_MAX) looked++;
        if (hidesLocks ? isOfRecipe(kv) : isOfJob(kv)) return true;
        if (count++ < KEYS_MAX) kvs.push({ key: Buffer.from(kv.key).toString("base64") });
        return true;
      },
    );
    return "error" in part ? undefined : part.next;
  };
  let next: Uint8Array | undefined = start;
  while (next !== undefined && looked < COUNTED_MAX) {
    const key: Uint8Array = next;
    next = await turns.run(() => readPart(key));
  }
  return { kvs, count, hasUncounted: next !== undefined };
}
