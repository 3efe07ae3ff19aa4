/**
 * Makes the state of a new cluster from directories whose newest log lacks a usable snapshot
 * (recovery-9, recovery-10).
 *
 * Any snapshot that this log continues will do, also that of another member, and so will a log that
 * still has its first entry. Otherwise each damaged snapshot is completed from the others and from
 * the logs, and the one that lacks the least is taken.
 */

import type { Command } from "@holdfast/kv";
import { DamagedStore, IncompleteStore, type StoreLoss, writeContent } from "@holdfast/kv";
import type { Index } from "@holdfast/raft";
import type { Disk } from "@holdfast/replica";
import {
  type ClusterState,
  confirmedIn,
  type ExaminedStore,
  examineSnapshot,
  type LogPoint,
  restoreSnapshotBit,
  type Stored,
  StoredEntries,
  snapshotIndexOf,
  streamImage,
} from "@holdfast/replica";
import { salvageTools } from "../state/patch-packs.ts";
import { replayStore, requestIn } from "./replay-store.ts";
import { payloadWith, readSaved, type SavedMember } from "./saved-member.ts";

const ANY_CLUSTER = { identity: undefined, chunkBytes: 1 << 20 };

/** What is left of one member. */
export interface SalvageSource {
  readonly examined: Pick<ExaminedStore, "log" | "snapshots" | "note">;
  /** The last entry that it has had. */
  readonly end: LogPoint;
  /** Returns a new disk that shows its files, and keeps changes in memory. */
  readonly open: () => Promise<Disk>;
}

export interface SalvageOptions {
  /** Leaves out this entry and all later ones. */
  readonly before?: Index | undefined;
  /** Trusts a checksum that tells which single bit of a value or a snapshot's file has flipped. */
  readonly repairsBits: boolean;
}

export interface Salvaged<S> {
  /** The snapshot that it begins with; undefined if the logs have all entries. */
  readonly base: Place<S> | undefined;
  readonly state: ClusterState;
  readonly last: LogPoint;
  /** Undefined if the state is exactly that of the old cluster. */
  readonly loss: Loss | undefined;
  /** Whether it relies on a repaired bit; without `repairsBits`, whether that would save more. */
  readonly hasFlippedBits: boolean;
}

export interface Loss extends StoreLoss {
  /** The entries that may have had another effect in the old cluster. */
  readonly doubtful: readonly Index[];
}

interface Place<S> {
  readonly source: S;
  readonly name: string;
}

/** The first source has the newest log. Undefined if it continues no snapshot that can be read. */
export async function salvage<S extends SalvageSource>(
  sources: readonly [S, ...S[]],
  options: SalvageOptions,
): Promise<Salvaged<S> | undefined> {
  return await new Salvage(sources, options).run();
}

class Salvage<S extends SalvageSource> {
  readonly #sources: readonly [S, ...S[]];
  readonly #options: SalvageOptions;
  /** All snapshots, the newest first. */
  readonly #places: readonly Place<S>[];

  constructor(sources: readonly [S, ...S[]], options: SalvageOptions) {
    this.#sources = sources;
    this.#options = options;
    const places = sources.flatMap((source) => {
      const { stored, damaged } = source.examined.snapshots;
      const names = new Set([...stored, ...damaged].map(({ name }) => name));
      return [...names].map((name) => ({ source, name }));
    });
    this.#places = places.sort((a, b) => indexOf(b) - indexOf(a));
  }

  async run(): Promise<Salvaged<S> | undefined> {
    for (const place of this.#places) {
      const stored = place.source.examined.snapshots.stored.find(({ name }) => name === place.name);
      const whole = stored && this.#whole(place, stored, await place.source.open());
      if (whole !== undefined) return whole;
    }
    const all = this.#entriesAfter({ index: 0, term: 0 });
    if (all !== undefined && all.length > 0) return this.#salvaged(undefined, undefined, all);
    return await this.#leastDamaged();
  }

  /** Only one store is in memory at a time, so the best one is read again. */
  async #leastDamaged(): Promise<Salvaged<S> | undefined> {
    let best: { readonly place: Place<S>; readonly rows: number } | undefined;
    for (const place of this.#places) {
      const found = await this.#complete(place);
      // An older snapshot can't have a value that this one wasn't offered, but it may have rows.
      if (found !== undefined && (found.loss?.rows ?? 0) === 0) return found;
      const rows = found?.loss?.rows ?? Number.POSITIVE_INFINITY;
      if (rows < (best?.rows ?? Number.POSITIVE_INFINITY)) best = { place, rows };
    }
    for (const place of this.#options.repairsBits ? this.#places : []) {
      const repaired = await this.#repaired(place);
      if (repaired !== undefined) return repaired;
    }
    return best && (await this.#complete(best.place));
  }

