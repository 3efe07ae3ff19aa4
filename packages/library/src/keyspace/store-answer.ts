/** Reads the answers of the store to the commands of recipes. */

import {
  type Command,
  type CommandResponse,
  type OversizedResponse,
  type StoreErrorCode,
  storeErrorText,
} from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import { NotDone, Refused, Unknown } from "../errors.ts";

type AnswerOf<K extends Command["kind"]> = Extract<CommandResponse, { readonly kind: K }>;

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

export function isRefusal(response: CommandResponse, error: StoreErrorCode): boolean {
  return response.kind === "refused" && response.error === error;
}
