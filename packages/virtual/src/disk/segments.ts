/** Finds the segments of a log among the files of a simulated disk. */

import type { NodeId } from "@holdfast/raft";
import {
  type PlacedHeader,
  type PlacedRecord,
  readSegmentHeader,
  recordAt,
  segmentSequenceOf,
} from "@holdfast/replica";
import type { Inode } from "./inode.ts";
import { readable } from "./readable.ts";

export interface SegmentFile {
  readonly sequence: number;
  readonly name: string;
  readonly inode: Inode;
}

/** The longest run of consecutive segments up to the newest: a log consists of exactly these. */
export function newestRun(files: ReadonlyMap<string, Inode>): readonly SegmentFile[] {
  const segments = new SegmentNames();
  segments.follow(files, files.keys());
  return segments.newestRun();
}

/** The segments of a directory, updated a few names at a time. */
export class SegmentNames {
  /** By sequence number, ascending. */
  #segments: SegmentFile[] = [];

  /**
   * Updates names that were added, removed or linked to another file. Returns true if one of them
   * is a segment.
   */
  follow(files: ReadonlyMap<string, Inode>, names: Iterable<string>): boolean {
    let isTouched = false;
    for (const name of names) {
      const sequence = segmentSequenceOf(name);
      if (sequence === undefined) continue;
      isTouched = true;
      this.#set(sequence, name, files.get(name));
    }
    return isTouched;
  }

  newestRun(): readonly SegmentFile[] {
    const segments = this.#segments;
    let first = segments.length - 1;
    while (first > 0 && segments[first - 1]?.sequence === (segments[first]?.sequence ?? 0) - 1) {
      first -= 1;
    }
    return segments.slice(Math.max(first, 0));
  }

  /** Searches from the end, as the newest segment changes most often. */
  #set(sequence: number, name: string, inode: Inode | undefined): void {
    const segments = this.#segments;
    let at = segments.length;
    while (at > 0 && (segments[at - 1]?.sequence ?? 0) >= sequence) at -= 1;
    const isKnown = segments[at]?.sequence === sequence;
    if (inode !== undefined) segments.splice(at, isKnown ? 1 : 0, { sequence, name, inode });
    else if (isKnown) segments.splice(at, 1);
  }
}

/**
 * The header of a segment on the device. Returns `undefined` if it is damaged, or belongs to a node
 * other than `nodeId`.
 */
export function headerOf({ name, inode }: SegmentFile, nodeId?: NodeId): PlacedHeader | undefined {
  const placed = readable(() => readSegmentHeader(name, inode.stored(), undefined));
  const isWanted = nodeId === undefined || placed?.header.identity.nodeId === nodeId;
  return isWanted ? placed : undefined;
}

/** The complete records from offset `from` on. `key` is the checksum of the segment's header. */
export function* recordsIn(bytes: Uint8Array, from: number, key: number): Generator<PlacedRecord> {
  for (let placed = recordAt(bytes, from, key); placed; placed = recordAt(bytes, placed.end, key)) {
    yield placed;
  }
}
