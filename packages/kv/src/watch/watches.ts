/** All watches of a store, and the compacted history that is kept for them and for long ranges. */

import { isSingleKey } from "../key-range.ts";
import { keyText } from "../key-text.ts";
import type { WatchRequest } from "../request.ts";
import { visitDifferingKeys } from "../storage/differing-keys.ts";
import { intervalOf } from "../store/read-range.ts";
import { RecentEvents } from "./recent-events.ts";
import { SharedValues } from "./shared-values.ts";
import { Watch, type WatchedStore, type WatchOwner } from "./watch.ts";
import { textRange, WatchIndex } from "./watch-index.ts";

/** If a revision has more changes, all watches look for themselves, each when it is read. */
const CHANGES_MAX = 1000;
/** A weak reference delays the collection of a value, which doesn't pay for this few watches. */
const UNSHARED_MAX = 8;
/** If two stores differ in more keys, all watches that were opened during their comparison end. */
const DIFFERING_MAX = 1000;

export interface WatchOptions {
  /**
   * A compaction doesn't end an open watch, and frees nothing that it has yet to read, until this
   * many bytes were overwritten or deleted since its next change. It may differ between nodes.
   * Default: 0.
   */
  readonly lagBytesMax?: (() => number) | undefined;
  /** Called when a watch has read or closed, so that `clean` may have work. Only schedule that. */
  readonly onRelease?: (() => void) | undefined;
}

/** A watch, or a range that is being sent. */
type Reader = Pick<Watch, "neededFrom">;

export class Watches {
  readonly #store: WatchedStore;
  readonly #all = new Set<Watch>();
  readonly #ranges = new Set<Reader>();
  readonly #index = new WatchIndex<Watch>();
  readonly #recent = new RecentEvents();
  #values = new SharedValues();
  readonly #owner: WatchOwner = {
    recent: this.#recent,
    values: () => (this.size > UNSHARED_MAX ? this.#values : undefined),
    moved: (watch) => this.#moved(watch),
    closed: (watch, request) => this.#closed(watch, request),
  };
  readonly #options: WatchOptions;
  /** The reader that holds back `keptFrom`. Undefined if it has to be looked for. */
  #slowest: Reader | undefined;

  constructor(store: WatchedStore, options: WatchOptions) {
    this.#store = store;
    this.#options = options;
  }

  get size(): number {
    return this.#all.size;
  }

  open(request: WatchRequest, onChange: () => void): Watch {
    const key = keyText(request.key);
    const watch = new Watch(this.#store, request, onChange, this.#owner);
    this.#all.add(watch);
    if (isSingleKey(request)) {
      this.#index.addKey(key, watch);
    } else {
      const { end } = intervalOf(request);
      this.#index.addRange(textRange(key, end && keyText(end)), watch);
    }
    return watch;
  }

  /** Keeps a revision readable like one that a watch needs, until the result is called. */
  keep(revision: number): () => void {
    const range = { neededFrom: revision };
    this.#ranges.add(range);
    return () => {
      this.#ranges.delete(range);
      this.#moved(range);
    };
  }

  /**
   * Finds the watches that can't go on if `other` replaces the store, because their keys differ in
   * it. Both stores must have applied the same commands.
   */
  async contradictedBy(
    other: WatchedStore,
    pause: () => Promise<void>,
  ): Promise<ReadonlySet<Watch>> {
    // Revisions that the watches have passed would be given out again.
    if (other.revision < this.#store.revision) return this.#all;
    const found = new Set<Watch>();
    const findAt = (key: string): void => this.#index.visit(key, (watch) => found.add(watch));
    const older = new Set(this.#all);
    const differing: string[] = [];
    const steps = visitDifferingKeys(this.#store.keys, other.keys, (bytes) => {
      const key = keyText(bytes);
      if (differing.length <= DIFFERING_MAX) differing.push(key);
      findAt(key);
    });
    while (this.size > 0 && steps.next().done !== true) await pause();
    // A watch that was opened during a pause has missed the keys that were compared before.
    if (differing.length <= DIFFERING_MAX) differing.forEach(findAt);
    else for (const watch of this.#all) if (!older.has(watch)) found.add(watch);
    return found;
  }

  /**
   * A snapshot has replaced the store, and can have changes from revision `from` on. The watches in
   * `contradicted` end.
   */
  replaced(from: number, contradicted?: ReadonlySet<Watch>): void {
    this.#slowest = undefined;
    this.#recent.clear();
    this.#values = new SharedValues();
    for (const watch of this.#all) watch.replaced(from, contradicted?.has(watch) === true);
  }

  /** A revision is complete, and has this number of changes. */
  changed(changes: number): void {
    if (this.#all.size === 0) return;
    const { keys, revision } = this.#store;
    if (changes > CHANGES_MAX) {
      for (const watch of this.#all) watch.changed(revision);
      return;
    }
    keys.visitChanges({ from: revision, to: revision, skip: 0 }, (version) => {
      const key = keyText(keys.versions.key(version));
      this.#index.visit(key, (watch) => watch.changed(revision));
      return true;
    });
  }

  /** Releases the compacted history that no reader needs, or only those that lag too far. */
  release(): void {
    const { keys } = this.#store;
    if (keys.keptFrom === keys.compactedTo) return;
    const affordable = keys.obsolete.revisionLeaving(this.#options.lagBytesMax?.() ?? 0);
    const oldest = Math.max(keys.keptFrom, (affordable ?? Number.POSITIVE_INFINITY) - 1);
    // This runs for each command, and there may be thousands of watches.
    if (this.#slowest !== undefined && this.#slowest.neededFrom >= oldest) return;
    this.#slowest = undefined;
    let needed = keys.compactedTo;
    for (const reader of [...this.#all, ...this.#ranges]) {
      const { neededFrom } = reader;
      if (neededFrom < oldest || neededFrom >= needed) continue;
      needed = neededFrom;
      this.#slowest = reader;
    }
    keys.release(needed);
  }

  #moved(reader: Reader): void {
    if (reader !== this.#slowest) return;
    this.#slowest = undefined;
    this.#options.onRelease?.();
  }

  #closed(watch: Watch, request: WatchRequest): void {
    this.#all.delete(watch);
    if (this.#all.size === 0) this.#recent.clear();
    if (isSingleKey(request)) this.#index.removeKey(keyText(request.key), watch);
    else this.#index.removeRange(watch);
    this.#moved(watch);
  }
}
