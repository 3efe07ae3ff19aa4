/** Recognizes the directories of release fc882c7: format 1, and no identity file. */

import type { Disk } from "../ports.ts";
import { snapshotIndexOf } from "./snapshots/file-names.ts";
import { StoreVersionError } from "./store-errors.ts";
import { sequenceOf } from "./wal/segment-header.ts";

/** The ending of converted files until all of them are durable. */
export const STAGED = ".next";

/** The start of the names that a conversion uses. Other files are left alone. */
export const STORE_FILE: RegExp = /^(wal-|snapshot-|identity\.)/;

/** Turns what a machine of fc882c7 has stored into what its successor reads. Both may throw. */
export interface Translator {
  /** Undefined for a command that changes nothing. */
  command(bytes: Uint8Array): Uint8Array | undefined;
  snapshot(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array>;
}

/** Only a start converts a directory: it takes the node's options, and its state machine. */
export class UnconvertedError extends StoreVersionError {
  constructor(file: string) {
    super(file, 1, 1);
    this.message =
      "This directory has format version 1, of Holdfast 0.1: start its member once with the " +
      "same options, which converts it";
  }
}

/** Rejects with `UnconvertedError` if these files, without an identity, need a conversion. */
export async function refuseUnconverted(disk: Disk, names: readonly string[]): Promise<void> {
  for (const name of names) {
    if (name.endsWith(STAGED) && STORE_FILE.test(name)) throw new UnconvertedError(name);
  }
  for (const name of names.filter(isData)) {
    const file = await disk.open(name);
    const start = await file.read(0, 5).finally(() => file.close());
    const isOld = ["HFWL\x01", "HFSN\x01"].includes(String.fromCharCode(...start));
    if (isOld) throw new UnconvertedError(name);
  }
}

/** Whether this is the name of a segment or a snapshot. */
export function isData(name: string): boolean {
  return sequenceOf(name) !== undefined || snapshotIndexOf(name) !== undefined;
}
