/**
 * The log in memory: the entries after the last compaction (paper §5.3, §7).
 *
 * A large state is saved rarely, so its log may not fit into memory. A driver can then unload the
 * oldest entries, which leaves only their outline here. The core sends and applies an unloaded
 * entry only while the driver has loaded it again from its disk (space-7).
 */

import { assert } from "./assert.ts";
import { type Entry, entryBytes, type Index, type Members, type Term } from "./entry.ts";
import { LogOutline } from "./log-outline.ts";
import { PackedEntries } from "./packed-entries.ts";

/** The members from `index` on, until the next configuration. */
interface Configuration {
  readonly index: Index;
  readonly members: Members;
}

/** What the log begins with: a snapshot, or the founders of the cluster at index 0. */
export interface LogStart {
  readonly index: Index;
  readonly term: Term;
  readonly time: number;
  readonly members: Members;
}

/** The entries from the start of a log up to `last`, which a start has left on disk. */
export interface Unloaded {
  readonly last: Index;
  /** It ends with `last`, and may begin before the start. The log takes it over. */
  readonly outline: LogOutline;
}

const NOTHING_LOADED: readonly never[] = [];

/**
 * Holds the entries `startIndex + 1` to `lastIndex`. Of `startIndex` itself only term and time are
 * known; all are 0 if nothing was compacted.
 */
export class Log {
  startIndex: Index;
  startTerm: Term;
  startTime: number;
  /** The last entry, or the start of an empty log. Only the log's methods may change these. */
  lastIndex: Index;
  lastTerm: Term;
  lastTime: number;
  /** The newest members in the log. */
  members: Members;
  /** The index of the entry that recorded the newest members; 0 for the founders. */
  membersIndex: Index;
  /** @internal The entries up to here are unloaded. The last entry of the log never is. */
  unloadedTo: Index = 0;
  /** @internal The driver can't read this unloaded entry, so it goes once a snapshot covers it. */
  unreadable: Index = 0;
  /** @internal The terms of the unloaded entries. Most logs never need one. */
  outline: LogOutline | undefined = undefined;
  /** @internal Runs of consecutive entries that the driver has read again. None is empty. */
  loaded: readonly (readonly Entry[])[] = NOTHING_LOADED;
  /** @internal The first `packedCount` entries, unless they are unloaded: see {@link pack}. */
  readonly packed: PackedEntries = new PackedEntries();
  /** @internal */
  packedCount = 0;
  /** @internal The others. */
  readonly recent: Entry[] = [];
  /** The local disk holds this log up to here. */
  durable: Index;
  /**
   * Oldest first: the configuration at the start of the log, and all in it. A configuration applies
   * from the moment when it is appended, committed or not, and goes when its entry is truncated
   * (thesis §4.1, members-1).
   */
  readonly configurations: Configuration[];

  constructor(start: LogStart, entries: readonly Entry[], unloaded?: Unloaded) {
    this.startIndex = this.lastIndex = this.membersIndex = start.index;
    this.startTerm = this.lastTerm = start.term;
    this.startTime = this.lastTime = start.time;
    this.members = start.members;
    this.configurations = [{ index: start.index, members: start.members }];
    if (unloaded !== undefined) {
      assert(entries.length > 0, "log: the last entry is unloaded");
      this.outline = unloaded.outline;
      this.unloadedTo = unloaded.last;
      this.packedCount = unloaded.last - start.index;
      for (const { index, members } of unloaded.outline.landmarks) {
        if (members && index > start.index) this.configurations.push({ index, members });
      }
      endAt(this, unloaded.last);
    }
    for (const entry of entries) this.push(entry);
    this.durable = this.lastIndex;
  }

  /** Without gaps, from `startIndex + 1`. A replica leaves out those that are only on its disk. */
  get entries(): Entry[] {
    return this.packedCount === 0
      ? this.recent
      : entriesOf(this, this.inMemoryAfter + 1, this.lastIndex);
  }

  /** @internal No later entry is compacted or unloaded. */
  get inMemoryAfter(): Index {
    return Math.max(this.startIndex, this.unloadedTo);
  }

  /** The members as of `index`. For an index before the start of the log: those at its start. */
  membersAt(index: Index): Members {
    const at = this.configurations.findLastIndex((one) => one.index <= index);
    return (this.configurations[Math.max(at, 0)] as Configuration).members;
  }

