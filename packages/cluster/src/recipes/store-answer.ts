/** Reads the answers of the store to the commands of recipes. */

import {
  type Command,
  type CommandResponse,
  type OversizedResponse,
  type StoreErrorCode,
  storeErrorText,
  type TxnRequest,
} from "@holdfast/kv";
import { assert } from "@holdfast/raft/internal";
import { NotDone, Refused, Unknown } from "../errors.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";

type AnswerOf<K extends Command["kind"]> = Extract<CommandResponse, { readonly kind: K }>;

interface Grant {
  readonly id: bigint;
  readonly ttlS: number;
  /** Gets the answer to the grant alone, as soon as that is sent. */
  requested(answer: Promise<unknown>): void;
}

/** The answer to a command of this kind. Throws `Refused`, or see `oversizedError`. */
export function answerOf<K extends Command["kind"]>(
  kind: K,
  response: CommandResponse,
): AnswerOf<K> {
  if (response.kind === "refused") throw new Refused(storeErrorText(response.error));
  if (response.kind === "oversized") throw oversizedError(response);
  assert(response.kind === kind, "recipes: the answer is to another command");
  return response as AnswerOf<K>;
}

/** `Unknown` if the command has written, because its result is lost. */
export function oversizedError(response: OversizedResponse): NotDone | Unknown {
  const { bytesMax, hasWritten, isUnreadable } = response;
  const problem = isUnreadable
    ? "response needs a value that can't be read from the disk, nor from another member"
    : `response would exceed ${bytesMax} bytes: ask for fewer keys`;
  if (hasWritten) return new Unknown(`The write was applied, but its ${problem}`);
  return new NotDone(isUnreadable ? "unreadable" : "too-large", `The ${problem}`);
}

/**
 * Grants a lease and carries out a transaction that attaches keys to it, in one round trip. Rejects
 * with `NotDone` if the lease ends before.
 */
export async function grantFor(
  txn: TxnRequest,
  lease: Grant,
  store: StorePort,
  options: CallOptions,
): Promise<AnswerOf<"txn">> {
  const granted = store.execute({ kind: "lease-grant", id: lease.id, ttl: lease.ttlS }, options);
  lease.requested(granted);
  const attached = store.execute({ kind: "txn", ...txn }, options);
  const [grant, first] = await Promise.all([granted, attached]);
  answerOf("lease-grant", grant);
  if (!isRefusal(first, "lease-not-found")) return answerOf("txn", first);
  // The transaction has overtaken the grant.
  const second = await store.execute({ kind: "txn", ...txn }, options);
  if (!isRefusal(second, "lease-not-found")) return answerOf("txn", second);
  throw new NotDone("lease-ended", "The cluster was so slow that the lease has ended");
}

export function isRefusal(response: CommandResponse, error: StoreErrorCode): boolean {
  return response.kind === "refused" && response.error === error;
}
