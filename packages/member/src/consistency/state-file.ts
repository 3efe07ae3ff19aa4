/**
 * The file `state.dat`: a snapshot of the application's state alone (application-20). It is not one
 * of the replica's snapshots, so it replaces none of them and doesn't shorten the log. Layout:
 * docs/reference/disk-format.md.
 */

import { type ApplicationMachine, STATE } from "@holdfast/cluster/internal";
import type { Index } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft/internal";
import { combineMachines, DiskError } from "@holdfast/replica";
import type { MachineStart } from "@holdfast/replica/internal";
import { readChecked, writeChecked } from "../state/checked-file.ts";
import type { Results } from "./answer-record.ts";
import type { Shadows } from "./shadows.ts";

export interface StateFile {
  /** The last entry that has changed the state. */
  readonly index: Index;
  /** The version of the machine that can restore it. */
  readonly version: number;
  readonly results: Results;
  /** As `machineOf` restores them. */
  readonly chunks: readonly Uint8Array[];
}

const NAME = "state";
const FORMAT = 1;
/** The file is written and read in one step, and a start may hold its state beside another one. */
const STATE_BYTES_MAX = 8 << 20;

/** Undefined unless there is a whole file of this directory. The log has all that it needs. */
export async function readStateFile(start: MachineStart): Promise<StateFile | undefined> {
  try {
    const [format, storeId, file] = (await readChecked(start.disk, NAME)) ?? [];
    return format === FORMAT && storeId === start.storeId ? (file as StateFile) : undefined;
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

/** Rejects with `DiskError`, and then leaves no file behind that takes space from the log. */
export async function writeStateFile(start: MachineStart, file: StateFile): Promise<void> {
  try {
    await writeChecked(start.disk, NAME, [FORMAT, start.storeId, file]);
  } catch (error) {
    await start.disk.remove(`${NAME}.tmp`).catch(() => {});
    throw error;
  }
}

/**
 * Encodes the state in turns with other work. Undefined if it is too large for the file, or as soon
 * as `isOutdated` says so. Rejects if the state can't be stored.
 */
export async function encodeState(
  application: ApplicationMachine,
  shadows: Shadows,
  isOutdated: () => boolean = () => false,
): Promise<readonly Uint8Array[] | undefined> {
  const { version, value } = application.current;
  // The machine's own method would read all of a large state before it yields the first chunk.
  const snapshot = (resume: () => void) => version.snapshot(value, resume, STATE);
  const app = { version: application.savedVersion, snapshot, apply() {}, restore() {} };
  const both = combineMachines({ app, ledger: application.ledger(() => EMPTY) });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of shadows.inTurns(both.snapshot(() => {}))) {
    bytes += chunk.length;
    if (bytes > STATE_BYTES_MAX || isOutdated()) return undefined;
    chunks.push(chunk);
  }
  return chunks;
}