  /** The entry at `index`, which must be in memory. */
  at(index: Index): Entry {
    const offset = index - this.startIndex - this.packedCount - 1;
    if (offset < 0 && index > this.startIndex) {
      if (index <= this.unloadedTo) return loadedAt(this, index);
      const old = this.packed.at(index);
      return old.kind === "members" ? { ...old, members: this.membersAt(index) } : old;
    }
    const entry = this.recent[offset];
    assert(entry !== undefined, "log.at: out of range");
    return entry;
  }

  /** The term at `index`. Also works for `startIndex`. */
  termAt(index: Index): Term {
    if (index === this.lastIndex) return this.lastTerm;
    if (index === this.startIndex) return this.startTerm;
    const isUnloaded = index <= this.unloadedTo && index > this.startIndex;
    return isUnloaded ? (this.outline as LogOutline).termAt(index) : this.at(index).term;
  }

  /** @internal The entries from `from` up to the result are in memory; `from - 1` if none is. */
  loadedUpTo(from: Index): Index {
    if (from > this.unloadedTo) return this.lastIndex;
    const last = runWith(this, from)?.at(-1)?.index ?? from - 1;
    return last >= this.unloadedTo ? this.lastIndex : last;
  }

  /**
   * Whether the log has an entry with this index and term: the consistency check of
   * AppendEntries (§5.3).
   */
  matches(index: Index, term: Term): boolean {
    return index >= this.startIndex && index <= this.lastIndex && this.termAt(index) === term;
  }

