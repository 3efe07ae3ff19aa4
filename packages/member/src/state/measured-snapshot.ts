/** Shows how far a member has got with the store's part of a snapshot. */

import type { StoreMachine } from "@holdfast/kv";

/**
 * The snapshot of the store, for the replica only: it copies each chunk before it reads the next,
 * so they can share memory. `onShare` gets how much has been read, from 0 to 1.
 */
export function* measuredSnapshot(
  machine: StoreMachine,
  resume: () => void,
  onShare: (share: number) => void,
): Generator<Uint8Array, void> {
  const bytes = Math.max(1, machine.store.snapshotBytes);
  let read = 0;
  for (const chunk of machine.snapshotViews(resume)) {
    read += chunk.length;
    onShare(Math.min(1, read / bytes));
    yield chunk;
  }
  onShare(1);
}
