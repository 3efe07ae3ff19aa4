/** Lets checks read values that have left memory without waiting, from packs that they know. */

import type { KeyRange, KeyValue, StoreMachine, WantedValue } from "@holdfast/kv";

/** The bytes of the pack with this id. */
export type PackBytes = (id: number) => Uint8Array;

export function fillIn(values: readonly WantedValue[], bytesOf: PackBytes): void {
  for (const { file, at, length, bytes } of values) {
    bytes.set(bytesOf(file.id).subarray(at, at + length));
  }
}

/** All pairs of a range that isn't a single key; undefined if the revision can't be read. */
export function pairsIn(
  { store, cache }: StoreMachine,
  request: KeyRange & { readonly revision: number },
  bytesOf: PackBytes,
): readonly KeyValue[] | undefined {
  const kvs: KeyValue[] = [];
  const read = async (values: readonly WantedValue[]): Promise<readonly WantedValue[]> => {
    fillIn(values, bytesOf);
    return [];
  };
  if (cache !== undefined) cache.read = read;
  try {
    for (let key: Uint8Array | undefined = request.key; key !== undefined; ) {
      const part = store.reads.part({ ...request, key }, (_, copy) => kvs.push(copy()) > 0);
      if ("error" in part) return undefined;
      key = part.next;
    }
    return kvs;
  } finally {
    if (cache !== undefined) Reflect.deleteProperty(cache, "read");
  }
}
