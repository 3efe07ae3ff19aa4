/**
 * What has really happened, taken from whichever member applies an entry first. That moment is when
 * a call takes effect, so answers are checked against it exactly, without a search for an order.
 */

import { Store, type WatchEvent } from "@holdfast/kv";
import type { Entry } from "@holdfast/raft";
import { decodeServiceCommand } from "@holdfast/replica";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Judge } from "./judge.ts";

/** A put or a delete. Long keys and values are cut. */
export interface Change {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** Undefined if the key was deleted. */
  readonly value: string | undefined;
  readonly revision: number;
  readonly createRevision: number;
  readonly lease: bigint;
  /** The log time. */
  readonly timeMs: number;
}

/** How far the application and the store have come. */
export interface Position {
  readonly lines: number;
  readonly revision: number;
}

/** An entry, and the state after it. */
interface Step extends Position {
  readonly term: number;
  readonly timeMs: number;
  readonly isCompacted: boolean;
  readonly summary: string;
}

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const TEXT_MAX = 60;

/** Revisions that a restore or a recovery has lost, or may have given to other writes. */
interface Gap {
  readonly after: number;
  readonly before: number;
  /** The store can't tell exactly where unconfirmed entries begin, and refuses more. */
  readonly isVague: boolean;
}

export class Truth {
  /** The last entry that any member has applied, and that member. */
  index = 0;
  front: Member | undefined;
  /** The log time of that entry. */
  timeMs = 0;
  revision = 1;
  /** The journal of the application, with the revision of the store at each line. */
  readonly lines: { readonly id: number; readonly revision: number }[] = [];
  readonly changes: Change[] = [];
  /** The keys that exist. */
  readonly keys: Map<string, Change> = new Map();
  onChange: (change: Change) => void = () => {};
  readonly #judge: Judge;
  readonly #places = new Map<number, number>();
  #steps = new Map<number, Step>();
  /** The revisions that new clusters have left out, both ends excluded. */
  #gaps: Gap[] = [];

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  get position(): Position {
    return { lines: this.lines.length, revision: this.revision };
  }

  get isCompacted(): boolean {
    if (this.front === undefined) return this.#steps.get(this.index)?.isCompacted === true;
    return this.front.store.compactedRevision > 0;
  }

  /** Begins with the history of an earlier cluster, up to the entry `index`. */
  inherit(earlier: Truth, index: number): void {
    const { lines = 0, revision = 1, timeMs = 0 } = earlier.#steps.get(index) ?? {};
    this.index = index;
    this.revision = revision;
    this.timeMs = timeMs;
    this.#steps = new Map([...earlier.#steps].filter(([at]) => at <= index));
    this.#gaps = earlier.#gaps.filter(({ before }) => before <= revision);
    for (const line of earlier.lines.slice(0, lines))
      this.#places.set(line.id, this.lines.push(line));
    for (const change of earlier.changes) if (change.revision <= revision) this.#add(change);
  }

  /** The term of an entry; undefined unless it was applied. */
  termAt(index: number): number | undefined {
    return this.#steps.get(index)?.term;
  }

  /** The revision after an entry; 0 unless it was applied. */
  revisionAt(index: number): number {
    return this.#steps.get(index)?.revision ?? 0;
  }

  /** Whether a restore or a recovery has left this revision out. */
  isLost(revision: number): boolean {
    return this.#gaps.some(({ after, before }) => after < revision && revision < before);
  }

  /** Whether a watch that starts at this revision may be refused, although nothing is lost. */
  isNearLost(revision: number): boolean {
    return revision > 0 && this.#gaps.some(({ after, isVague }) => isVague && revision <= after);
  }

  /** The place of a command in the journal, from 1; 0 if it hasn't taken effect. */
  placeOf(id: number): number {
    return this.#places.get(id) ?? 0;
  }

  changesAt(revision: number): readonly Change[] {
    return this.changes.filter((change) => change.revision === revision);
  }

