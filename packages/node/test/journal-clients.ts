/** Clients that write to a journal, record the outcomes, and compare them with the final state. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "@holdfast/raft";
import { NotCommittedError, OutcomeUnknownError } from "@holdfast/replica";
import type { JournalCluster } from "./journal-cluster.ts";

/** The line number of a command, or "refused" if it was certainly not applied. */
type Outcome = number | "refused" | "unknown";

export class JournalClients {
  readonly #cluster: JournalCluster;
  readonly #timeoutMs: number;
  readonly #outcomes = new Map<string, Outcome>();

  constructor(cluster: JournalCluster, timeoutMs = 500) {
    this.#cluster = cluster;
    this.#timeoutMs = timeoutMs;
  }

  /** Commands whose outcome is unknown. */
  get unknown(): number {
    return [...this.#outcomes.values()].filter((one) => one === "unknown").length;
  }

  /** Runs a client on each node for `ms`. */
  writeFor(ms: number): Promise<void> {
    const end = performance.now() + ms;
    return this.writeWhile(() => performance.now() < end);
  }

  /** Runs a client on each node until `isOn` returns false. */
  async writeWhile(isOn: () => boolean): Promise<void> {
    const write = async (id: NodeId): Promise<void> => {
      for (let n = 0; isOn(); n++) {
        await this.#write(id, `${id}/${n}`);
        await sleep(5);
      }
    };
    await Promise.all(this.#cluster.ids.map(write));
  }

  /** Checks that each node accepts a command within `ms`. Returns the time of the slowest one. */
  async writeWithin(ms: number): Promise<number> {
    const begun = performance.now();
    const write = async (id: NodeId): Promise<void> => {
      for (let n = 0; typeof (await this.#write(id, `last/${id}/${n}`)) !== "number"; n++) {
        assert.ok(
          performance.now() - begun < ms,
          `member ${id} accepts no command within ${ms} ms`,
        );
        await sleep(20);
      }
    };
    await Promise.all(this.#cluster.ids.map(write));
    return performance.now() - begun;
  }

  /**
   * Checks that acknowledged commands are present, refused ones are absent, and none is duplicated.
   */
  check(lines: readonly string[]): void {
    assert.equal(new Set(lines).size, lines.length, "a command was applied twice");
    for (const [text, outcome] of this.#outcomes) {
      if (outcome === "refused")
        assert.ok(!lines.includes(text), `${text} was refused but is present`);
      else if (outcome !== "unknown") assert.equal(lines[outcome - 1], text, "acknowledged");
    }
  }

  summary(): string {
    const outcomes = [...this.#outcomes.values()];
    const count = (kind: Outcome): number => outcomes.filter((one) => one === kind).length;
    return `${outcomes.length} commands, ${count("refused")} refused, ${count("unknown")} unknown`;
  }

  async #write(id: NodeId, text: string): Promise<Outcome> {
    let outcome: Outcome;
    try {
      outcome = (await this.#cluster.node(id).propose(text, { timeoutMs: this.#timeoutMs })).result;
    } catch (error) {
      if (error instanceof NotCommittedError) outcome = "refused";
      else if (error instanceof OutcomeUnknownError) outcome = "unknown";
      else throw error;
    }
    this.#outcomes.set(text, outcome);
    return outcome;
  }
}
