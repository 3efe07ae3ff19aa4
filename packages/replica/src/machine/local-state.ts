/**
 * Decides whether the state of this node may be read without asking a leader. It may be old, but it
 * must not be what a start begins with before it has applied the log again (local-reads-1 to 4).
 */

import type { Index, Raft, Term } from "@holdfast/raft";
import { learnCommit, sometimes, votersOf } from "@holdfast/raft";
import type { Position } from "../basics/machine.ts";
import type { CatchUp } from "../health.ts";
import type { Handshakes } from "../identity/handshakes.ts";
import type { Clock } from "../ports.ts";
import { Alarm } from "../requests/alarm.ts";
import type { AppliedFile, AppliedNote } from "../store/applied-file.ts";

const NOWHERE: Position = { index: 0, term: 0 };
/** Notes are rate-limited: one per batch costs a single caller a tenth of its throughput. */
const NOTE_MS = 50;
const NOTES_AT_ONCE = 100;

/** What a start finds out about the state that the node had before. */
export interface Recalled {
  /** The node has that state again once it has applied the log up to here. */
  readonly index: Index;
  /** False if it may have had a later one. */
  readonly isCertain: boolean;
  /** A term that the node had reached before its log had it on disk, or 0 (local-reads-4). */
  readonly term: Term;
}

/**
 * Raises the commit index of a new core to what the node had applied before. `starts` is the number
 * of earlier starts, and the machine has kept its state itself up to `machineHas`.
 */
export function recall(
  raft: Raft,
  note: AppliedNote | undefined,
  { starts, machineHas }: { readonly starts: number; readonly machineHas: Index },
): Recalled {
  const { log, config } = raft;
  // An older note is left by a failed write, or by a release that doesn't write the file.
  const isNoted = note !== undefined && note.start >= starts && note.start > 0;
  const voters = votersOf(log.members);
  // No other node can be elected, so no entry can be replaced.
  const isAlone = voters.length === 1 && voters[0] === config.id;
  if (note !== undefined) learnCommit(raft, committedBy(note, log));
  if (isAlone) learnCommit(raft, log.lastIndex);
  if (raft.commit > raft.applied) sometimes("start: entries are applied without a leader");
  // A follower applies entries before its log has them, so the log may end before that state.
  const isWhole = isNoted && raft.commit >= note.applied.index;
  const hasKept = machineHas > raft.applied;
  const hasAll = isAlone || starts === 0;
  return { index: raft.commit, isCertain: isWhole || hasKept || hasAll, term: note?.term ?? 0 };
}

/** The last entry in the log that the note proves to be committed (Log Matching, Fig. 3). */
function committedBy({ applied, durable }: AppliedNote, log: Raft["log"]): Index {
  // An earlier entry of the same term is from the same leader's log.
  const last = Math.min(applied.index, log.lastIndex);
  if (log.matches(last, applied.term)) return last;
  return log.matches(durable.index, durable.term) ? durable.index : 0;
}

export interface LocalStateParts {
  readonly raft: Raft;
  readonly clock: Clock;
  readonly file: Pick<AppliedFile, "write" | "sync">;
  /** The number of this start. */
  readonly start: number;
  readonly catchUp: Pick<CatchUp, "hasReached">;
  readonly handshakes: Pick<Handshakes, "isNewcomer">;
}

export class LocalState {
  /** Resolves when the node has applied again what it had before its start, or has stopped. */
  readonly replayed: Promise<void>;
  readonly #parts: LocalStateParts;
  readonly #recalled: Recalled;
  readonly #alarm: Alarm;
  readonly #recalledAt: Position;
  /** The latest term that a durable note has. */
  #syncedTerm: Term = 0;
  #applied: Position;
  #begun: Position = NOWHERE;
  #durable: Position = NOWHERE;
  #resolveReplayed: (() => void) | undefined;
  #hasCaughtUp = false;
  /** What the last note said about {@link isReadable}. */
  #wasReadable = false;
  /** The last note lacks some applied entries. */
  #isBehind = false;
  /** When the rate limit allows a full burst again. Each note adds `NOTE_MS`. */
  #paidAt = Number.NEGATIVE_INFINITY;

