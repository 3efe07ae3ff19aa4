/** Silent damage to stored files, which no crash could cause. */

import { IDENTITY_NAME, packIdOf, segmentSequenceOf, snapshotIndexOf } from "@holdfast/replica";
import type { Random } from "../random.ts";
import type { DirectoryState } from "./directory.ts";
import { type Inode, SECTOR_BYTES } from "./inode.ts";
import { misdirected, type NamedFile } from "./misdirection.ts";
import { headerOf, newestRun, recordsIn, type SegmentFile } from "./segments.ts";

/** Files of the write-ahead log, snapshots, or the identity file. */
export type DiskArea = "wal" | "snapshot" | "identity";
/** First 64 bytes, last 64 bytes, or anything between. */
export type DiskPlace = "head" | "middle" | "tail";
/**
 * How a file is damaged. `misdirected-write`: valid bytes from elsewhere on this disk overwrite a
 * part of it (fault:write-misdirected).
 */
export type Damage = "flip-bit" | "zero-sector" | "noise-sector" | "truncate" | "misdirected-write";

export interface DamageOptions {
  /**
   * Also damage bytes where no store can distinguish damage from a torn write. Acknowledged data
   * can then be lost without an error. Default false.
   */
  readonly mayPassForTorn?: boolean | undefined;
}

/** The damage that was done. */
export interface DamageDone {
  readonly name: string;
  readonly position: number;
  /** Number of bytes that were changed or cut off. */
  readonly length: number;
  /** Description for people, in one line. */
  readonly line: string;
  /** The store may mistake it for a torn write. */
  readonly passesForTorn: boolean;
}

export interface DamageRequest {
  readonly area: DiskArea;
  readonly place: DiskPlace;
  readonly damage: Damage;
}

/** A file, and the part of it that holds data. */
interface Target {
  readonly name: string;
  readonly inode: Inode;
  readonly usedBytes: number;
  /** The rest of the log proves that data existed up to here: anything else is damage. */
  readonly provenBytes: number;
  /** A shorter file is certainly damaged. */
  readonly lengthMin: number;
}

/** Damage that needs no bytes from elsewhere. */
type LocalDamage = Exclude<Damage, "misdirected-write">;

/** Length of the head and of the tail. */
const EDGE_BYTES = 64;

export function isInArea(name: string, area: DiskArea | "all"): boolean {
  switch (area) {
    case "all":
      return true;
    case "wal":
      return segmentSequenceOf(name) !== undefined;
    case "snapshot":
      return (snapshotIndexOf(name) ?? packIdOf(name)) !== undefined;
    case "identity":
      return name === IDENTITY_NAME;
  }
}

/**
 * Damages one file, in both the page cache and the device. Returns `undefined` if there is nothing
 * to damage.
 */
export function damageFiles(
  state: DirectoryState,
  request: DamageRequest,
  random: Random,
  options: DamageOptions,
): DamageDone | undefined {
  const all = syncedFiles(state);
  const files = all.filter(([name]) => isInArea(name, request.area));
  const targets = request.area === "wal" ? segmentsOf(files) : oneOf(files, random);
  const found = pick(targets, request, random, options.mayPassForTorn ?? false);
  if (found === undefined) return undefined;
  const { target, position } = found;
  if (request.damage === "misdirected-write")
    return applyMisdirectedWrite(target, position, all, random);
  return applyDamage(target, position, request.damage, random);
}

/** The files that have the same durable and visible name, sorted. */
function syncedFiles(state: DirectoryState): readonly NamedFile[] {
  const durable = state.durableNames();
  return state.names().flatMap((name): NamedFile[] => {
    const inode = durable.get(name);
    return inode !== undefined && inode === state.find(name) ? [[name, inode]] : [];
  });
}

function segmentsOf(files: readonly NamedFile[]): readonly Target[] {
  const run = newestRun(new Map(files));
  return run.flatMap((segment, at) => {
    const next = run[at + 1];
    const sealedAt = next === undefined ? undefined : headerOf(next, undefined)?.header.previousEnd;
    return (sealedAt === undefined ? newest(segment) : sealed(segment, sealedAt)) ?? [];
  });
}

/** The header of the next segment records where this one ends, so all of it is proven. */
function sealed({ name, inode }: SegmentFile, usedBytes: number): Target {
  return { name, inode, usedBytes, provenBytes: usedBytes, lengthMin: usedBytes };
}

