/**
 * Saves the application's state when commands have stopped, and when the member closes, so that the
 * next start doesn't depend on the code that replays the log (application-20).
 */

import { settles, textOf } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import { DiskError } from "@holdfast/replica";
import type { MemberCalls } from "../calls/member-calls.ts";
import { encodeState, hashState, writeStateFile } from "../consistency/state-file.ts";
import type { MemberMachine } from "../state/member-machine.ts";

/** Commands have stopped if there was none for this long. */
const QUIET_MS = 200;
/** The pause after a save is its size divided by this rate, so a trickle of commands is cheap. */
const BYTES_PER_MS = 100;
const REST_MS_MIN = 500;
/** After a hash, or a save that was canceled, the pause is this many times as long as it took. */
const REST_PER_WORK = 40;
/** `close` waits this long for a save. */
const CLOSE_MS = 3000;
/** It doesn't begin a snapshot of the whole member if the last one was larger. */
const CLOSE_BYTES_MAX = 32 << 20;

export class StateSaver {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  #saving: Promise<void> | undefined;
  /** The last change that `look` has seen, and when it will be old enough. */
  #seen: Index = 0;
  #quietAt = 0;
  #restedAt = Number.NEGATIVE_INFINITY;
  /** A save that fails is tried again only after the next change, or at the close. */
  #tried: Index = 0;
  #isTooLarge = false;
  #isClosing = false;
  #isStopped = false;

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#machine = machine;
  }

  /** Starts a save if one is due. Returns when to look again. */
  look(now: number): number {
    const { index } = this.#machine.agreement.record;
    if (index === this.#tried || !this.#isDue) return Number.POSITIVE_INFINITY;
    if (index !== this.#seen || this.#saving !== undefined) this.#quietAt = now + QUIET_MS;
    this.#seen = index;
    const dueAt = Math.max(this.#quietAt, this.#restedAt);
    if (now < dueAt) return dueAt;
    // Commands that wait for a snapshot haven't stopped, and a save would make them wait longer.
    if (this.#calls.replica.status().snapshotProgress?.kind === "taking") return now + QUIET_MS;
    void this.#save();
    return Number.POSITIVE_INFINITY;
  }

  /** A state that is too large for the file needs the replica, so this comes before that stops. */
  async beforeClose(): Promise<void> {
    this.#isClosing = true;
    if (this.#isAlone) await this.#finish(true);
  }

  /** The replica has applied its last entry. Without `isOrderly`, no save begins any more. */
  async close(isOrderly: boolean): Promise<void> {
    this.#isStopped = !isOrderly;
    await this.#finish(isOrderly && !(this.#isTooLarge && this.#isAlone));
    this.#isStopped = true;
  }

  get #isAlone(): boolean {
    return this.#calls.replica.releases.size === 0;
  }

  get #isDue(): boolean {
    const { record, saved } = this.#machine.agreement;
    if (record.index <= saved.index || !record.isCurrent || this.#isStopped) return false;
    if (this.#machine.ruleOnSnapshot("state-file").kind !== "take") return false;
    const { snapshotIndex, isDiskFull, state } = this.#calls.replica.status();
    return record.index > snapshotIndex && !isDiskFull && state !== "failed";
  }

  async #finish(maySave: boolean): Promise<void> {
    const saved = (async () => {
      await this.#saving;
      if (maySave && this.#isDue) await this.#save();
    })();
    await settles(this.#calls.clock, saved, { timeoutMs: CLOSE_MS });
  }

  /** Never rejects. */
  #save(): Promise<void> {
    const { clock } = this.#calls;
    const began = clock.now();
    this.#tried = this.#machine.agreement.record.index;
    this.#saving ??= this.#write()
      .catch((error: unknown) => this.#failed(error))
      .then((bytes) => {
        const now = clock.now();
        const restMs = bytes === undefined ? REST_PER_WORK * (now - began) : bytes / BYTES_PER_MS;
        this.#restedAt = now + Math.max(REST_MS_MIN, restMs);
        this.#saving = undefined;
      });
    return this.#saving;
  }

  /** Resolves with the size of a saved state. Commands don't wait: one that comes cancels it. */
  async #write(): Promise<number | undefined> {
    const { application, agreement, changes } = this.#machine;
    const { record, saved, shadows, start } = agreement;
    const { index, results } = record;
    const version = application.savedVersion;
    const isOutdated = (): boolean => this.#machine.changes !== changes || this.#isStopped;
    // The state may have shrunk. A snapshot saves it anyway, but a hash doesn't.
    const chunks =
      this.#isTooLarge && this.#mayTakeSnapshot
        ? undefined
        : await encodeState(application, shadows, isOutdated);
    if (isOutdated() || start === undefined) return undefined;
    this.#isTooLarge = chunks === undefined;
    if (this.#isTooLarge && this.#mayTakeSnapshot) return await this.#snapshot();
    const state = chunks ?? (await hashState(application, shadows, isOutdated));
    if (state === undefined) return undefined;
    record.spans.cut();
    await writeStateFile(start, { index, version, results, state });
    saved.index = index;
    return chunks?.reduce((bytes, { length }) => bytes + length, 0);
  }

  /** Among several members, a snapshot would hide changed code, and drop log that others need. */
  get #mayTakeSnapshot(): boolean {
    const { state, snapshotBytes } = this.#calls.replica.status();
    const isTooSlow = this.#isClosing && snapshotBytes > CLOSE_BYTES_MAX;
    return this.#isAlone && state === "running" && !isTooSlow;
  }

  async #snapshot(): Promise<number | undefined> {
    const { replica } = this.#calls;
    if (!this.#isDue) return undefined;
    await this.#machine.snapshots?.request("large-state");
    return replica.status().snapshotBytes;
  }

  /** The replica reports a snapshot that fails, and the checks a state that can't be stored. */
  #failed(error: unknown): undefined {
    if (!(error instanceof DiskError)) return;
    const text = `could not save its state, so its next start needs the same commands: ${textOf(error)}`;
    this.#machine.observe({ kind: "saved-state", subject: "save", text });
  }
}