  constructor(parts: LocalStateParts, recalled: Recalled) {
    const { snapshot, log } = parts.raft;
    this.#parts = parts;
    this.#recalled = recalled;
    this.#alarm = new Alarm(parts.clock, () => this.#noteRest());
    this.#applied = snapshot ?? NOWHERE;
    this.replayed = new Promise((resolve) => {
      this.#resolveReplayed = resolve;
    });
    if (this.#applied.index >= recalled.index) this.#onReplayed();
    this.#recalledAt = { index: recalled.index, term: log.termAt(recalled.index) };
    // At once, because the note of the last start no longer counts if this one is killed.
    this.#note(this.#recalledAt);
  }

  /** Whether the state may be shown, once it is replayed. If so, no start shows an older one. */
  isReadable(): boolean {
    if (this.#isBehind || this.#isTrusted() !== this.#wasReadable) this.#note(this.#applied);
    return this.#wasReadable;
  }

  /** The state includes this entry. Call it before any caller learns of that. */
  applied(at: Position): void {
    if (at.index === this.#applied.index) return;
    this.#applied = at;
    if (at.index < this.#recalled.index) return;
    const now = this.#parts.clock.now();
    if (this.#paidAt - now < NOTES_AT_ONCE * NOTE_MS) {
      this.#paidAt = Math.max(this.#paidAt, now) + NOTE_MS;
      this.#note(at);
    } else {
      this.#isBehind = true;
      this.#alarm.by(now + NOTE_MS);
    }
    if (this.#resolveReplayed !== undefined) this.#onReplayed();
  }

  /** The machine needs several turns for this entry, and may show a part of its effect. */
  applying(at: Position): void {
    if (at.index <= this.#recalled.index) return;
    this.#begun = at;
    this.#isBehind = true;
  }

  /** Whether a power failure would leave the node's term, either in its log or in the note. */
  get isTermSaved(): boolean {
    return this.#unloggedTerm <= this.#syncedTerm;
  }

  /** Makes the note durable with the node's term. Entries may be applied in the meantime. */
  async saveTerm(): Promise<void> {
    const term = this.#unloggedTerm;
    // During a replay, the note must keep the later index that the start has recalled.
    this.#note(this.#applied.index >= this.#recalled.index ? this.#applied : this.#recalledAt);
    await this.#parts.file.sync();
    this.#syncedTerm = Math.max(this.#syncedTerm, term);
  }

  stop(): void {
    this.#alarm.stop();
    this.#noteRest();
    this.#onReplayed();
  }

  /** Resolving a promise again is slow: Node is notified each time. */
  #onReplayed(): void {
    this.#resolveReplayed?.();
    this.#resolveReplayed = undefined;
  }

  #noteRest(): void {
    if (this.#isBehind) this.#note(this.#applied);
  }

  #note(ended: Position): void {
    const { raft, file, start } = this.#parts;
    const applied = this.#begun.index > ended.index ? this.#begun : ended;
    const index = Math.min(applied.index, raft.log.durable);
    if (index >= raft.log.startIndex) this.#durable = { index, term: raft.log.termAt(index) };
    this.#wasReadable = this.#isTrusted();
    this.#isBehind = false;
    const term = this.#unloggedTerm;
    file.write({ start: this.#wasReadable ? start : 0, applied, durable: this.#durable, term });
  }

  /**
   * The latest term that the node has reached, if its log doesn't have that term on disk; else 0. A
   * follower applies what its leader has committed without waiting for that.
   */
  get #unloggedTerm(): Term {
    const { term, durableTerm } = this.#parts.raft;
    const latest = Math.max(term, this.#recalled.term);
    return latest > durableTerm ? latest : 0;
  }

  #isTrusted(): boolean {
    const { raft, catchUp, handshakes } = this.#parts;
    const { index, term } = this.#applied;
    // A new leader may not know what is committed before it has committed an entry itself (§8).
    this.#hasCaughtUp ||= term === raft.term && catchUp.hasReached(index);
    if (this.#hasCaughtUp) return true;
    // The first state is the data of a new cluster, but not of one that this node joins.
    return this.#recalled.isCertain && (this.#recalled.index > 0 || !handshakes.isNewcomer);
  }
}
