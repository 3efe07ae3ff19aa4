/**
 * The marks by which `once` remembers that a job is done. A mark has a key that no text can name.
 * The first release looks for the job's name, so that key gets a copy if it is free.
 */

import type { Compare, Operation } from "@holdfast/kv";
import { isOldMark, MARK_LEASE_MIN, markKey } from "../keyspace/hidden-keys.ts";
import { keySpaceOf } from "../keyspace/key-space.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { encodeJson } from "./json-value.ts";
import { bytesOf } from "./keys.ts";
import type { Platform } from "./lease.ts";

/** Whether the job has a mark. Rejects like `StorePort.range`. */
export async function isDone(
  platform: Platform,
  name: string,
  options: CallOptions = {},
): Promise<boolean> {
  const { store } = platform;
  const limits = keySpaceOf(platform).limits(options);
  const key = bytesOf(name);
  // In this order, because an old mark is copied before its key is overwritten.
  const [named] = (await store.range({ key }, limits)).kvs;
  if (named !== undefined && (named.lease >= MARK_LEASE_MIN || isOldMark(named))) return true;
  const { count } = await store.range({ key: markKey(key), countOnly: true }, limits);
  return count > 0;
}

/**
 * Marks the job as done for at least `rememberMs`. Resolves with false if the guard failed: only
 * the holder may do this, so the next one finds the job either done or not begun.
 */
export async function markDone(
  platform: Platform,
  { name, guard }: { readonly name: string; readonly guard: Compare },
  rememberMs: number,
  options: CallOptions = {},
): Promise<boolean> {
  const space = keySpaceOf(platform);
  const lease = space.markLeases.lasting(rememberMs);
  const key = bytesOf(name);
  const put = { kind: "put", value: encodeJson(platform.holder), lease: lease.id } as const;
  const isFree: Compare = { key, target: "create", result: "equal", operand: 0 };
  const success: Operation[] = [
    { ...put, key: markKey(key) },
    { kind: "txn", compare: [isFree], success: [{ ...put, key }] },
  ];
  const txn = { compare: [guard], success };
  return (await space.execute(txn, [lease], space.limits(options))).succeeded;
}
