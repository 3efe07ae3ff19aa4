/** How large the history is, so that the leader can decide when to compact, and up to where. */

/** Bytes between two revisions that can be found again. */
const STEP_BYTES = 1 << 20;

interface Mark {
  readonly revision: number;
  /** Bytes that had been written before this revision began. */
  readonly before: number;
}

export class HistorySize {
  /** In the order of their revisions, from the compaction on. */
  readonly #marks: Mark[] = [];
  /** Bytes written since the start. */
  #written = 0;
  #nextMarkAt = 0;
  /** The last revision that was added to. */
  #revision = 0;

  /** Bytes of the versions that were written since the last compaction, or a little more. */
  get bytes(): number {
    return this.#written - (this.#marks[0]?.before ?? this.#written);
  }

  /** Bytes since this revision began, or a little more. */
  bytesFrom(revision: number): number {
    const mark = this.#marks.findLast((one) => one.revision <= revision);
    return mark === undefined ? this.bytes : this.#written - mark.before;
  }

  add(revision: number, bytes: number): void {
    if (revision !== this.#revision && this.#written >= this.#nextMarkAt) {
      this.#marks.push({ revision, before: this.#written });
      this.#nextMarkAt = this.#written + STEP_BYTES;
    }
    this.#revision = revision;
    this.#written += bytes;
  }

  /** Versions up to this revision are compacted. */
  compact(revision: number): void {
    const first = this.#marks.findLastIndex((mark) => mark.revision <= revision);
    if (first > 0) this.#marks.splice(0, first);
  }

  /** The revision to compact to, so that at most `bytes` of later versions are left. */
  revisionLeaving(bytes: number): number | undefined {
    return this.#marks.find(({ before }) => this.#written - before <= bytes)?.revision;
  }
}
