/** A place in the history. It stays valid while the start of the history is removed. */

import type { KeySpace } from "./key-space.ts";

export class HistoryCursor {
  /** The revision to read next. */
  revision: number;
  /** Changes of this revision that have been read. */
  #done = 0;

  constructor(revision: number) {
    this.revision = revision;
  }

  clone(): HistoryCursor {
    const cursor = new HistoryCursor(this.revision);
    cursor.#done = this.#done;
    return cursor;
  }

  /** Skips what comes before `revision`. */
  skipTo(revision: number): void {
    if (revision <= this.revision) return;
    this.revision = revision;
    this.#done = 0;
  }

  /**
   * Calls `visit` with the versions written up to revision `to`: at most `changesMax`, and none
   * after it has returned false. Returns whether those were all.
   */
  read(
    keys: KeySpace,
    to: number,
    changesMax: number,
    visit: (version: number) => boolean,
  ): boolean {
    let left = changesMax;
    const part = { from: this.revision, to, skip: this.#done };
    const isAtEnd = keys.visitChanges(part, (version) => {
      const revision = keys.versions.modRevision(version);
      if (left === 0) {
        this.skipTo(revision);
        return false;
      }
      this.#done = revision === this.revision ? this.#done + 1 : 1;
      this.revision = revision;
      left = visit(version) ? left - 1 : 0;
      return true;
    });
    if (isAtEnd) this.skipTo(to + 1);
    return isAtEnd;
  }
}
