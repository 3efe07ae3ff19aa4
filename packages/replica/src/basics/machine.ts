/**
 * The interface of the application's state machine (paper §2), and the part of `AbortSignal` that
 * the replica uses.
 */

import type { Index, Term } from "@holdfast/raft";

/** A position in the log. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}

/** A position in the log, and its log time. */
export interface Moment extends Position {
  /**
   * How long the cluster had been led, in whole ms. Never goes back, and is the same on every
   * replica, so use it for everything that expires. It is not a date.
   */
  readonly time: number;
}

/**
 * A deterministic state machine. Every replica calls `apply` with the same commands in the same
 * order, so the result may depend only on the state and the command: no clock, no random numbers,
 * no files, no iteration in an order that may differ between processes.
 */
export interface Machine<R> {
  /**
   * Applies one committed command. Calls never overlap: if it returns a promise, the next call
   * waits for it. Don't change the bytes; they are shared. Copy what the state keeps, because they
   * may be a view into a much larger buffer. If `apply` throws, the replica stops
   * (`MACHINE_FAILED`), so return a result for a command that can't be carried out.
   */
  apply(command: Uint8Array, at: Moment): R | Promise<R>;
  /**
   * The log time at which the next thing in the state expires, in ms; Infinity if nothing does. It
   * may depend only on the state. `expire` is called at the first entry from then on that isn't a
   * command; the leader appends one when it is time.
   */
  readonly deadline?: number;
  /**
   * Removes what has expired at this log time, so that `deadline` is later. Like `apply`, but
   * without a command and a result.
   */
  expire?(at: Moment): void | Promise<void>;
  /**
   * Returns the current state, in chunks of any size. Don't change the chunks afterwards.
   *
   * No command is applied until the last chunk has been read. If later commands can't change what
   * the chunks will contain (copy-on-write, a persistent structure, a file), call `resume` as soon
   * as that is certain: commands are then applied while the rest is read.
   */
  snapshot(resume: () => void): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the state with a snapshot taken at `at`. The same bytes may come in chunks of
   * other sizes.
   */
  restore(chunks: AsyncIterable<Uint8Array>, at: Moment): void | Promise<void>;
  /**
   * Keeps results, for callers whose answer got lost. Without it they only learn that the command
   * was applied (`RAFT_RESULT_LOST`).
   */
  readonly results?: ResultCodec<R> | undefined;
  /**
   * Only for a machine that keeps its state on disk itself. Returns the position of the last
   * command in that state; index and term are 0 if there is none. Called once, at the start. The
   * machine is then given only the commands after it, or the newest snapshot if that has more.
   *
   * Store the position in the same transaction as the change: a command that is in the state but
   * not in the position would be applied again. The latest changes may get lost in a crash.
   */
  position?(): Position | Promise<Position>;
}

/** Turns results into bytes and back. */
export interface ResultCodec<R> {
  /** Undefined if this result can't be kept. Must decide alike on every replica. */
  encode(result: R): Uint8Array | undefined;
  decode(bytes: Uint8Array): R;
}

/** The part of the platform's `AbortSignal` that `propose` uses. */
export interface Signal {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}
