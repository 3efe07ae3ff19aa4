/** Lists and deletes the marks of `once`, for operators. All calls reject like the store. */

import type { KeyRange, KeyValue } from "@holdfast/kv";
import { JOB_PREFIX, keyAfter, MARK_LEASE_MIN, markKey } from "@holdfast/kv";
import { concatBytes } from "@holdfast/replica";
import { deleteIfSame } from "../keyspace/delete-if-same.ts";
import { bytesOf, textOf } from "../keyspace/keys.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import { answerOf } from "../keyspace/store-answer.ts";
import type { KeysRequest, StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { holderOfMark } from "./marks.ts";

/** A task of `once` that counts as done. */
export interface DoneTask {
  readonly name: string;
  /** The host and the process id of the process that has run it. */
  readonly holder: string;
  /** It has no expiry. A mark of release 0.10 shows that only once a call has found it. */
  readonly isPermanent: boolean;
}

const PAGE_KEYS = 5000;
/** A transaction may have 128 operations, including those that are nested in one of them. */
const DELETES_MAX = 60;

/** The keys of the marks whose names begin with `prefix`. */
export function markKeys(prefix: string): Required<KeyRange> {
  return textsFrom(markKey(bytesOf(prefix)));
}

/** Yields pages in the order of the names. `limits` applies to each read. */
export async function* readMarks(
  store: StorePort,
  prefix: string,
  limits: CallOptions,
): AsyncGenerator<readonly DoneTask[]> {
  for await (const kvs of pagesOf(store, markKeys(prefix), limits)) {
    yield kvs.map((kv) => ({
      name: textOf(kv.key.subarray(JOB_PREFIX.length)),
      holder: holderOfMark(kv),
      isPermanent: kv.lease === MARK_LEASE_MIN,
    }));
  }
}

/** Resolves with the number of marks. It only deletes, so it works in a full store. */
export async function forgetMarks(
  store: StorePort,
  prefix: string,
  limits: CallOptions,
): Promise<number> {
  // Up to release 0.10, a mark also had a copy at its name, which stored data may still have.
  const names = textsFrom(bytesOf(prefix));
  const key = prefix === "" ? Uint8Array.of(0) : names.key;
  for await (const kvs of pagesOf(store, { ...names, key, onlyLeased: true }, limits)) {
    const deletes = kvs.filter(({ lease }) => lease >= MARK_LEASE_MIN).map(deleteIfSame);
    while (deletes.length > 0) {
      const success = deletes.splice(0, DELETES_MAX);
      answerOf("txn", await store.execute({ kind: "txn", success }, limits));
    }
  }
  const response = await store.execute({ kind: "delete-range", ...markKeys(prefix) }, limits);
  return answerOf("delete-range", response).deleted;
}

/** No text has the byte 255, so the keys of schedules, which go on with it, are left out. */
function textsFrom(key: Uint8Array): Required<KeyRange> {
  return { key, rangeEnd: concatBytes([key, Uint8Array.of(0xff)]) };
}

async function* pagesOf(
  store: StorePort,
  range: KeyRange & Pick<KeysRequest, "onlyLeased">,
  limits: CallOptions,
): AsyncGenerator<readonly KeyValue[]> {
  for (let keys = range; ; ) {
    const { kvs } = await readKeys(store, keys, limits, { limit: PAGE_KEYS });
    yield kvs;
    const last = kvs[PAGE_KEYS - 1];
    if (last === undefined) return;
    keys = { ...keys, key: keyAfter(last.key) };
  }
}
