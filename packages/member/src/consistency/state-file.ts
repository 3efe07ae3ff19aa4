/**
 * The file `state.dat`: a snapshot of the application's state alone (application-20). It is not one
 * of the replica's snapshots, so it replaces none of them and doesn't shorten the log. Layout:
 * docs/internals/disk-format.md.
 */

import { type ApplicationMachine, Hash, STATE } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import type { MachineStart } from "@holdfast/replica";
import { combineMachines, DiskError } from "@holdfast/replica";
import { readChecked, writeChecked } from "../basics/checked-file.ts";
import type { Results } from "./answer-record.ts";
import type { Shadows } from "./shadows.ts";
import { type Cursor, SLICES_WITH_REPEATS, type Slice, SliceReader } from "./state-digest.ts";

export interface StateFile {
  /** The last entry that has changed the state. */
  readonly index: Index;
  /** The version of the machine that can restore it. */
  readonly version: number;
  readonly results: Results;
  /** The chunks that `machineOf` restores, or only the hash of a state that is too large. */
  readonly state: readonly Uint8Array[] | number;
}

const NAME = "state";
const FORMAT = 1;
/** The file is written and read in one step, and a start may hold its state beside another one. */
const STATE_BYTES_MAX = 8 << 20;

/** Undefined unless there is a whole file that belongs to this log, which has all that it needs. */
export async function readStateFile(start: MachineStart): Promise<StateFile | undefined> {
  try {
    const [format, storeId, file] = (await readChecked(start.disk, NAME)) ?? [];
    if (format !== FORMAT || storeId !== start.storeId) return undefined;
    if (start.canReach((file as StateFile).index)) return file as StateFile;
    // An older copy has replaced the log. It will reach that index again, with other entries.
    await start.disk.remove(`${NAME}.dat`);
    await start.disk.syncDirectory();
    return undefined;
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

/**
 * Hashes the whole state and the ledger in turns with other work. Undefined as soon as `isOutdated`
 * says so, and if an equal state might have another hash.
 */
export async function hashState(
  application: ApplicationMachine,
  shadows: Shadows,
  isOutdated?: () => boolean,
): Promise<number | undefined> {
  if (!application.current.version.isPlain) return undefined;
  return await hashValues(application, shadows, isOutdated);
}

/**
 * Like `hashState`, for any machine. Unlike the bytes of a state, this hash doesn't depend on which
 * of its objects are identical. With its own `snapshot`, a machine may keep its data in classes,
 * which the hash doesn't cover, so it is undefined then.
 */
export async function hashValues(
  { current, timers, records }: ApplicationMachine,
  shadows: Shadows,
  isOutdated: () => boolean = () => false,
): Promise<number | undefined> {
  const reader = new SliceReader();
  const hash = new Hash().word(timers.digest ^ records.digest);
  let from: Cursor | undefined = [];
  function* steps(): Generator<void, void> {
    for (let count = 1; from !== undefined && count < SLICES_WITH_REPEATS; count++) {
      const slice: Slice = yield* reader.read(current.value, from, 0);
      if (slice.flaw !== undefined && !current.version.isPlain) return;
      for (const value of slice.marks.values()) hash.word(value);
      from = slice.next;
      yield;
    }
  }
  for await (const _step of shadows.inTurns(steps())) if (isOutdated()) return undefined;
  return from === undefined ? hash.value : undefined;
}
