/**
 * Reads unloaded entries for those who need them next: the state machine after a start or while it
 * lags, and on a leader each follower that is far behind (space-7). The core gets one short run of
 * entries for each of them, and waits for the next run when it has used that one.
 */

import type { Entry, Index } from "@holdfast/raft";
import { assert, sometimes } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import { type Clock, DiskError } from "../ports.ts";
import { describeDamage } from "../store/store-errors.ts";
import { type EntrySource, readEntries, readEntry } from "../store/wal/read-entries.ts";
import type { LogFiles } from "../store/wal/recovery.ts";
import { isSegmentError } from "../store/wal/salvage.ts";
import type { Segment } from "../store/wal/segments.ts";
import type { Wal } from "../store/wal/wal.ts";
import type { Core } from "../turn/core.ts";
import { Pauses } from "../turn/pauses.ts";

/** The longest pause after a failed read, in heartbeat intervals. */
const BACKOFF_MAX = 32;
const RESTART = "Start this member again: it then repairs the damage, or says what to do";

export interface LoaderOptions {
  readonly core: Pick<Core, "raft" | "requestTurn" | "diskFailed" | "broken">;
  readonly clock: Clock;
  readonly disk: LogFiles;
  readonly wal: Pick<Wal, "segments" | "start">;
  /** A follower needs an entry of this damaged segment. Only a snapshot can replace it. */
  readonly onDamage: (segment: Segment, error: Error) => void;
}

interface Cursor {
  readonly run: readonly Entry[];
  readonly last: Entry;
  /** Continues after the run, without searching its segment again. It is used once. */
  rest: ReturnType<typeof readEntries> | undefined;
}

export class EntryLoader {
  readonly #options: LoaderOptions;
  readonly #source: EntrySource;
  readonly #pauses: Pauses;
  readonly #backoff: Backoff;
  /** The entries whose last read has failed, until they may be tried again. */
  readonly #paused = new Set<Index>();
  #cursors: Cursor[] = [];
  #reading: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: LoaderOptions) {
    const { core, clock, disk, wal } = options;
    const { log, config } = core.raft;
    this.#options = options;
    this.#source = {
      files: disk,
      segments: () => wal.segments,
      termAt: (index) => (index > log.startIndex && index <= log.lastIndex ? log.termAt(index) : 0),
    };
    this.#pauses = new Pauses(clock);
    this.#backoff = new Backoff(clock, config.heartbeatMs, BACKOFF_MAX * config.heartbeatMs);
  }

  /** Frees the runs that nobody needs any more, and reads those that are missing. */
  check(): void {
    const { log } = this.#options.core.raft;
    const wanted = this.#wanted();
    if (wanted.length === 0 && this.#cursors.length === 0) return;
    this.#cursors = this.#cursors.filter(({ run, last }) => {
      const isNear = (index: Index): boolean =>
        index > last.index - run.length && index <= last.index + 1;
      // A new leader may have replaced the entries.
      return wanted.some(isNear) && log.matches(last.index, last.term);
    });
    log.setLoaded(this.#cursors.map(({ run }) => run));
    const missing = wanted.filter((at) => log.loadedUpTo(at) < at && !this.#paused.has(at));
    if (missing.length > 0 && !this.#isStopped) this.#reading ??= this.#loadAll(new Set(missing));
  }

  /** See `LogWindow.read`. */
  read(index: Index): Promise<Entry> {
    return readEntry(this.#source, index);
  }

  /** Resolves when the disk is idle. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pauses.end();
    await this.#reading;
  }

  /** The next entry of each reader, if it is unloaded. */
  #wanted(): readonly Index[] {
    const { role, handed, commit } = this.#options.core.raft;
    const wanted = handed < commit ? [handed + 1] : [];
    for (const { flow, silent, next } of role.kind === "leader" ? role.peers : []) {
      if (flow !== "snapshot" && !silent) wanted.push(next);
    }
    return wanted.filter((index) => this.#isUnloaded(index));
  }

  #isUnloaded(index: Index): boolean {
    const { log } = this.#options.core.raft;
    return index > log.startIndex && index <= log.unloadedTo;
  }

  /** Reads one run after the other, so that all readers together need a single descriptor. */
  async #loadAll(indexes: Iterable<Index>): Promise<void> {
    const { core } = this.#options;
    try {
      for (const index of indexes) await (this.#isStopped ? undefined : this.#load(index));
      this.#reading = undefined;
      this.check();
      core.requestTurn();
    } catch (error) {
      core.broken(error);
    }
  }

  async #load(index: Index): Promise<void> {
    const before = this.#cursors.find(({ last, rest }) => rest && last.index + 1 === index);
    const rest = before?.rest ?? readEntries(this.#source, index);
    if (before !== undefined) before.rest = undefined;
    try {
      const { value: run } = await rest.next();
      assert(run[0]?.index === index, "entry loader: a run begins at another entry");
      sometimes("log: unloaded entries are read again");
      this.#cursors.push({ run, last: run.at(-1) as Entry, rest });
      this.#backoff.reset();
    } catch (error) {
      if (!(error instanceof DiskError || isSegmentError(error))) throw error;
      // The log may have changed under an old cursor, so only the failure of a new one counts.
      if (before === undefined && this.#isUnloaded(index)) this.#failed(error, index);
    }
  }

  #failed(error: Error, index: Index): void {
    const { core, wal, onDamage } = this.#options;
    if (this.#isStopped) return;
    this.#paused.add(index);
    void this.#pauses.wait(this.#backoff.next(), undefined).then(() => {
      this.#paused.delete(index);
      if (!this.#isStopped) core.requestTurn();
    });
    if (error instanceof DiskError && error.code === "no-descriptors") return;
    const { log, handed } = core.raft;
    // The state machine can't get past this entry.
    if (index > handed) {
      const cause = new Error(`${describeDamage(error)}. ${RESTART}`, { cause: error });
      return void core.diskFailed("reading the log", cause);
    }
    log.markUnreadable(index);
    // A full disk gives up the segments that a snapshot covers (space-2), which isn't damage.
    const segment = wal.segments.find(({ lastIndex }) => lastIndex >= index);
    if (index > wal.start.index && segment?.isDamaged === false) onDamage(segment, error);
  }
}
