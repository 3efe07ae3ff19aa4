/**
 * The entries that are committed, but that the state machine of this node has yet to apply. A
 * caller that can't wait for the machine may work out from them what its command will come to.
 */

import type { Entry } from "@holdfast/raft";
import type { Driver } from "../driver/driver.ts";
import type { Moment } from "../machine/machine.ts";
import { encodeServiceCommand } from "../sessions/service-command.ts";
import type { Ticks } from "../sessions/tick.ts";

/** Reading more would block the event loop. */
const ENTRIES_MAX = 50_000;

export class Backlog {
  readonly #driver: Driver;
  readonly #ticks: Pick<Ticks, "logTimeMs">;

  constructor(driver: Driver, ticks: Pick<Ticks, "logTimeMs">) {
    this.#driver = driver;
    this.#ticks = ticks;
  }

  /** The age of the oldest of these entries, in ms of log time. Infinity if it isn't in memory. */
  get ageMs(): number {
    const { log, applied, commit } = this.#driver.raft;
    if (applied >= commit) return 0;
    if (applied < log.inMemoryAfter) return Number.POSITIVE_INFINITY;
    return this.#ticks.logTimeMs - log.at(applied + 1).time;
  }

  /**
   * Appends commands outside of any session, so that the machine gets them if they are committed.
   * Without commands it appends a tick. Returns the last new entry, or undefined if this node can't
   * append now. The limit on bytes that wait for the machine doesn't apply: the commands are small.
   */
  append(commands: readonly Uint8Array[]): Moment | undefined {
    if (!this.#isReadable) return undefined;
    const result = this.#driver.stepUnlimited(
      commands.length > 0
        ? { kind: "propose", commands }
        : {
            kind: "propose",
            commands: [encodeServiceCommand({ kind: "tick" })],
            entryKind: "service",
          },
    );
    return result.ok ? this.#driver.raft.log.at(result.last) : undefined;
  }

  /**
   * All entries of the backlog, once the entry from `append` is committed. The machine may have
   * begun with the first ones. Undefined if they can't be read, or if the term has ended.
   */
  including({ index, term }: Moment): readonly Entry[] | "uncommitted" | undefined {
    const { raft } = this.#driver;
    if (raft.term !== term || raft.role.kind !== "leader" || !this.#isReadable) return undefined;
    if (raft.commit < index) return "uncommitted";
    return raft.applied < raft.commit ? raft.log.slice(raft.applied + 1, raft.commit) : [];
  }

  get #isReadable(): boolean {
    const { log, applied } = this.#driver.raft;
    const isShort = log.lastIndex - applied <= ENTRIES_MAX;
    return this.#driver.isRunning && applied >= log.inMemoryAfter && isShort;
  }
}
