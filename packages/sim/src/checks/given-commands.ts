/**
 * Which commands the state machines are given. It must be the same on every node, and a command of
 * a session must be given only once, however often it is in the log (thesis §6.3, sessions-3).
 */

import type { Entry, Index } from "@holdfast/raft";
import { decodeServiceCommand, withData } from "@holdfast/replica";
import { CheckFailed } from "../check-failed.ts";

const DIFFERS = "sessions: only some state machines are given a command";
const TWICE = "sessions: a command is applied twice";

export class GivenCommands {
  /** The entries whose command a state machine was given, with only that command as their data. */
  readonly all: Map<Index, Entry> = new Map();
  /** Entries that no state machine was given anything from. */
  readonly #others = new Set<Index>();
  /** Where the command of a session was given, by session and number. */
  readonly #places = new Map<string, Index>();

  /**
   * A node has applied `entry`. Its state machine was given `command`, or nothing. Throws
   * `CheckFailed`.
   */
  applied(entry: Entry, command: Uint8Array | undefined): void {
    const { index } = entry;
    const isKnown = this.all.has(index) || this.#others.has(index);
    if (isKnown && this.all.has(index) !== (command !== undefined)) {
      throw new CheckFailed(DIFFERS, `At index ${index}`);
    }
    if (isKnown) return;
    if (command === undefined) {
      this.#others.add(index);
      return;
    }
    this.all.set(index, withData(entry, command));
    if (entry.kind === "service") this.#givenOnce(entry);
  }

  #givenOnce({ index, data }: Entry): void {
    const id = decodeServiceCommand(data);
    if (id?.kind !== "apply") return;
    const name = `${id.session}.${id.seq}`;
    const before = this.#places.get(name);
    if (before !== undefined) {
      throw new CheckFailed(TWICE, `Command ${name} at the indexes ${before} and ${index}`);
    }
    this.#places.set(name, index);
  }
}
