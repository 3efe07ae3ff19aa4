/** Shows how far a member has got with the store's part of a snapshot. */

import type { StoreMachine } from "@holdfast/kv";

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
