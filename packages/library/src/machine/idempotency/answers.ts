/** Decides what a call with an idempotency key gets, and what it leaves (application-33). */

import { NotDone, Refused } from "../../errors.ts";
import { Hash } from "../../values/hash.ts";
import { ValueError } from "../../values/value-errors.ts";
import { encodeNotDone, encodeRefusal, encodeUnusable, KEPT_BYTES_MAX } from "../answer-bytes.ts";
import type { Keyed } from "../call-bytes.ts";
import type { Outcome } from "../run-command.ts";
import { HASH_BYTES } from "./keys.ts";
import { isSame, type KeyRecords } from "./records.ts";

/**
 * An earlier call has used this idempotency key with another input, so this call hasn't run. This
 * is a `Refused` with the status 422. Use a new key, or repeat the first input exactly.
 */
class KeyReused extends Refused {
  override readonly code = "IDEMPOTENCY_KEY_REUSED";
  override readonly statusCode = 422;
}

const REUSED = new KeyReused("This idempotency key has been used with another input");
const FULL = new NotDone(
  "no-space",
  "The cluster has no space for more idempotency keys: lower rememberMs, or add memory",
);
const NOT_KEPT = "more than 64 KiB isn't kept for a repeated call; return less";

/** The answer to a call that must not run. Undefined if the call is to run. */
export function answerInstead(
  records: KeyRecords,
  keyed: Keyed,
  time: number,
): Uint8Array | undefined {
  const { hashes, otherwise, bytesMax } = keyed;
  const record = records.find(hashes, time);
  if (record !== undefined)
    return isSame(record.hashes, hashes, HASH_BYTES) ? record.answer : encodeRefusal(REUSED);
  return otherwise ?? (records.agreedBytes < bytesMax ? undefined : encodeNotDone(FULL));
}

/** Keeps the outcome of a call for its repetitions. */
export function remember(records: KeyRecords, keyed: Keyed, time: number, outcome: Outcome): void {
  const { hashes, rememberMs } = keyed;
  const expiresAt = time + Math.ceil(rememberMs);
  const compared = outcome.kind === "failed" ? undefined : outcome.compared;
  const isKept = (compared ?? outcome.answer).length <= KEPT_BYTES_MAX;
  const hash = new Hash().bytes(hashes).number(expiresAt);
  const { value: digest } = compared && isKept ? hash.bytes(compared) : hash.text(outcome.kind);
  const bytes = isKept ? (compared?.length ?? 0) : 0;
  const answer = isKept ? outcome.answer : tooLarge(outcome);
  records.add({ hashes, expiresAt, answer }, time, { bytes, digest });
}

/**
 * The message of a failure is short, so only a result or the fields of a refusal can be too large.
 */
function tooLarge({ kind }: Outcome): Uint8Array {
  if (kind === "done") return encodeUnusable(new ValueError("result", NOT_KEPT));
  return encodeRefusal(new Refused(`The first call with this key was refused, but ${NOT_KEPT}`));
}
