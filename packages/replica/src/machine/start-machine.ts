/** Brings the state machine and the sessions up to date at the start. */

import type { Index, Raft, SnapshotMeta } from "@holdfast/raft";
import { sometimes } from "@holdfast/raft";
import type { Machine, Position } from "../basics/machine.ts";
import { MachineAheadError, machineFailure } from "../errors.ts";
import type { Sessions } from "../sessions/sessions.ts";
import type { IdleSpan } from "../store/applied-file.ts";
import { restoreMachine } from "./restore-machine.ts";

/**
 * Restores the newest snapshot, which `open` reads. A machine that has kept a newer state itself
 * keeps that; then only the sessions are read. Resolves with the index up to which the machine
 * needs no more commands. Rejects with `MachineAheadError`, and like {@link restoreMachine}.
 *
 * Whatever a machine has kept in a crash, the log has too (machine-2, machine-3). A state from
 * before the snapshot can't be continued from the log: whether a command in a session was a
 * repetition is known only as of the snapshot. But it is kept if `idle` shows that no command has
 * come between the two (machine-8).
 */
export async function startMachine<R>(
  machine: Machine<R>,
  sessions: Sessions<R>,
  { log, snapshot }: Raft,
  open: (index: Index) => AsyncIterable<Uint8Array>,
  idle: IdleSpan | undefined,
): Promise<Index> {
  const covered = snapshot?.index ?? 0;
  const kept = await positionOf(machine);
  // Also true for a position that isn't a number.
  const isCurrent = kept !== undefined && !(kept.index < covered);
  if (isCurrent && !log.matches(kept.index, kept.term)) {
    throw new MachineAheadError(kept, log.lastIndex);
  }
  if (snapshot === undefined) return kept?.index ?? 0;
  const state = await sessions.restore(open(covered), covered);
  const span = idle && log.matches(idle.upTo.index, idle.upTo.term) ? idle : undefined;
  if (kept !== undefined && (isCurrent || lacksNothing(machine, kept, snapshot, sessions, span))) {
    for await (const _chunk of state) break;
    return kept.index;
  }
  if (kept !== undefined) sometimes("start: the snapshot is newer than what the machine has kept");
  await restoreMachine(machine, state, snapshot);
  return covered;
}

/** Whether a state from before the snapshot is the same as that in the snapshot. */
function lacksNothing<R>(
  { deadline = Number.POSITIVE_INFINITY }: Machine<R>,
  kept: Position,
  snapshot: SnapshotMeta,
  { terms }: Sessions<R>,
  idle: IdleSpan | undefined,
): boolean {
  if (idle === undefined || idle.upTo.index < snapshot.index) return false;
  const isOfThisLog = (terms.termAt(kept.index) ?? 0) === kept.term;
  // A machine may have lost the effect of `expire`, which needn't change its position.
  return isOfThisLog && kept.index >= idle.lastCommand && snapshot.time < deadline;
}

async function positionOf<R>(machine: Machine<R>): Promise<Position | undefined> {
  try {
    return await machine.position?.();
  } catch (error) {
    throw machineFailure("reporting its position", 0, error);
  }
}