  applied(program: Program, member: Member, entry: Entry): void {
    const { index, term, time } = entry;
    const { store, state } = member;
    const { lines, legacy, rung } = state;
    const summary = [
      lines.length,
      lines.at(-1),
      legacy,
      rung.length,
      store.revision,
      store.leases.leaseCount,
    ].join();
    if (index <= this.index) {
      const first = this.#steps.get(index)?.summary;
      const detail = (): string => `${summary} after entry ${index}, but another had ${first}`;
      this.#judge.expect("members: states are equal", summary === first, program, detail);
      return;
    }
    this.index = index;
    this.front = member;
    this.timeMs = time;
    const unconfirmed = unconfirmedBefore(entry);
    if (unconfirmed !== undefined) {
      // Leases that were due end at this entry too, after the gap.
      const before = Math.min(store.watchableFrom(this.revision + 1), store.revision);
      const isVague = unconfirmed > 0;
      const after = isVague ? this.#steps.get(index - 1 - unconfirmed)?.revision : this.revision;
      // The old cluster began with all that it had inherited.
      const inherited = this.#gaps.at(-1)?.before ?? 1;
      this.#gaps.push({ after: Math.max(after ?? 1, inherited), before, isVague });
      this.revision = before;
    }
    // After an adoption, the store goes on from a new revision, without its history.
    if (store.compactedRevision > this.revision + 1) {
      this.#gaps.push({ after: this.revision, before: store.compactedRevision, isVague: false });
      this.revision = store.compactedRevision;
    }
    if (store.revision > this.revision) this.#readChanges(store);
    for (const id of lines.slice(this.lines.length)) {
      const isNew = !this.#places.has(id);
      this.#judge.expect("do: takes effect once", isNew, program, () => `command ${id} ran twice`);
      this.#places.set(id, this.lines.push({ id, revision: this.revision }));
    }
    const { revision, isCompacted } = this;
    const step = { lines: this.lines.length, revision, term, timeMs: time, isCompacted, summary };
    this.#steps.set(index, step);
  }

  #readChanges(store: Store): void {
    // Not `store.watch`, which counts the watches of the library.
    const request = { ...ALL, startRevision: this.revision + 1 };
    const watch = Store.prototype.watch.call(store, request, () => {});
    const news: Change[] = [];
    for (let hasMore = true; hasMore; ) {
      const batch = watch.read();
      if (!("events" in batch)) throw new Error("The newest changes are compacted");
      if (batch.isPartial) this.#judge.situations.add("a revision has several batches");
      news.push(...batch.events.map((event) => changeOf(event, this.timeMs)));
      hasMore = batch.hasMore;
    }
    watch.close();
    this.revision = store.revision;
    for (const change of news) {
      const { key, value, revision } = change;
      this.#judge.say(undefined, `revision ${revision}: ${key} ${value ?? "is deleted"}`);
      this.#add(change);
    }
  }

  #add(change: Change): void {
    this.changes.push(change);
    if (change.value === undefined) this.keys.delete(change.key);
    else this.keys.set(change.key, change);
    this.onChange(change);
  }
}

/** Undefined unless a new cluster begins with this entry (recovery-5, recovery-6). */
export function unconfirmedBefore({ kind, data }: Entry): number | undefined {
  const command = kind === "service" ? decodeServiceCommand(data) : undefined;
  return command?.kind === "skip" ? command.unconfirmed : undefined;
}

/** Keys and values of the workload differ within this length. */
export function cut(text: string): string {
  return text.slice(0, TEXT_MAX);
}

function changeOf({ type, kv }: WatchEvent, timeMs: number): Change {
  const { key, modRevision: revision, createRevision, lease } = kv;
  const value = type === "put" ? textOf(kv.value) : undefined;
  return { key: textOf(key), keyBytes: key, value, revision, createRevision, lease, timeMs };
}

export function textOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes.subarray(0, TEXT_MAX));
}
