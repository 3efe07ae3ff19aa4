/**
 * Keeps a state that is old, or differs from that of the others, out of backups (recovery-8). The
 * regular comparisons come seconds after a change, so a backup asks for one and waits for it.
 */

import type { Index } from "@holdfast/raft";
import type { Signal } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import type { MemberCalls } from "../calls/member-calls.ts";
import { PARTS } from "../consistency/ledger-entries.ts";
import type { Upkeep } from "../self-checks/upkeep.ts";
import type { MemberMachine } from "../state/member-machine.ts";

interface Parts {
  readonly calls: MemberCalls;
  readonly machine: MemberMachine;
  readonly upkeep: Upkeep;
}

const LOOK_MS = 50;
/** Then a comparison is asked for again, as its entry may be lost. */
const AGAIN_MS = 4000;
/** A round through the largest state takes less. */
const WAIT_MS_MAX = 1_200_000;

/** All methods reject with an error that says why there is no backup. */
export class StateCheck {
  readonly #parts: Parts;
  readonly #stopped: Signal;
  /** `MemberMachine.changes` before the last comparison. */
  #comparedChanges: number | undefined;

  constructor(parts: Parts, stopped: Signal) {
    this.#parts = parts;
    this.#stopped = stopped;
  }

  /** A request that waited in the replica could be neither canceled nor given a time limit. */
  async beforeSnapshot(): Promise<void> {
    const { machine } = this.#parts;
    await this.#catchUp();
    await this.#until(() => machine.ruleOnSnapshot("scheduled-backup").kind !== "defer");
  }

  /** `isSame`: the snapshot up to `index` equals the last backup. An idle cluster stays idle. */
  async afterSnapshot(index: Index, isSame: boolean): Promise<void> {
    const { machine, upkeep } = this.#parts;
    const { changes, agreement, application } = machine;
    const { verdicts } = agreement;
    // Comparisons begin once all members have run at the same time.
    if (application.agreed === undefined || (isSame && changes === this.#comparedChanges)) return;
    const lacking = () => PARTS.filter((part) => verdicts.sharedAt[part] <= index);
    upkeep.compare(PARTS);
    await this.#until(
      () => lacking().length === 0,
      () => upkeep.compare(lacking()),
    );
    if (verdicts.wasReplacedAfter(index)) throw new Error("Its state was replaced meanwhile");
    this.#comparedChanges = changes;
  }

  async #catchUp(): Promise<void> {
    await this.#parts.calls.read(() => {}, { signal: this.#stopped });
  }

  async #until(isDone: () => boolean, askAgain?: () => void): Promise<void> {
    const { calls, machine } = this.#parts;
    const began = calls.clock.now();
    const backoff = new Backoff(calls.clock, AGAIN_MS, WAIT_MS_MAX);
    for (let againMs = backoff.next(); ; await calls.replica.pause(LOOK_MS, this.#stopped)) {
      const ruling = machine.ruleOnSnapshot("scheduled-backup");
      if (ruling.kind === "refuse") throw new Error(ruling.why);
      if (isDone()) return;
      const waitedMs = calls.clock.now() - began;
      const isOver = this.#stopped.aborted || calls.replica.status().state !== "running";
      if (isOver || waitedMs > WAIT_MS_MAX) {
        throw new Error("Its state couldn't be compared with that of the other members");
      }
      if (waitedMs < againMs) continue;
      againMs = waitedMs + backoff.next();
      await this.#catchUp();
      askAgain?.();
    }
  }
}
