/**
 * A delete that finds no key causes no event, so a copy that is behind has nothing to wait for. But
 * the copy may have yet to get that key and its earlier deletion. The map must not show the states
 * in between, or the key would be back after the program has deleted it.
 */

export class AbsentKeys {
  /** By key: a revision at which the store lacked it, and which the copy hasn't reached. */
  readonly #revisions = new Map<string, number>();
  /** The keys of `#revisions` that the copy has at the moment. */
  readonly #present = new Set<string>();

  /** Whether the copy has an absent key. If so, it isn't shown until the deletion arrives. */
  get isAnyPresent(): boolean {
    return this.#present.size > 0;
  }

  /** Notes that the store lacked the key at `revision`. The copy must not have it at this call. */
  add(key: string, revision: number): void {
    const highest = Math.max(revision, this.#revisions.get(key) ?? 0);
    this.#revisions.delete(key);
    this.#revisions.set(key, highest);
  }

  /** The copy has taken these changes, and is at `revision` now. */
  update(
    changes: readonly { readonly key: string; readonly value: unknown }[],
    revision: number,
  ): void {
    if (this.#revisions.size === 0) return;
    for (const { key, value } of changes) {
      if (value !== undefined && this.#revisions.has(key)) this.#present.add(key);
      else this.#present.delete(key);
    }
    for (const key of this.#present) {
      if ((this.#revisions.get(key) ?? 0) <= revision) this.#present.delete(key);
    }
    for (const [key, absentAt] of this.#revisions) {
      if (absentAt > revision) break;
      this.#revisions.delete(key);
    }
  }
}
