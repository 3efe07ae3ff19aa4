/**
 * The sessions of clients (thesis §6.3): replicated state beside the state machine. A command that
 * names its session is applied once, however often it is in the log, and has the same answer.
 */

import type { Entry, Index } from "@holdfast/raft";
import { assert, EMPTY, sometimes } from "@holdfast/raft";
import { UNRECORDED_FORMAT } from "../basics/formats.ts";
import type { Position, ResultCodec } from "../basics/machine.ts";
import { startsWith } from "../bytes/byte-arrays.ts";
import { SnapshotRefusedError } from "../errors.ts";
import { SerialMap } from "../pending/serial-map.ts";
import {
  type CommandId,
  type CommandPlace,
  decodeServiceCommand,
  type ServiceCommand,
} from "../wire/service-command.ts";
import type { Kept, Session } from "./session.ts";
import { encodePart, readPart } from "./snapshot-part.ts";
import { TermStarts } from "./term-starts.ts";

/** Beyond this number, the least recently used session ends (sessions-6). */
export const SESSIONS_MAX = 10_000;
/** Beyond this size of all results, those of the least recently used session go (sessions-13). */
export const RESULT_BYTES_MAX: number = 64 << 20;
/** Commands with numbers this far above the floor are ignored (sessions-4). */
export const SESSION_WINDOW = 65_536;

/** What a command of a session has come to. */
export type Answer<R> =
  | (Position & { readonly kind: "applied"; readonly result: R })
  /** It was applied, but the result can't be kept. */
  | (Position & { readonly kind: "result-lost" })
  /** It was settled before it was applied, and never will be. */
  | { readonly kind: "void" }
  /** The session has ended, or never existed. */
  | { readonly kind: "expired" }
  /** Its number is below the floor or too far above it. */
  | { readonly kind: "outside" };

export type OpenCommand = Extract<ServiceCommand, { kind: "open" }>;

/** Learns what the entries of sessions come to, on every replica and in the order of the log. */
export interface SessionWatcher<R> {
  opened(session: Index, request: OpenCommand): void;
  answered(id: CommandId, answer: Answer<R>): void;
}

export class Sessions<R> {
  watcher: SessionWatcher<R> | undefined;
  /** No session ends before this log time. */
  deadline: number = Number.POSITIVE_INFINITY;
  /** Which entries were committed in which term. */
  terms: TermStarts = new TermStarts();
  /** The cluster format at the last entry that was taken. It never goes down (formats-1). */
  format: number = UNRECORDED_FORMAT;
  /** The entries taken here at which a format has begun, each with the format before it. */
  readonly #switches: { readonly index: Index; readonly from: number }[] = [];
  readonly #results: ResultCodec<R> | undefined;
  /** By id, the least recently used first. */
  #sessions = new Map<Index, Session>();
  /** The id of the session of each client. */
  #byClient = new Map<number, Index>();
  /** Size of the results in all sessions. */
  #resultBytes = 0;
  /** The session at the end of the map, if there still is one with this id. */
  #newest: Index = 0;
  /** The last entry that has changed a session. */
  #changedAt: Index = 0;
  /** The session command that the state machine is applying, and where its result goes. */
  #applying: { readonly id: CommandId; readonly kept: Kept } | undefined;
  /** The prefix, if `forgetResults` was called while that command is applied. */
  #forgotten: Uint8Array | undefined;

  /** Without `results`, only the fact that a command was applied is kept. */
  constructor(results: ResultCodec<R> | undefined) {
    this.#results = results;
  }

