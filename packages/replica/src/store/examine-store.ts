/**
 * Examines the files of a replica for operators' tools. Nothing is changed: the start that shows
 * whether the files are good runs on a disk that keeps its changes in memory.
 */

import { createRaft, type Index, makeConfig, type Raft, type SnapshotMeta } from "@holdfast/raft";
import type { Disk } from "../ports.ts";
import { AppliedFile, type AppliedNote } from "./applied-file.ts";
import { isDataFile } from "./data-files.ts";
import { foundingMembers } from "./founding.ts";
import { directoryOf, IDENTITY_NAME, readIdentity } from "./identity.ts";
import type { IdentityContent } from "./identity-bytes.ts";
import { canSetAside, isDamage } from "./lost-store.ts";
import { closeStore, openStore } from "./open-store.ts";
import type { PatchPacks } from "./packs/patches.ts";
import { snapshotIndexOf } from "./snapshots/file-names.ts";
import { type ClusterIdentity, readImageHeader } from "./snapshots/image.ts";
import { examineSnapshot, patchNewest, type VerifiedPacks } from "./snapshots/open-snapshots.ts";
import type { DamagedSnapshot, Stored } from "./snapshots/stored.ts";
import { describeDamage } from "./store-errors.ts";
import { NONE_KEPT } from "./wal/kept-entries.ts";
import type { LogPoint } from "./wal/record.ts";
import { StoredEntries } from "./wal/stored-entries.ts";
import { type SurveyedLog, surveyLog } from "./wal/survey-log.ts";

const CHUNK_BYTES = 1 << 20;

export interface ExaminedSnapshots {
  /** The usable snapshots, oldest first. One that needs patches is also among the damaged. */
  readonly stored: readonly Stored[];
  readonly damaged: readonly DamagedSnapshot[];
}

export interface ExaminedStore {
  /** Undefined if it is missing or damaged. */
  readonly identity: IdentityContent | undefined;
  /** The log up to the first damage that a start can't pass; undefined if there is none. */
  readonly log: SurveyedLog | undefined;
  readonly snapshots: ExaminedSnapshots;
  /** What the newest damaged snapshot says of itself, if that can be read. */
  readonly damagedMeta?: SnapshotMeta | undefined;
  /** How far the node had applied its log, if it has noted that. */
  readonly note?: AppliedNote | undefined;
  /** The node after a start, with its entries unloaded; undefined if it can't start. */
  readonly node: Raft | undefined;
  /** It can't, but a start with other members would set the files aside and join again. */
  readonly canRejoin: boolean;
  /** All that is wrong. If a start would be refused, the first one says why. */
  readonly problems: readonly Error[];
}

/** Whether these files are those of a replica. */
export function isStore(names: readonly string[]): boolean {
  return names.some((name) => name === IDENTITY_NAME || isDataFile(name));
}

/**
 * Reads everything in the directory of a replica. Each call of `openDry` returns a new disk that
 * shows the directory and keeps changes in memory.
 */
export async function examineStore(
  openDry: () => Promise<Disk>,
  patchPacks?: PatchPacks,
): Promise<ExaminedStore> {
  const disk = await openDry();
  const identity = await readIdentity(disk).catch(() => undefined);
  const { log, problem } = await surveyLog(disk, identity && directoryOf(identity));
  const start = await startOn(await openDry(), identity, patchPacks).catch((refusal: unknown) => ({
    refusal,
  }));
  const snapshots =
    "refusal" in start
      ? await examineSnapshots(disk, identity?.founding, patchPacks)
      : start.snapshots;
  const applied = identity && (await AppliedFile.open(disk, identity.storeId));
  await applied?.close({ sync: false });
  const isPassed = !("refusal" in start);
  const errors = [
    "refusal" in start ? start.refusal : undefined,
    isPassed && problem instanceof Error ? new Error(describeDamage(problem)) : problem,
    ...snapshots.damaged.map(({ error }) => error),
  ];
  return {
    identity,
    log: ("refusal" in start ? undefined : start.salvaged) ?? log,
    snapshots,
    damagedMeta: await newestMetaOf(disk, snapshots.damaged),
    note: applied?.found,
    node: "refusal" in start ? undefined : start.node,
    canRejoin: "refusal" in start && isDamage(start.refusal) && (await canSetAside(disk)),
    problems: differentErrors(errors),
  };
}

