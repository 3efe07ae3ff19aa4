/**
 * The list of the backups that this member has written, in its data directory. Only a file in this
 * list is ever removed, and its order says which are old: names and dates prove neither. Layout:
 * docs/internals/disk-format.md.
 */

import type { Disk } from "@holdfast/replica";
import { readChecked, writeChecked } from "../basics/checked-file.ts";
import type { Content } from "./content.ts";

/** It is listed before its file is created, so a crash leaves no file that isn't listed. */
export interface Listed {
  readonly name: string;
  /** As in the header of the file. */
  readonly clusterId: number;
  readonly index: number;
  readonly payloadCrc: number;
  readonly content: Content;
  /** Those of the members in the file. Only with discovery. */
  readonly addresses?: string | undefined;
  /** When it was last known to be current, in ms since 1970. */
  readonly date: number;
  /** Its data was the state at all entries from `index` up to this one. Default: `index`. */
  readonly currentUpTo?: number;
  /** The file was seen whole under its name. */
  readonly isDone: boolean;
}

const NAME = "backups";
const FORMAT = 1;

export class Catalog {
  /** Oldest first. Valid after `load`. */
  all: readonly Listed[] = [];
  /** The last write. */
  saving: Promise<void> = Promise.resolve();
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** False if the file is damaged. Then the list is empty, and the backups so far stay. */
  async load(): Promise<boolean> {
    const [format, all] = (await readChecked(this.#disk, NAME)) ?? [FORMAT, this.all];
    if (format === FORMAT) this.all = all as Listed[];
    return format === FORMAT;
  }

  save(all: readonly Listed[]): Promise<void> {
    this.saving = this.#save(all);
    return this.saving;
  }

  async #save(all: readonly Listed[]): Promise<void> {
    await writeChecked(this.#disk, NAME, [FORMAT, all]);
    this.all = all;
  }
}
