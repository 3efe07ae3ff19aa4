/** Restores the state machine from a snapshot, at the start and while the replica runs. */

import type { Machine, Moment } from "../basics/machine.ts";
import { machineFailure } from "../errors.ts";
import type { MachineHooks } from "./machine-hooks.ts";

export function takesViews(machine: MachineHooks): boolean {
  return machine.restoresFromViews === true;
}

/**
 * Passes a snapshot to the state machine. Rejects with the error of `chunks` if the snapshot can't
 * be read, or with `MachineError` if the state machine throws.
 *
 * The checksum is compared only after the last chunk, and a machine may stop reading before that.
 * So the rest is always read, which also closes the file.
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
  // Without `return`, a machine that leaves its loop can't end the stream.
  const open = { [Symbol.asyncIterator]: () => ({ next: () => source.next() }) };
  let failure: Error | undefined;
  try {
    await machine.restore(open, { index, term, time });
  } catch (error) {
    failure = machineFailure("restoring a snapshot", index, error);
  }
  for await (const _chunk of source);
  if (readFailure !== undefined) throw readFailure.error;
  if (failure !== undefined) throw failure;
}
