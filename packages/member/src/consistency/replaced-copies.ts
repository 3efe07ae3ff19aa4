/**
 * Keeps a state or a store in a file before another one replaces it, as it may be the last good
 * one (application-16).
 */

import type { Observe } from "@holdfast/cluster";
import { textOf } from "@holdfast/cluster";
import type { Index } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Moment } from "@holdfast/replica";
import { type CopyFiles, indexIn } from "./copy-files.ts";
import type { Part } from "./ledger-entries.ts";

/**
 * A file without a suffix is never removed. `-again` stays until the next one, and `-unchecked`
 * until a majority has confirmed the snapshot that replaced it.
 */
type Suffix = "" | "-again" | "-unchecked";

/** A file from before one or more snapshots that no round has followed yet. */
interface Unchecked {
  readonly part: Part;
  readonly name: string;
  /** The last entry in the newest of those snapshots. */
  index: Index;
  /** An earlier process has written it. */
  readonly isResumed: boolean;
  /** Set once it is no longer marked as pending. */
  unmarked?: Promise<void> | undefined;
}

/** A repair within this time of the one before has the same cause, and replaces only a copy. */
const SERIES_MS = 3_600_000;
const WAY_BACK = "if that was the right one, bring it back with `holdfast member adopt --file`";

export class ReplacedCopies {
  /** Undefined: nothing is kept. */
  readonly files: CopyFiles | undefined;
  readonly #observe: Observe;
  #unchecked: Unchecked[] = [];

  constructor(files: CopyFiles | undefined, observe: Observe) {
    this.files = files;
    this.#observe = observe;
  }

  /** Like the next one, resolves with the end of a sentence. Rejects if it can't keep the part. */
  async beforeRepair(part: Part, { index, time }: Moment): Promise<string> {
    try {
      // From the files, so that a member that restarts again and again doesn't fill its disk.
      const last = (await this.files?.names(part))?.at(-1) ?? "";
      const info = await this.files?.infoOf(last).catch(() => undefined);
      const isRepeated = time < (info?.repairedAt ?? Number.NEGATIVE_INFINITY) + SERIES_MS;
      return this.#whereIs(await this.#keep(part, index, isRepeated ? "-again" : "", time));
    } catch (cause) {
      const remedy = "correct that, or give it up with `holdfast member adopt`";
      throw new Error(`its own can't be kept (${textOf(cause)}): ${remedy}`, { cause });
    }
  }

  /** An operator has decided, so a failure doesn't stop that. */
  async beforeAdoption(part: Part, index: Index): Promise<string> {
    try {
      return this.#whereIs(await this.#keep(part, index, ""));
    } catch (error) {
      return `; its own could not be kept: ${textOf(error)}`;
    }
  }

  /** The leader's state may be wrong without anyone knowing yet. Never rejects. */
  async beforeSnapshot(part: Part, index: Index, isDisputed: boolean): Promise<void> {
    if (isDisputed) {
      const where = await this.beforeAdoption(part, index);
      const what = `has fallen behind while members differed, and takes the ${part} of the leader`;
      this.#report(index, `${what}${where}: ${WAY_BACK}`);
      return;
    }
    const { files } = this;
    const last = this.#unchecked.find((one) => one.part === part && !one.isResumed);
    if (last !== undefined) last.index = index;
    if (last !== undefined || files === undefined) return;
    const name = `${part}-${index}-unchecked`;
    try {
      await files.markPending(name);
      await this.#keep(part, index, "-unchecked");
      this.#unchecked.push({ part, name, index, isResumed: false });
    } catch {
      // The log of this member already begins after the snapshot, so a failure can't stop that.
      await files.unmarkPending(name).catch(() => {});
    }
  }

  /**
   * Takes over the files that an earlier process has left before it reported on a round. They are
   * as large as the data, so the disk may have no space for a snapshot while they stay.
   */
  async resume(): Promise<void> {
    const { files } = this;
    if (files === undefined) return;
    try {
      const written = await files.names();
      for (const name of await files.pending()) {
        if (this.#unchecked.some((one) => one.name === name)) continue;
        const part = name.startsWith("store") ? "store" : "state";
        const isOurs = name.endsWith("-unchecked") && written.includes(name);
        if (isOurs) this.#unchecked.push({ part, name, index: indexIn(name), isResumed: true });
        else await files.unmarkPending(name);
      }
    } catch {
      // The files stay for the next start.
    }
  }

  /**
   * A report must wait for this, unless it is undefined. A later process wouldn't know how the
   * reported round has ended, so it must not take the files over. Never rejects.
   */
  beforeReport(lastReported: (part: Part) => Index): Promise<unknown> | undefined {
    const due = this.#unchecked.filter(({ part, index }) => lastReported(part) >= index);
    for (const one of due) one.unmarked ??= this.files?.unmarkPending(one.name).catch(() => {});
    return due.length === 0 ? undefined : Promise.all(due.map(({ unmarked }) => unmarked));
  }

  /**
   * See `VerdictsOptions`. Only the first round counts: if all merely have the same, that gives
   * them their votes back, and the next round proves no more.
   */
  settled(part: Part, index: Index, isConfirmed: boolean): void {
    const due = this.#unchecked.filter((one) => one.part === part && index >= one.index);
    this.#unchecked = this.#unchecked.filter((one) => !due.includes(one));
    for (const { name, unmarked } of due) {
      assert(name.endsWith("-unchecked"), "replaced copies: a round decides on a permanent file");
      if (unmarked === undefined) this.files?.unmarkPending(name).catch(() => {});
      if (isConfirmed) this.files?.remove(name).catch(() => {});
      else {
        const what = `has the ${part} of a snapshot that no majority could confirm independently`;
        const advice = "which you can remove if the data is right";
        this.#report(name, `${what}${this.#whereIs(name)}, ${advice}`);
      }
    }
  }

  async #keep(
    part: Part,
    index: Index,
    suffix: Suffix,
    repairedAt?: number,
  ): Promise<string | undefined> {
    const { files } = this;
    if (files === undefined) return undefined;
    const name = `${part}-${index}${suffix}`;
    const names = await files.names(part);
    // A replay meets the same entry again, with a state that is no longer the one that differed.
    if (names.includes(name)) return name;
    await files.write(part, name, repairedAt);
    const outdated = names.filter((one) => suffix === "-again" && one.endsWith(suffix));
    for (const old of outdated) await files.remove(old);
    return name;
  }

  #whereIs(name: string | undefined): string {
    return name === undefined ? "" : `; its own is in ${this.files?.pathOf(name)}`;
  }

  #report(subject: string | number, text: string): void {
    this.#observe({ kind: "set-aside", subject: String(subject), text });
  }
}