  /**
   * Encodes the sessions as of `index`, for a snapshot. Throws `SnapshotRefusedError` if a session
   * has changed since.
   */
  save(index: Index): Uint8Array {
    if (this.#changedAt > index) {
      throw new SnapshotRefusedError(
        `A client has used its session after index ${index}, at ${this.#changedAt}: take the ` +
          "snapshot while the last command in it is applied",
      );
    }
    // A machine may ask for a snapshot at its last command, which can be before a switch.
    const format = this.#switches.find((one) => index < one.index)?.from ?? this.format;
    return encodePart({ sessions: this.#sessions, termStarts: this.terms.upTo(index), format });
  }

  /**
   * Continues with the sessions of a snapshot that was taken at `index`. Resolves with the bytes of
   * the state machine.
   */
  async restore(
    chunks: AsyncIterable<Uint8Array>,
    index: Index,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { part, rest } = await readPart(chunks);
    this.#sessions = new Map(part.sessions);
    this.#byClient = new Map([...part.sessions].map(([id, { client }]) => [client, id]));
    this.#resultBytes = [...part.sessions].reduce(
      (sum, [, { resultBytes }]) => sum + resultBytes,
      0,
    );
    this.#newest = 0;
    this.#changedAt = index;
    this.deadline = firstDeadline(this.#sessions);
    this.terms = new TermStarts(part.termStarts);
    this.format = part.format;
    return rest;
  }

  /**
   * Takes the next entry of the log. Returns the command that the state machine must apply now, if
   * there is one. `applied` must follow before the next entry.
   */
  take(entry: Entry): Uint8Array | undefined {
    this.#applying = undefined;
    this.#forgotten = undefined;
    this.terms.note(entry);
    if (entry.time >= this.deadline) this.#expire(entry);
    if (entry.kind === "command") return entry.data;
    if (entry.kind !== "service") return undefined;
    const command = decodeServiceCommand(entry.data);
    assert(command !== undefined, "sessions: unknown service command in the log");
    return this.#serve(entry, command);
  }

  /** The state machine has applied the command that `take` returned last. */
  applied(result: R): void {
    if (this.#applying === undefined) return;
    const { id, kept } = this.#applying;
    this.#applying = undefined;
    const bytes = this.#results?.encode(result);
    const isForgotten = bytes && this.#forgotten && startsWith(bytes, this.#forgotten);
    if (!isForgotten) this.#keep(id.session, kept, bytes);
    const { index, term } = kept;
    this.watcher?.answered(id, { kind: "applied", index, term, result });
  }

  /** The results so far whose encoding begins with `prefix` count as lost from now on. */
  forgetResults(prefix: Uint8Array): void {
    this.#forgotten = prefix;
    for (const session of this.#sessions.values()) this.#dropResults(session, prefix);
  }

  /** The client of a session; undefined if the session has ended, or isn't known here yet. */
  clientOf(session: Index): number | undefined {
    return this.#sessions.get(session)?.client;
  }

  /** The answer that the command has so far; undefined if it has none, or its session is gone. */
  answerTo({ session: id, seq }: CommandPlace): Answer<R> | undefined {
    const session = this.#sessions.get(id);
    const kept = session?.answers.get(seq);
    // The state machine may still be working on the result.
    if (session === undefined || kept === undefined || kept === this.#applying?.kept) return;
    return this.#answerIn(session, seq);
  }

  /** Whether the client has said that it no longer needs the answer to this command. */
  isBelowFloor({ session, seq }: CommandPlace): boolean {
    return seq < (this.#sessions.get(session)?.floor ?? 0);
  }

  /** If the results of this session alone are too large, the new one is lost. */
  #keep(id: Index, kept: Kept, result: Uint8Array | undefined): void {
    const session = this.#sessions.get(id);
    if (session === undefined || result === undefined) return;
    if (session.resultBytes + result.length > RESULT_BYTES_MAX) return;
    kept.result = result;
    session.resultBytes += result.length;
    this.#resultBytes += result.length;
    if (this.#resultBytes > RESULT_BYTES_MAX) this.#makeSpace();
  }

  /**
   * Drops the results of the least recently used sessions. Members may count different sizes, so
   * the size must not decide whether a session lives. Before format 7 it did, also in a replay.
   */
  #makeSpace(): void {
    for (const [id, session] of this.#sessions) {
      if (this.#resultBytes <= RESULT_BYTES_MAX) return;
      if (this.format === UNRECORDED_FORMAT) this.#end(id, session);
      else this.#dropResults(session, EMPTY);
    }
  }

  #dropResults(session: Session, prefix: Uint8Array): void {
    for (const kept of session.answers.values()) {
      if (kept.result === undefined || !startsWith(kept.result, prefix)) continue;
      session.resultBytes -= kept.result.length;
      this.#resultBytes -= kept.result.length;
      kept.result = undefined;
    }
  }

  #end(id: Index, session: Session): void {
    this.#sessions.delete(id);
    this.#byClient.delete(session.client);
    this.#resultBytes -= session.resultBytes;
  }

  #serve(entry: Entry, command: ServiceCommand): Uint8Array | undefined {
    if (command.kind === "tick" || command.kind === "skip") return undefined;
    if (command.kind === "format") return this.#begin(command.format, entry.index);
    this.#changedAt = entry.index;
    if (command.kind === "open") {
      const id = this.#open(entry, command);
      if (id !== undefined) this.watcher?.opened(id, command);
      return undefined;
    }
    const session = this.#use(command, entry.time);
    if (session === undefined) return this.#answer(command, EXPIRED);
    const known = this.#answerIn(session, command.seq);
    if (known !== undefined) {
      sometimes("sessions: a command is in the log again");
      return this.#answer(command, known);
    }
    if (command.kind === "settle") {
      sometimes("sessions: a command is settled before it is applied");
      session.answers.set(command.seq, SETTLED);
      return this.#answer(command, VOID);
    }
    const kept: Kept = { index: entry.index, term: entry.term, result: undefined };
    session.answers.set(command.seq, kept);
    this.#applying = { id: command, kept };
    return command.command;
  }

  /** A new leader may repeat the entry, if it hasn't applied that of its predecessor yet. */
  #begin(format: number, index: Index): undefined {
    if (format <= this.format) return;
    this.#switches.push({ index, from: this.format });
    this.format = format;
  }

  /** The state machine gets nothing from this entry. */
  #answer(id: CommandId, answer: Answer<R>): undefined {
    this.watcher?.answered(id, answer);
    return undefined;
  }

  /**
   * Returns the id of the new session, or of the same one if the request is repeated. Undefined if
   * it is outdated: the client has opened another one since.
   */
  #open({ index, time }: Entry, { client, nth, ttlMs }: OpenCommand): Index | undefined {
    const id = this.#byClient.get(client);
    const session = id === undefined ? undefined : this.#sessions.get(id);
    if (id !== undefined && session !== undefined) {
      if (session.nth >= nth) return session.nth === nth ? id : undefined;
      this.#end(id, session);
    }
    this.#byClient.set(client, index);
    this.#newest = index;
    const [answers, resultBytes] = [new SerialMap<Kept>(), 0];
    this.#sessions.set(index, { client, nth, ttlMs, usedAt: time, floor: 1, answers, resultBytes });
    this.deadline = Math.min(this.deadline, time + ttlMs);
    const [oldest] = this.#sessions;
    if (oldest !== undefined && this.#sessions.size > SESSIONS_MAX) this.#end(...oldest);
    return index;
  }

  /** Any command keeps its session alive, and says which answers the client no longer needs. */
  #use({ session: id, floor }: CommandId, time: number): Session | undefined {
    const session = this.#sessions.get(id);
    if (session === undefined) return undefined;
    session.usedAt = time;
    if (id !== this.#newest) {
      // Moves it to the end.
      this.#sessions.delete(id);
      this.#sessions.set(id, session);
      this.#newest = id;
    }
    if (floor > session.floor) {
      this.#resultBytes -= session.resultBytes;
      dropBelow(floor, session);
      this.#resultBytes += session.resultBytes;
      session.floor = floor;
    }
    return session;
  }