  #whole(base: Place<S>, stored: Stored, disk: Disk): Salvaged<S> | undefined {
    const { meta, name, patched } = stored;
    const entries = this.#entriesAfter(meta);
    if (entries === undefined) return undefined;
    const chunks = streamImage(disk, name, { ...ANY_CLUSTER, patched });
    return this.#salvaged(base, { meta, chunks }, entries);
  }

  /** For a snapshot in which a bit has flipped outside of its packs. */
  async #repaired(place: Place<S>): Promise<Salvaged<S> | undefined> {
    const disk = await place.source.open();
    // Otherwise its packs are damaged, and their own checksums have said all there is to say.
    if ((await readSaved(disk, place.name, () => false)) !== undefined) return undefined;
    if (!(await restoreSnapshotBit(disk, place.name))) return undefined;
    const stored = await examineSnapshot(disk, place.name, ANY_CLUSTER);
    const whole = "error" in stored ? undefined : this.#whole(place, stored, disk);
    return whole && { ...whole, hasFlippedBits: true };
  }

  async #complete(base: Place<S>): Promise<Salvaged<S> | undefined> {
    const saved = await readSaved(await base.source.open(), base.name);
    const entries = saved && this.#entriesAfter(saved.meta);
    if (saved === undefined || entries === undefined) return undefined;
    const damaged = new DamagedStore(saved.store, salvageTools());
    await this.#takeCopies(damaged, base);
    const hasFlippedBits = damaged.corrections().size > 0;
    if (this.#options.repairsBits) damaged.takeCorrections();
    if (damaged.missing > 0) {
      return { ...(await this.#withLoss(base, saved, damaged, entries)), hasFlippedBits };
    }
    const store = writeContent(damaged.content, (version) => damaged.valueOf(version));
    const snapshot = { meta: saved.meta, chunks: payloadWith(saved, store) };
    return { ...this.#salvaged(base, snapshot, entries), hasFlippedBits };
  }

  async #takeCopies(damaged: DamagedStore, base: Place<S>): Promise<void> {
    for await (const request of this.#requests()) damaged.takeFrom(request);
    const { lostRows } = damaged.content;
    for (const { source, name } of this.#places.filter((place) => place !== base)) {
      if (damaged.missing === 0) return;
      const other = await readSaved(await source.open(), name, (one) => damaged.isWanted(one));
      if (other === undefined) continue;
      damaged.takeRows(other.store);
      damaged.takeValues(other.store);
    }
    // A row that one snapshot has given may lack a value that the log or an earlier one has.
    if (damaged.content.lostRows < lostRows) await this.#takeCopies(damaged, base);
  }

  async *#requests(): AsyncGenerator<Command, void> {
    for (const { examined } of this.#sources) {
      for await (const entry of examined.log?.entries ?? []) {
        const request = requestIn(entry);
        if (request !== undefined) yield request;
      }
    }
  }

  async #withLoss(
    base: Place<S>,
    saved: SavedMember,
    damaged: DamagedStore,
    original: StoredEntries,
  ): Promise<Salvaged<S>> {
    const incomplete = await IncompleteStore.open(damaged, salvageTools());
    const { meta, sessions } = saved;
    const { entries, states, doubtful } = await replayStore(incomplete, saved, original);
    const { content, loss } = await incomplete.finish();
    const chunks = payloadWith({ sessions, states }, writeContent(content));
    const salvaged = this.#salvaged(base, { meta, chunks }, original);
    return { ...salvaged, state: { ...salvaged.state, entries }, loss: { ...loss, doubtful } };
  }

  #salvaged(
    base: Place<S> | undefined,
    snapshot: ClusterState["snapshot"],
    entries: StoredEntries,
  ): Salvaged<S> {
    const known = this.#sources.map(({ examined }) => confirmedIn(entries, examined.note));
    const state = { snapshot, entries, unconfirmed: entries.length - Math.max(...known) };
    return { base, state, last: entries.last, loss: undefined, hasFlippedBits: false };
  }

  /**
   * The entries from this snapshot to the end of the newest log. Logs that share an entry share all
   * before it (§5.3), so another one may lead up to the start of the newest.
   */
  #entriesAfter(meta: LogPoint): StoredEntries | undefined {
    const { before = Number.POSITIVE_INFINITY } = this.#options;
    const [{ end, examined }] = this.#sources;
    if (meta.index >= before) return undefined;
    if (isSame(meta, end)) return StoredEntries.none(meta);
    // If `before` drops all entries after a snapshot of the first source, none are needed.
    const isOwn = this.#places.some(
      (place) => place.source === this.#sources[0] && indexOf(place) === meta.index,
    );
    if (isOwn && meta.index === before - 1) return StoredEntries.none(meta);
    const newest = examined.log?.entries;
    if (newest === undefined) return undefined;
    for (const { log } of this.#sources.map((source) => source.examined)) {
      const earlier = log?.entries.after(meta);
      const entries = earlier?.has(newest.start) ? earlier.continuedBy(newest) : earlier;
      if (entries !== undefined && isSame(entries.last, end)) return entries.before(before);
    }
    return undefined;
  }
}

function indexOf({ name }: Place<unknown>): Index {
  return snapshotIndexOf(name) ?? 0;
}

function isSame(a: LogPoint, b: LogPoint): boolean {
  return a.index === b.index && a.term === b.term;
}
