/**
 * The entries that are committed, but that the state machine of this node has yet to apply. A
 * caller that can't wait for the machine may work out from them what its command will come to.
 */

import type { Entry, Input, Raft, StepResult } from "@holdfast/raft";
import type { Moment } from "../machine/machine.ts";
import { encodeServiceCommand } from "../sessions/service-command.ts";

interface BacklogParts {
  readonly driver: {
    readonly raft: Raft;
    readonly isRunning: boolean;
    step(input: Input, isLimited: boolean): StepResult;
  };
  readonly ticks: { readonly logTimeMs: number };
  readonly admission: { readonly commandMs: number };
}

/** Reading more would block the event loop. */
const ENTRIES_MAX = 50_000;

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

  /**
   * Appends commands outside of any session, so that the machine gets them if they are committed.
   * Without commands it appends a tick. Returns the last new entry, or undefined if this node can't
   * append now. The limit on bytes that wait for the machine doesn't apply: the commands are small.
   */
  append(commands: readonly Uint8Array[]): Moment | undefined {
    if (!this.#isReadable) return undefined;
    const result = this.#parts.driver.step(
      commands.length > 0
        ? { kind: "propose", commands }
        : {
            kind: "propose",
            commands: [encodeServiceCommand({ kind: "tick" })],
            entryKind: "service",
          },
      false,
    );
    return result.ok ? this.#parts.driver.raft.log.at(result.last) : undefined;
  }

  /**
   * All entries of the backlog, once the entry from `append` is committed. The machine may have
   * begun with the first ones. Undefined if they can't be read, or if the term has ended.
   */
  including({ index, term }: Moment): readonly Entry[] | "uncommitted" | undefined {
    const { raft } = this.#parts.driver;
    if (raft.term !== term || raft.role.kind !== "leader" || !this.#isReadable) return undefined;
    if (raft.commit < index) return "uncommitted";
    return raft.applied < raft.commit ? raft.log.slice(raft.applied + 1, raft.commit) : [];
  }

  get #isReadable(): boolean {
    const { log, applied } = this.#parts.driver.raft;
    const isShort = log.lastIndex - applied <= ENTRIES_MAX;
    return this.#parts.driver.isRunning && applied >= log.inMemoryAfter && isShort;
  }
}
