/**
 * The marks by which `once` remembers that a job is done. A mark has a key that no text can name.
 */

import type { CommandResponse, Compare, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { hasOldMarkShape, markKey, OLD_MARK_TTL_S, SPARING_FORMAT } from "@holdfast/kv";
import { NotDone, Unknown } from "../errors.ts";
import { encodeJson } from "../keyspace/json-value.ts";
import { keySpaceOf } from "../keyspace/key-space.ts";
import { bytesOf, textOf } from "../keyspace/keys.ts";
import { answerOf, isRefusal } from "../keyspace/store-answer.ts";
import type { TtlLease } from "../keyspace/ttl-leases.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import type { HeldLease } from "./lease.ts";

/** A mark as it was read. For one of 0.2 that has no copy yet, `modRevision` is 0. */
export type Mark = Pick<KeyValue, "value" | "lease" | "modRevision">;

/** Undefined if the job has no mark. Rejects like `StorePort.range`. */
export async function findMark(
  platform: Platform,
  name: string,
  options: CallOptions = {},
): Promise<Mark | undefined> {
  const { store } = platform;
  const limits = keySpaceOf(platform).limits(options);
  const key = bytesOf(name);
  const read = () => store.range({ key: markKey(key) }, limits);
  const { kvs, format = 0 } = await read();
  if (kvs.length > 0 || format >= SPARING_FORMAT) return kvs[0];
  // A mark of 0.2 may have been copied and overwritten since the first read.
  return (await findOldMark(store, key, limits)) ?? (await read()).kvs[0];
}

/**
 * Before cluster format 7, the marks of 0.2 have no copies yet (keys-3). A member of 0.10 tells the
 * time to live of a lease only in its answer to a renewal.
 */
async function findOldMark(
  store: StorePort,
  key: Uint8Array,
  limits: CallOptions,
): Promise<Mark | undefined> {
  const [kv] = (await store.range({ key }, limits)).kvs;
  if (kv === undefined || !hasOldMarkShape(kv)) return undefined;
  const renewed = await store
    .execute({ kind: "lease-keep-alive", id: kv.lease }, limits)
    .catch((cause: unknown) => {
      // The job itself has not begun.
      throw cause instanceof Unknown ? new NotDone("no-answer", cause.message, { cause }) : cause;
    });
  const isMark = renewed.kind === "lease-keep-alive" && renewed.ttl === OLD_MARK_TTL_S;
  return isMark ? { value: kv.value, lease: kv.lease, modRevision: 0 } : undefined;
}

/** If these hold, the job has no mark of any release. Otherwise only `findMark` knows. */
export function withoutMark(name: string): readonly Compare[] {
  const key = bytesOf(name);
  return [
    { key: markKey(key), target: "create", result: "equal", operand: 0 },
    { key, target: "lease", result: "less", operand: 1n },
  ];
}

/** The value of a mark: its process, and the token of the run, which no other run has. */
export function markValue({ holder }: Platform, { token }: HeldLease): Uint8Array {
  return encodeJson(`${holder} #${token}`);
}

/** The process in the value of a mark. Up to release 0.10, the value has nothing else. */
export function holderOfMark({ value }: Pick<Mark, "value">): string {
  return textOf(value).replace(/^"|( #\d+)?"$/g, "");
}

/**
 * Marks the job as done until `lease` ends. From cluster format 6 on, that also frees the name.
 * Resolves with false if the guard failed: only the holder may do this, so the next one finds the
 * job either done or not begun.
 */
export async function markDone(
  platform: Platform,
  holder: HeldLease,
  { value, lease }: { readonly value: Uint8Array; readonly lease: TtlLease },
  options: CallOptions,
): Promise<boolean> {
  const { name, guard } = holder;
  const success = [putOf(name, value, lease)];
  const txn = { kind: "txn", compare: [guard], success, revoke: holder.id } as const;
  const response = await executeWith(platform, txn, lease, options);
  if (response.kind === "lease-revoke") holder.revoked();
  else if (!answerOf("txn", response).succeeded) return false;
  lease.isGranted = true;
  return true;
}

/** Removes the expiry of a mark, unless it has changed or gone meanwhile. Never rejects. */
export async function makeLast(
  platform: Platform,
  name: string,
  mark: Mark,
  options: CallOptions,
): Promise<void> {
  const { forever } = keySpaceOf(platform).markLeases;
  if (mark.lease === forever.id) return;
  const key = markKey(bytesOf(name));
  const isSame: Compare = { key, target: "mod", result: "equal", operand: mark.modRevision };
  const txn = {
    kind: "txn",
    compare: [isSame],
    success: [putOf(name, mark.value, forever)],
  } as const;
  // The job is done either way, and the next call tries again.
  await executeWith(platform, txn, forever, options).catch(() => {});
}

function putOf(name: string, value: Uint8Array, lease: TtlLease): Operation {
  return { kind: "put", key: markKey(bytesOf(name)), value, lease: lease.id };
}

/** Grants the lease if the store doesn't have it. */
async function executeWith(
  platform: Platform,
  txn: TxnRequest & { readonly kind: "txn" },
  lease: TtlLease,
  options: CallOptions,
): Promise<CommandResponse> {
  const response = lease.isGranted ? await platform.store.execute(txn, options) : undefined;
  if (response !== undefined && !isRefusal(response, "lease-not-found")) return response;
  return await keySpaceOf(platform).grants.execute(txn, lease, options);
}
