/**
 * The entries that are committed, but that the state machine of this node has yet to apply. A
 * caller that can't wait for the machine may work out from them what its command will come to.
 */

import type { Entry, Index, Input, Raft, StepResult } from "@holdfast/raft";
import { LARGE_BYTES } from "@holdfast/raft";
import type { Moment } from "../basics/machine.ts";
import { encodeServiceCommand } from "../wire/service-command.ts";
import type { ReadIndex } from "./read-index.ts";

interface BacklogParts {
  readonly driver: {
    readonly raft: Raft;
    readonly isRunning: boolean;
    readonly congestion: { readonly delaysCommands: boolean };
    step(input: Input): StepResult;
  };
  readonly readIndex: Pick<ReadIndex, "request">;
  readonly ticks: { readonly logTimeMs: number };
  readonly admission: { readonly commandMs: number };
}

/** Reading more would block the event loop. */
const ENTRIES_MAX = 50_000;
/** On a fast link, even the largest entry is committed sooner. */
const STALLED_MS = 250;

export class Backlog {
  readonly #parts: BacklogParts;

  constructor(parts: BacklogParts) {
    this.#parts = parts;
  }

  /**
   * The age of the oldest of these entries, or the time that all of them will probably take if that
   * is more. Infinity if they aren't in memory.
   */
  get lagMs(): number {
    const { log, applied, commit } = this.#parts.driver.raft;
    if (applied >= commit) return 0;
    if (applied < log.inMemoryAfter) return Number.POSITIVE_INFINITY;
    const ageMs = this.#parts.ticks.logTimeMs - log.at(applied + 1).time;
    return Math.max(ageMs, (commit - applied) * this.#parts.admission.commandMs);
  }

  /** Whether large entries have been waiting for their commit, as they do on a thin link. */
  get isStalled(): boolean {
    const { log, commit } = this.#parts.driver.raft;
    if (commit >= log.lastIndex || !this.#isReadable) return false;
    if (this.#parts.ticks.logTimeMs - log.at(commit + 1).time < STALLED_MS) return false;
    let bytes = 0;
    for (let index = commit + 1; index <= log.lastIndex && bytes <= LARGE_BYTES; index++) {
      bytes += log.at(index).data.length;
    }
    return bytes > LARGE_BYTES;
  }

  /** Whether a new command of this node may have to wait for large entries on some link. */
  get isCongested(): boolean {
    return this.#parts.driver.congestion.delaysCommands || this.isStalled;
  }

  get commit(): Index {
    return this.#parts.driver.raft.commit;
  }

  /** Calls `onConfirmed` if a majority confirms that no later leader was elected before now. */
  confirmLeadership(onConfirmed: () => void): void {
    this.#parts.readIndex.request((index) => index > 0 && onConfirmed());
  }

  /**
   * Appends commands outside of any session, so that the machine gets them if they are committed.
   * Without commands it appends a tick. Returns the last new entry, or undefined if this node can't
   * append now. The limits on bytes that wait don't apply, because the commands are small.
   */
  append(commands: readonly Uint8Array[]): Moment | undefined {
    if (!this.#isReadable) return undefined;
    const result = this.#parts.driver.step(
      commands.length > 0
        ? { kind: "propose", commands, isUrgent: true }
        : {
            kind: "propose",
            commands: [encodeServiceCommand({ kind: "tick" })],
            entryKind: "service",
            isUrgent: true,
          },
    );
    return result.ok ? this.#parts.driver.raft.log.at(result.last) : undefined;
  }

  /**
   * All entries of the backlog, and any uncommitted ones up to the entry from `append`. The machine
   * may have begun with the first ones. Undefined if they can't be read, or if the term has ended.
   */
  including({ index, term }: Moment): readonly Entry[] | undefined {
    const { raft } = this.#parts.driver;
    if (raft.term !== term || raft.role.kind !== "leader" || !this.#isReadable) return undefined;
    const last = Math.max(raft.commit, index);
    return raft.applied < last ? raft.log.slice(raft.applied + 1, last) : [];
  }

  /** Whether this node still waits, as the leader, for the commit of the entry from `append`. */
  awaits({ index, term }: Moment): boolean {
    const { raft } = this.#parts.driver;
    return (
      raft.term === term && raft.role.kind === "leader" && this.#isReadable && raft.commit < index
    );
  }

  get #isReadable(): boolean {
    const { log, applied } = this.#parts.driver.raft;
    const isShort = log.lastIndex - applied <= ENTRIES_MAX;
    return this.#parts.driver.isRunning && applied >= log.inMemoryAfter && isShort;
  }
}
