/** Restores the state machine from a snapshot, at the start and while the replica runs. */

import { machineFailure } from "../errors.ts";
import type { Machine, Moment } from "./machine.ts";
import type { MachineHooks } from "./machine-hooks.ts";

export function takesViews(machine: MachineHooks): boolean {
  return machine.restoresFromViews === true;
}

/**
 * Passes a snapshot to the state machine. Rejects with the error of `chunks` if the snapshot can't
 * be read, or with `MachineError` if the state machine throws.
 */
export async function restoreMachine<R>(
  machine: Machine<R>,
  chunks: AsyncIterable<Uint8Array>,
  { index, term, time }: Moment,
): Promise<void> {
  let readFailure: { readonly error: unknown } | undefined;
  async function* watched(): AsyncGenerator<Uint8Array> {
    try {
      yield* chunks;
    } catch (error) {
      readFailure = { error };
      throw error;
    }
  }
  const source = watched();
  try {
    await machine.restore(source, { index, term, time });
  } catch (error) {
    if (readFailure !== undefined) throw readFailure.error;
    throw machineFailure("restoring a snapshot", index, error);
  } finally {
    // A machine may stop reading at its last byte. The file would then stay open, and keep its disk
    // space after it has been removed.
    await source.return(undefined);
  }
}
