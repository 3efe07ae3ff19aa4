/**
 * Storage in one file, which each change replaces atomically. So a crash never leaves half a write.
 * That is slow for a long log, for which you would append to a file or use a database.
 */

import * as fs from "node:fs";
import { dirname } from "node:path";
import { deserialize, serialize } from "node:v8";
import { NOTHING_RESTORED, type Restored, type SnapshotMeta, type Write } from "holdfast/raft";

/** What `createRaft` needs after a restart, and the bytes of the snapshot. */
export interface Stored extends Restored {
  readonly bytes: Uint8Array;
}

export class Storage {
  stored: Stored;
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
    this.stored = fs.existsSync(file)
      ? deserialize(fs.readFileSync(file))
      : { ...NOTHING_RESTORED, bytes: new Uint8Array() };
  }

  /** Returns once the write is synced. `received` has the bytes of `write.snapshot`, if any. */
  write(write: Write, received: Uint8Array): void {
    let { snapshot, bytes, start, entries } = this.stored;
    if (write.snapshot !== undefined) {
      [snapshot, bytes, entries] = [write.snapshot, received, []];
      start = { index: snapshot.index, term: snapshot.term };
    }
    if (write.truncateFrom > 0) entries = entries.filter(({ index }) => index < write.truncateFrom);
    entries = [...entries, ...write.entries];
    if (write.compactTo > 0) {
      entries = entries.filter(({ index }) => index > write.compactTo);
      start = { index: write.compactTo, term: write.compactTerm };
    }
    const hardState = write.hardState ?? this.stored.hardState;
    this.#replace({ ...this.stored, hardState, snapshot, bytes, start, entries });
  }

  /** Returns once this snapshot of the member's own state is synced. */
  saveSnapshot(snapshot: SnapshotMeta, bytes: Uint8Array): void {
    this.#replace({ ...this.stored, snapshot, bytes });
  }

  #replace(stored: Stored): void {
    const draft = `${this.#file}.new`;
    fs.writeFileSync(draft, serialize(stored), { flush: true });
    fs.renameSync(draft, this.#file);
    // The new name is durable only when its directory is synced, which Windows can't do.
    if (process.platform !== "win32") {
      const directory = fs.openSync(dirname(this.#file), "r");
      fs.fsyncSync(directory);
      fs.closeSync(directory);
    }
    this.stored = stored;
  }
}
