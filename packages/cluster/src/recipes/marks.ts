/** The marks by which `once` remembers that a job is done. */

import type { Compare } from "@holdfast/kv";
import type { StoreCallOptions } from "../store-port.ts";
import { encodeJson } from "./json-value.ts";
import { bytesOf } from "./keys.ts";
import type { Platform } from "./lease.ts";
import { grantFor } from "./store-answer.ts";

/** Whether the job has a mark. Rejects like `StorePort.range`. */
export async function isDone(
  { store }: Platform,
  name: string,
  options: StoreCallOptions = {},
): Promise<boolean> {
  const { count } = await store.range({ key: bytesOf(name), countOnly: true }, options);
  return count > 0;
}

/**
 * Marks the job as done for at least `rememberMs`. Resolves with false if the guard failed: only
 * the holder may do this, so the next one finds the job either done or not begun.
 */
export async function markDone(
  { store, holder, drawLeaseId }: Platform,
  { name, guard }: { readonly name: string; readonly guard: Compare },
  rememberMs: number,
  options: StoreCallOptions = {},
): Promise<boolean> {
  const done = { id: drawLeaseId(), ttlS: Math.ceil(rememberMs / 1000) };
  const value = encodeJson(holder);
  const put = { kind: "put", key: bytesOf(name), value, lease: done.id } as const;
  const { succeeded } = await grantFor({ compare: [guard], success: [put] }, done, store, options);
  return succeeded;
}