  /** The answer to command `seq`, unless it must be applied or settled now. */
  #answerIn({ floor, answers }: Session, seq: number): Answer<R> | undefined {
    if (seq < floor || seq >= floor + SESSION_WINDOW) return OUTSIDE;
    const kept = answers.get(seq);
    if (kept === undefined) return undefined;
    const { index, term, result } = kept;
    if (index === 0) return VOID;
    if (result === undefined || this.#results === undefined) {
      return { kind: "result-lost", index, term };
    }
    return { kind: "applied", index, term, result: this.#results.decode(result) };
  }

  /** Ends the sessions that weren't used for too long (log-time-1, sessions-6). */
  #expire({ index, time }: Entry): void {
    for (const [id, session] of this.#sessions) {
      if (session.usedAt + session.ttlMs > time) continue;
      sometimes("sessions: one ends because it wasn't used");
      this.#end(id, session);
      this.#changedAt = index;
    }
    this.deadline = firstDeadline(this.#sessions);
  }
}

const EXPIRED = { kind: "expired" } as const;
const OUTSIDE = { kind: "outside" } as const;
const VOID = { kind: "void" } as const;

/** Kept for a command that was settled before it was applied. */
const SETTLED: Kept = { index: 0, term: 0, result: undefined };

function firstDeadline(sessions: ReadonlyMap<Index, Session>): number {
  let first = Number.POSITIVE_INFINITY;
  for (const { usedAt, ttlMs } of sessions.values()) first = Math.min(first, usedAt + ttlMs);
  return first;
}

/** Drops the answers to numbers below `floor`. */
function dropBelow(floor: number, session: Session): void {
  const { answers } = session;
  const drop = (seq: number): void => {
    session.resultBytes -= answers.take(seq)?.result?.length ?? 0;
  };
  if (floor - session.floor > answers.size) {
    for (const [seq] of answers) if (seq < floor) drop(seq);
  } else {
    for (let seq = session.floor; seq < floor; seq++) drop(seq);
  }
}
