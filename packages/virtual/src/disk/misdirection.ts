/**
 * Misdirected writes: bytes that are valid in one place overwrite
 * another (fault:write-misdirected).
 */

import { assert } from "@holdfast/raft";
import { packIdOf, segmentSequenceOf, snapshotIndexOf } from "@holdfast/replica";
import type { Random } from "../random.ts";
import { type Inode, SECTOR_BYTES } from "./inode.ts";
import { headerOf, recordsIn } from "./segments.ts";

export type NamedFile = readonly [name: string, inode: Inode];

/** The place that is overwritten: a byte of a file, and the end of the part that may change. */
export interface WriteTarget {
  readonly name: string;
  readonly inode: Inode;
  readonly position: number;
  readonly limit: number;
}

/** A misdirected write to carry out. */
export interface Misdirected {
  readonly position: number;
  readonly bytes: Uint8Array;
  /** The place where the bytes belong, for people. */
  readonly origin: string;
}

/** A range of bytes that is valid as a whole: a header, a record, a snapshot. */
interface Unit {
  readonly name: string;
  readonly inode: Inode;
  readonly start: number;
  readonly end: number;
}

/** Which bytes to copy, and to which position. */
interface Source {
  readonly from: Unit;
  readonly position: number;
}

/** Maximum distance and length of a misdirected write, in sectors. */
const SECTORS_MAX = 4;
/** Attempts to find bytes that differ from the present ones. */
const TRIES = 12;

type ChooseSource = (
  target: WriteTarget,
  files: readonly NamedFile[],
  random: Random,
) => Source | undefined;

/**
 * The first kind is listed twice: it is the one that a store is most likely to accept, so only a
 * check of the position can detect it.
 */
const SOURCES: readonly ChooseSource[] = [unitOverUnit, unitOverUnit, samePlace, nearby, anywhere];

/** Chooses a misdirected write over `target`. Returns `undefined` if nothing would change. */
export function misdirected(
  target: WriteTarget,
  files: readonly NamedFile[],
  random: Random,
): Misdirected | undefined {
  for (let nth = 0; nth < TRIES; nth++) {
    const source = SOURCES[random.below(SOURCES.length)]?.(target, files, random);
    if (source === undefined) continue;
    const { from, position } = source;
    const end = Math.min(from.end, from.start + target.limit - position);
    const bytes = from.inode.stored().slice(from.start, end);
    const before = target.inode.stored().subarray(position, position + bytes.length);
    if (bytes.every((byte, at) => byte === before[at])) continue;
    return { position, bytes, origin: `${from.name} at ${from.start}` };
  }
  return undefined;
}

/**
 * Replaces a record by a record, a header by a header, or a snapshot by a snapshot, preferably of
 * the same length.
 */
function unitOverUnit(
  target: WriteTarget,
  files: readonly NamedFile[],
  random: Random,
): Source | undefined {
  const { name, inode, position } = target;
  const over = unitsOf([name, inode]).findLast(({ start }) => start <= position);
  const isSegment = segmentSequenceOf(name) !== undefined;
  const sameKind = files.filter(
    ([other]) => (segmentSequenceOf(other) !== undefined) === isSegment,
  );
  const units = sameKind.flatMap(unitsOf);
  if (over === undefined || units.length === 0) return undefined;
  const fitting = units.filter(({ start, end }) => end - start === over.end - over.start);
  const from = random.chance(3, 4) ? fitting : units;
  return { from: pickOf(from, random), position: over.start };
}

/** The same sectors of another file: an older segment, a spare one, another snapshot. */
function samePlace(
  target: WriteTarget,
  files: readonly NamedFile[],
  random: Random,
): Source | undefined {
  const position = sectorStart(target.position);
  const others = files.filter(
    ([, inode]) => inode !== target.inode && inode.stored().length > position,
  );
  if (others.length === 0) return undefined;
  return { from: sectors(pickOf(others, random), position, random), position };
}

/** A nearby sector of the same file. */
function nearby(
  { name, inode, position: byte }: WriteTarget,
  _files: unknown,
  random: Random,
): Source {
  const position = sectorStart(byte);
  const away = (1 + random.below(SECTORS_MAX)) * SECTOR_BYTES;
  const start = random.chance(1, 2) ? position - away : position + away;
  return { from: sectors([name, inode], Math.max(0, start), random), position };
}

/** Any sectors of any file of this node. */
function anywhere(target: WriteTarget, files: readonly NamedFile[], random: Random): Source {
  const file = pickOf(files, random);
  const start = sectorStart(random.below(Math.max(1, file[1].stored().length)));
  return { from: sectors(file, start, random), position: sectorStart(target.position) };
}

function sectors([name, inode]: NamedFile, start: number, random: Random): Unit {
  const length = (1 + random.below(SECTORS_MAX)) * SECTOR_BYTES;
  return { name, inode, start, end: start + length };
}

function sectorStart(position: number): number {
  return position - (position % SECTOR_BYTES);
}

function unitsOf([name, inode]: NamedFile): readonly Unit[] {
  const stored = inode.stored();
  const sequence = segmentSequenceOf(name);
  if (sequence === undefined) {
    if ((snapshotIndexOf(name) ?? packIdOf(name)) === undefined) return [];
    return [{ name, inode, start: 0, end: stored.length }];
  }
  const header = headerOf({ sequence, name, inode }, undefined);
  if (header === undefined) return [];
  const ends = [header, ...recordsIn(stored, header.end, header.crc)].map(({ end }) => end);
  return ends.map((end, at) => ({ name, inode, start: ends[at - 1] ?? 0, end }));
}

function pickOf<T>(items: readonly T[], random: Random): T {
  const item = items[random.below(items.length)];
  assert(item !== undefined, "misdirection: nothing to pick from");
  return item;
}