  push(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "log.push: gap");
    assert(entry.term >= this.lastTerm, "log.push: term goes back");
    this.recent.push(entry);
    const { index, members } = entry;
    this.lastIndex = index;
    this.lastTerm = entry.term;
    this.lastTime = entry.time;
    if (members === undefined) return;
    this.configurations.push({ index, members });
    endAt(this, index);
  }

  /**
   * @internal Moves the entries up to `index` off the heap, if those are at least `entriesMin`.
   * That changes no answer of the log. They must be committed, as they can't be truncated then.
   */
  pack(index: Index, entriesMin: number): void {
    const count = Math.min(index - this.startIndex - this.packedCount, this.recent.length);
    if (count < entriesMin) return;
    this.packed.add(this.recent.splice(0, count));
    this.packedCount += count;
  }

  /** @internal Frees the memory of the entries up to `index`, which must be durable. */
  unload(index: Index): void {
    assert(index <= this.durable && index < this.lastIndex, "log.unload: not on disk, or the last");
    if (index <= this.inMemoryAfter) return;
    this.outline ??= new LogOutline();
    for (let at = this.inMemoryAfter + 1; at <= index; at++) this.outline.add(this.at(at));
    this.packed.dropUpTo(index);
    const count = Math.max(0, index - this.startIndex - this.packedCount);
    this.recent.splice(0, count);
    this.packedCount += count;
    this.unloadedTo = index;
  }

  /** @internal Replaces the runs of unloaded entries that the driver has read again. */
  setLoaded(runs: Log["loaded"]): void {
    this.loaded = runs;
  }

  /** @internal Notes that the driver can't read this unloaded entry. */
  markUnreadable(index: Index): void {
    this.unreadable = Math.max(this.unreadable, index);
  }

  /** Removes the entry at `from` and all entries after it. */
  truncateFrom(from: Index): void {
    this.loaded = NOTHING_LOADED;
    // A start doesn't know which entries are committed, so it may have unloaded others.
    if (from > this.startIndex && from <= this.unloadedTo) {
      assert(this.unloadedTo === this.startIndex + this.packedCount, "log.truncateFrom: packed");
      this.outline?.truncateFrom(from);
      this.unloadedTo = from - 1;
      this.packedCount = from - 1 - this.startIndex;
    }
    assert(from > this.startIndex + this.packedCount, "log.truncateFrom: before the start");
    assert(from <= this.lastIndex, "log.truncateFrom: beyond the end");
    this.recent.length = from - this.startIndex - this.packedCount - 1;
    while ((this.configurations.at(-1) as Configuration).index >= from) this.configurations.pop();
    endAt(this, from - 1);
    if (this.durable >= from) this.durable = from - 1;
  }

  /** Removes the entries up to and including `index`. */
  compactTo(index: Index): void {
    assert(index >= this.startIndex, "log.compactTo: goes back");
    assert(index <= this.lastIndex, "log.compactTo: beyond the end");
    if (this.durable < index) this.durable = index;
    if (index === this.startIndex) return;
    const term = this.termAt(index);
    const time = timeAt(this, index);
    this.outline?.dropBefore(index);
    const first = this.configurations.findLastIndex((one) => one.index <= index);
    this.configurations.splice(0, first);
    const packed = Math.min(index - this.startIndex, this.packedCount);
    this.packed.dropUpTo(index);
    this.packedCount -= packed;
    this.recent.splice(0, index - this.startIndex - packed);
    this.startIndex = index;
    this.startTerm = term;
    this.startTime = time;
  }

  /**
   * Becomes an empty log that starts after a snapshot (§7). Nothing is durable until the
   * snapshot is.
   */
  reset({ index, term, time, members }: LogStart): void {
    this.packed.dropUpTo(Number.POSITIVE_INFINITY);
    this.packedCount = 0;
    this.unloadedTo = 0;
    this.outline = undefined;
    this.loaded = NOTHING_LOADED;
    this.recent.length = 0;
    this.startIndex = index;
    this.startTerm = this.lastTerm = term;
    this.startTime = time;
    this.configurations.length = 0;
    this.configurations.push({ index, members });
    endAt(this, index);
    this.durable = 0;
  }

  /** The entries `from` to `last`, both included. They are shared, not copied. */
  slice(from: Index, last: Index): readonly Entry[] {
    assert(from > this.startIndex, "log.slice: before the start");
    assert(last <= this.lastIndex, "log.slice: beyond the end");
    const before = this.startIndex + this.packedCount;
    if (from <= before) return entriesOf(this, from, last);
    return this.recent.slice(from - before - 1, last - before);
  }

  /**
   * The entries from `from` to at most `end` that fit into `bytesMax`. At least one, so a large
   * entry is sent alone (B22).
   */
  sliceBytes(from: Index, end: Index, bytesMax: number): readonly Entry[] {
    let last = from;
    let bytes = entryBytes(this.at(from));
    while (last < end) {
      bytes += entryBytes(this.at(last + 1));
      if (bytes > bytesMax) break;
      last++;
    }
    return this.slice(from, last);
  }

  /** The bytes of the entries after `index`, up to and including `last`; estimated if unloaded. */
  bytesAfter(index: Index, last: Index): number {
    const unloaded = Math.max(0, Math.min(last, this.unloadedTo) - index);
    let bytes = unloaded * (this.outline?.meanBytes ?? 0);
    for (let at = index + unloaded + 1; at <= last; at++) bytes += entryBytes(this.at(at));
    return bytes;
  }

  /**
   * The `startIndex` that keeps the last entries up to `index`: at most `entriesMax` entries and
   * `bytesMax` bytes, and none that is unloaded.
   */
  startOfTail(index: Index, entriesMax: number, bytesMax: number): Index {
    const startMin = Math.max(this.inMemoryAfter, index - entriesMax);
    let start = index;
    let bytes = 0;
    while (start > startMin) {
      bytes += entryBytes(this.at(start));
      if (bytes > bytesMax) break;
      start--;
    }
    return start;
  }

  /**
   * The last index, at most `index`, whose term is at most `term`: the last place where two logs
   * may agree (§5.3). Leader and follower both use it after a refused append, so one round trip
   * skips a whole term. `startIndex - 1` if there is no such index.
   */
  lastIndexUpTo(index: Index, term: Term): Index {
    let at = Math.min(index, this.lastIndex);
    while (at >= this.startIndex && this.termAt(at) > term) at--;
    return at;
  }
}

/** Sets the fields that describe the end of the log, which every step reads several times. */
function endAt(log: Log, last: Index): void {
  const { index, members } = log.configurations.at(-1) as Configuration;
  // `termAt` relies on `lastIndex`, so that field changes afterwards.
  log.lastTerm = log.termAt(last);
  log.lastTime = timeAt(log, last);
  log.lastIndex = last;
  log.members = members;
  log.membersIndex = index;
}

/** The time of an unloaded entry is unknown. It isn't needed, as another entry always follows. */
function timeAt(log: Log, index: Index): number {
  return index <= log.inMemoryAfter ? log.startTime : log.at(index).time;
}

function runWith({ loaded }: Log, index: Index): readonly Entry[] | undefined {
  return loaded.find((run) => run[index - (run[0] as Entry).index] !== undefined);
}

function loadedAt(log: Log, index: Index): Entry {
  const run = runWith(log, index);
  assert(run !== undefined, "log.at: unloaded");
  return run[index - (run[0] as Entry).index] as Entry;
}

function entriesOf(log: Log, from: Index, last: Index): Entry[] {
  const entries: Entry[] = [];
  for (let index = from; index <= last; index++) entries.push(log.at(index));
  return entries;
}
