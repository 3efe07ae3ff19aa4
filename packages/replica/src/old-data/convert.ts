/**
 * Converts a directory of release fc882c7. Term, vote and indexes stay, so each node can do it
 * alone. The steps, and why a crash is harmless: docs/internals/disk-format.md, "Format 1".
 */

import type { Entry, RaftConfig } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import { UNRECORDED_FORMAT } from "../basics/formats.ts";
import type { HookedMachine } from "../machine/machine-hooks.ts";
import type { Disk } from "../ports.ts";
import { encodePart, withPart } from "../sessions/snapshot-part.ts";
import { type Founding, foundingMembers } from "../store/founding.ts";
import { IDENTITY_NAME, writeIdentity } from "../store/identity.ts";
import { type NodeState, writeState } from "../store/new-cluster.ts";
import { isData, STAGED, STORE_FILE, type Translator } from "../store/unconverted.ts";
import { type OldState, readOldState } from "./format-1.ts";
import { derivedFounding, derivedStoreId } from "./founding.ts";

/** The ending under which the original files are kept. */
const ORIGINAL = ".v1";
/** Once this file exists, the conversion only has renames left. */
const STAGED_IDENTITY = IDENTITY_NAME + STAGED;

const AS_IT_IS: Translator = { command: (bytes) => bytes, snapshot: (chunks) => chunks };

export interface ConvertOptions {
  readonly disk: Disk;
  readonly config: RaftConfig;
  readonly machine: HookedMachine<unknown>;
}

/**
 * Converts the directory, or continues after a crash. Rejects like `readOldState`, and with what
 * the machine's translator throws; then the old files are as they were.
 */
export async function convert(options: ConvertOptions): Promise<void> {
  const { disk } = options;
  // What a killed process has renamed may be visible but not durable.
  await disk.syncDirectory();
  if (!(await disk.list()).includes(STAGED_IDENTITY)) {
    await undo(disk);
    await stage(options);
  }
  for (const name of await withEnding(disk, STAGED)) {
    if (name !== IDENTITY_NAME) await disk.rename(name + STAGED, name);
  }
  await disk.syncDirectory();
  await disk.rename(STAGED_IDENTITY, IDENTITY_NAME);
  await disk.syncDirectory();
}

async function stage({ disk, config, machine }: ConvertOptions): Promise<void> {
  const { id } = config;
  const old = await readOldState(disk, id);
  const founding = derivedFounding(old.clusterId, old.snapshot?.voters ?? config.members.voters);
  const storeId = derivedStoreId(id);
  const translator = machine.translator ?? AS_IT_IS;
  const staged = stagedView(disk);
  try {
    const state = translated(old, founding, translator);
    await writeState(staged, founding, { nodeId: id, storeId }, state);
  } catch (error) {
    // The disk may be full, and the old release may need the space.
    await undo(disk).catch(() => {});
    throw error;
  }
  for (const name of (await disk.list()).filter(isData)) await disk.rename(name, name + ORIGINAL);
  await disk.syncDirectory();
  // One start counts as done, so the log must be there from now on.
  await writeIdentity(staged, { number: id, storeId, founding, starts: 1, words: [storeId] });
}

/** Takes back an unfinished `stage`. It isn't continued: the old release may have run since. */
async function undo(disk: Disk): Promise<void> {
  const staged = await withEnding(disk, STAGED);
  if (staged.length === 0) return;
  const names = await disk.list();
  for (const name of await withEnding(disk, ORIGINAL)) {
    if (!names.includes(name)) await disk.rename(name + ORIGINAL, name);
  }
  await disk.syncDirectory();
  for (const name of staged) await disk.remove(name + STAGED);
  await disk.syncDirectory();
}

function translated(
  { hardState, snapshot, entries }: OldState,
  founding: Founding,
  translator: Translator,
): NodeState {
  const noSessions = encodePart({ sessions: new Map(), termStarts: [], format: UNRECORDED_FORMAT });
  const members = foundingMembers(founding);
  return {
    hardState,
    snapshot: snapshot && {
      meta: { index: snapshot.index, term: snapshot.term, time: 0, members },
      chunks: withPart(noSessions, translator.snapshot(snapshot.chunks())),
    },
    entries: entries.map((entry): Entry => {
      const { index, term, time } = entry;
      const data = entry.kind === "command" ? translator.command(entry.data) : undefined;
      return { index, term, time, kind: data ? "command" : "noop", data: data ?? EMPTY };
    }),
  };
}

/** The files that have this ending, without it. */
async function withEnding(disk: Disk, ending: string): Promise<readonly string[]> {
  const names = (await disk.list()).filter((name) => name.endsWith(ending));
  return names.map((name) => name.slice(0, -ending.length)).filter((name) => STORE_FILE.test(name));
}

/** The staged files as a directory of their own. */
function stagedView(disk: Disk): Disk {
  return {
    list: () => withEnding(disk, STAGED),
    open: (name) => disk.open(name + STAGED),
    create: (name) => disk.create(name + STAGED),
    rename: (from, to) => disk.rename(from + STAGED, to + STAGED),
    remove: (name) => disk.remove(name + STAGED),
    syncDirectory: () => disk.syncDirectory(),
  };
}