/** Data is only proven up to the last batch. */
function newest(segment: SegmentFile): Target | undefined {
  const { name, inode } = segment;
  const placed = headerOf(segment, undefined);
  if (placed === undefined) return undefined;
  const stored = inode.stored();
  const createdEnd = placed.end + placed.header.createdBytes;
  const last = [...recordsIn(stored, placed.end, placed.crc)].at(-1);
  const usedBytes = last?.end ?? placed.end;
  const provenBytes = Math.max(createdEnd, last?.batchStart ?? 0);
  // The header records the allocated space, but a long batch may exceed it.
  const lengthMin = Math.max(createdEnd, Math.min(usedBytes, placed.header.allocatedBytes));
  return { name, inode, usedBytes, provenBytes, lengthMin };
}

/** One of the files; without packs, in most cases the newest. */
function oneOf(files: readonly NamedFile[], random: Random): readonly Target[] {
  const any = files[random.below(Math.max(1, files.length))];
  const hasPacks = files.some(([name]) => packIdOf(name) !== undefined);
  const chosen = random.chance(hasPacks ? 1 : 3, 4) ? files.at(-1) : any;
  if (chosen === undefined) return [];
  const [name, inode] = chosen;
  const usedBytes = inode.stored().length;
  return [{ name, inode, usedBytes, provenBytes: usedBytes, lengthMin: usedBytes }];
}

/** Chooses a byte from the combined length of all targets. */
function pick(
  targets: readonly Target[],
  { place, damage }: DamageRequest,
  random: Random,
  mayPassForTorn: boolean,
): { readonly target: Target; readonly position: number } | undefined {
  const provenOf = ({ lengthMin, provenBytes }: Target): number =>
    damage === "truncate" ? lengthMin : provenBytes;
  const lengths = targets.map((one) => (mayPassForTorn ? one.usedBytes : provenOf(one)));
  const total = lengths.reduce((sum, length) => sum + length, 0);
  let rest = placeIn(total, place, random);
  for (const [at, target] of targets.entries()) {
    const length = lengths[at] ?? 0;
    if (rest < length) return { target, position: rest };
    rest -= length;
  }
  return undefined;
}

function placeIn(total: number, place: DiskPlace, random: Random): number {
  const edge = Math.min(EDGE_BYTES, total);
  if (place === "head") return random.below(edge);
  if (place === "tail") return total - 1 - random.below(edge);
  const inner = total - 2 * edge;
  return inner > 0 ? edge + random.below(inner) : random.below(total);
}

function applyDamage(
  target: Target,
  position: number,
  damage: LocalDamage,
  random: Random,
): DamageDone {
  const { name, inode, provenBytes, usedBytes } = target;
  if (damage === "truncate") {
    const length = usedBytes - position;
    inode.cut(position);
    const passesForTorn = position >= target.lengthMin;
    const line = `${name}: cut at ${position}, ${length} bytes of it counted`;
    return { name, position, length, line, passesForTorn };
  }
  const limit = limitOf(target, position);
  const [from, length] = damage === "flip-bit" ? [position, 1] : sectorOf(position, limit);
  const before = inode.stored().slice(from, from + length);
  const after = damage === "flip-bit" ? flipped(before, random) : replaced(before, damage, random);
  inode.overwrite(from, after);
  const line = `${name}: ${damage} at ${from}, ${length} bytes`;
  return { name, position: from, length, line, passesForTorn: position >= provenBytes };
}

/** Overwrites a part with valid bytes from another place on this disk. */
function applyMisdirectedWrite(
  target: Target,
  near: number,
  files: readonly NamedFile[],
  random: Random,
): DamageDone | undefined {
  const { name, inode } = target;
  const overwritten = { name, inode, position: near, limit: limitOf(target, near) };
  const misplaced = misdirected(overwritten, files, random);
  if (misplaced === undefined) return undefined;
  const { position, bytes, origin } = misplaced;
  inode.overwrite(position, bytes);
  const line = `${name}: ${bytes.length} bytes at ${position} are those of ${origin}`;
  const passesForTorn = position + bytes.length > target.provenBytes;
  return { name, position, length: bytes.length, line, passesForTorn };
}

/** Damage never spans both proven and unproven bytes. */
function limitOf({ provenBytes, usedBytes }: Target, position: number): number {
  return position < provenBytes ? provenBytes : usedBytes;
}

/** The sector around `position`, up to `limit`. */
function sectorOf(position: number, limit: number): readonly [number, number] {
  const from = position - (position % SECTOR_BYTES);
  return [from, Math.min(SECTOR_BYTES, limit - from)];
}

function flipped(bytes: Uint8Array, random: Random): Uint8Array {
  return bytes.map((byte) => byte ^ (1 << random.below(8)));
}

/** Zeros or random bytes, but never the same bytes as before. */
function replaced(bytes: Uint8Array, damage: LocalDamage, random: Random): Uint8Array {
  const after =
    damage === "zero-sector" ? new Uint8Array(bytes.length) : random.bytes(bytes.length);
  return after.every((byte, at) => byte === bytes[at]) ? flipped(bytes, random) : after;
}
