/** What a member's snapshots have of the store: its keys, and its answers in the sessions. */

import type { CommandResponse, StoreMachine } from "@holdfast/kv";
import type { ResultCodec } from "@holdfast/replica";
import { KEPT_BYTES_MAX } from "../machine/application-machine.ts";
import { decodeValue, encodeUpTo } from "../values/value-codec.ts";

const RESPONSE = { root: "response", refusal: "", remedy: "" };

/**
 * A member builds responses up to this size whatever its quota is. It is far above
 * `KEPT_BYTES_MAX`, so no member keeps a response that is oversized on another one.
 */
export const RESPONSE_BYTES_MIN: number = 16 << 20;

/** The answers of the store to clients, which may have to ask again (sessions-5). */
export function storeAnswers(isKept: () => boolean): ResultCodec<CommandResponse> {
  return {
    encode: (response) =>
      isKept() && response.kind !== "oversized"
        ? encodeUpTo(KEPT_BYTES_MAX, response, RESPONSE)
        : undefined,
    decode: (bytes) => decodeValue(bytes) as CommandResponse,
  };
}

/** The snapshot of the store. `onShare` gets how much of it has been read, from 0 to 1. */
export function* measuredSnapshot(
  machine: StoreMachine,
  resume: () => void,
  onShare: (share: number) => void,
): Generator<Uint8Array, void> {
  const bytes = Math.max(1, machine.store.snapshotBytes);
  let read = 0;
  for (const chunk of machine.snapshot(resume)) {
    read += chunk.length;
    onShare(Math.min(1, read / bytes));
    yield chunk;
  }
  onShare(1);
}