/** The newest state that can be read. */
export interface ReadableState {
  readonly snapshot: Stored | undefined;
  /** The entries after the snapshot, without a gap. */
  readonly entries: StoredEntries;
  /** How many of the last ones aren't known as committed. */
  readonly unconfirmed: number;
  /** The last entry that is part of the state. */
  readonly last: LogPoint;
}

/** What a new cluster could begin with, even if this node can't start any more. */
export function readableState(
  { log, snapshots, note }: Pick<ExaminedStore, "log" | "snapshots" | "note">,
  before: Index = Number.POSITIVE_INFINITY,
): ReadableState {
  const snapshot = snapshots.stored.findLast(({ meta }) => meta.index < before);
  const base: LogPoint = snapshot?.meta ?? { index: 0, term: 0 };
  const entries = (log?.entries.after(base) ?? StoredEntries.none(base)).before(before);
  const unconfirmed = entries.length - confirmedIn(entries, note);
  return { snapshot, entries, unconfirmed, last: entries.last };
}

/** How many of the first entries the note shows to be committed. */
export function confirmedIn(entries: StoredEntries, note: AppliedNote | undefined): number {
  if (note === undefined) return 0;
  return Math.max(entries.sharedWith(note.applied), entries.sharedWith(note.durable));
}

/** Reads every byte of all snapshots. Without `identity`, those of any cluster are accepted. */
export async function examineSnapshots(
  disk: Disk,
  identity: ClusterIdentity | undefined,
  patchPacks?: PatchPacks,
): Promise<ExaminedSnapshots> {
  const stored: Stored[] = [];
  const damaged: DamagedSnapshot[] = [];
  const verified: VerifiedPacks = new Map();
  for (const name of await disk.list()) {
    if (snapshotIndexOf(name) === undefined) continue;
    const found = await examineSnapshot(
      disk,
      name,
      { identity, chunkBytes: CHUNK_BYTES },
      verified,
    );
    if ("error" in found) damaged.push(found);
    else stored.push(found);
  }
  const patched = await patchNewest(disk, { stored, damaged }, { identity, patchPacks }, verified);
  return { stored: patched === undefined ? stored : [...stored, patched], damaged };
}

async function newestMetaOf(
  disk: Disk,
  damaged: readonly DamagedSnapshot[],
): Promise<SnapshotMeta | undefined> {
  for (const { name } of damaged.toReversed()) {
    const header = await disk
      .open(name)
      .then((file) => readImageHeader(file, undefined).finally(() => file.close()))
      .catch(() => undefined);
    if (header?.meta.index === snapshotIndexOf(name)) return header?.meta;
  }
  return undefined;
}

async function startOn(
  disk: Disk,
  identity: IdentityContent | undefined,
  patchPacks: PatchPacks | undefined,
): Promise<{
  readonly node: Raft;
  readonly snapshots: ExaminedSnapshots;
  readonly salvaged: SurveyedLog | undefined;
}> {
  const members = foundingMembers(identity?.founding);
  const config = makeConfig({ id: identity?.number ?? 1, members });
  const { store, restored, damage } = await openStore(disk, {
    config,
    addresses: {},
    kept: NONE_KEPT,
    segmentBytes: CHUNK_BYTES,
    preallocate: false,
    snapshotChunkBytes: CHUNK_BYTES,
    snapshotsKept: Number.MAX_SAFE_INTEGER,
    random: () => 1,
    patchPacks,
  });
  await closeStore(store);
  if (damage !== undefined) throw damage;
  const { stored } = store.snapshots;
  const damaged = [
    ...store.snapshots.damaged,
    ...stored.flatMap(({ name, patched }) => (patched ? [{ name, error: patched.error }] : [])),
  ];
  const node = createRaft({ ...config, id: store.identity.nodeId }, restored, 0);
  const salvaged = store.covered && (await surveyLog(disk, store.identity.directory)).log;
  return { node, snapshots: { stored, damaged }, salvaged };
}

/** A start and the search for further damage find the same errors. */
function differentErrors(errors: readonly unknown[]): readonly Error[] {
  const byMessage = new Map<string, Error>();
  for (const error of errors) {
    if (error instanceof Error && !byMessage.has(error.message)) {
      byMessage.set(error.message, error);
    }
  }
  return [...byMessage.values()];
}
