/**
 * The marks by which `once` remembers that a job is done. A mark has a key that no text can name.
 */

import type { CommandResponse, Compare, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { markKey, SPARING_FORMAT } from "@holdfast/kv";
import { encodeJson } from "../keyspace/json-value.ts";
import { keySpaceOf } from "../keyspace/key-space.ts";
import { bytesOf, textOf } from "../keyspace/keys.ts";
import { answerOf, isRefusal } from "../keyspace/store-answer.ts";
import type { TtlLease } from "../keyspace/ttl-leases.ts";
import type { Platform } from "../platform.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { lacksFormat, whileMembersAreOld } from "../waiting/old-members.ts";
import type { HeldLease } from "./lease.ts";

/** A mark as it was read. */
export type Mark = Pick<KeyValue, "value" | "lease" | "modRevision">;

/** Undefined if the job has no mark. Rejects like `StorePort.range`. */
export async function findMark(
  platform: Platform,
  name: string,
  options: CallOptions = {},
): Promise<Mark | undefined> {
  const { store, clock } = platform;
  const limits = new Deadline(clock, options, store.timeoutMs);
  return await whileMembersAreOld(clock, limits, async () => {
    const { kvs, format = 0 } = await store.range({ key: markKey(bytesOf(name)) }, limits);
    // The entry of that format brings the marks of 0.2 to their present place (keys-3).
    if (kvs.length === 0 && format < SPARING_FORMAT) throw lacksFormat();
    return kvs[0];
  });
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
 * Marks the job as done until `lease` ends. That also frees the name.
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
  const { store } = platform;
  const response = lease.isGranted ? await store.execute(txn, options) : undefined;
  if (response !== undefined && !isRefusal(response, "lease-not-found")) return response;
  return await store.execute({ grant: { id: lease.id, ttl: lease.ttlS }, ...txn }, options);
}
