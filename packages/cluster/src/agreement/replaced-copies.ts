/**
 * Keeps a state or a store in a file before another one replaces it, as it may be the last good
 * one, and reads such files again (application-16).
 */

import type { Index } from "@holdfast/raft";
import type { Clock, Moment } from "@holdfast/replica";
import { textOf } from "../machine/answer-bytes.ts";
import type { ApplicationMachine } from "../machine/application-machine.ts";
import type { Observe } from "../machine/machine-events.ts";
import { type Scheduled, Timers } from "../machine/timers.ts";
import { decodeChunks, encodeChunks } from "../values/value-codec.ts";
import type { Part } from "./ledger-entries.ts";
import type { Shadow, Shadows } from "./shadows.ts";

/** The folder that has the files. */
export interface CopyFolder {
  names(): Promise<readonly string[]>;
  /** For people. */
  pathOf(name: string): string;
  /** The file is whole and durable when this resolves, and doesn't exist before. */
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  read(name: string): AsyncIterable<Uint8Array>;
  remove(name: string): Promise<void>;
}

export interface ReplacedCopiesOptions {
  /** Undefined: nothing is kept. */
  readonly folder: CopyFolder | undefined;
  readonly shadows: Shadows;
  readonly clock: Clock;
  readonly observe: Observe;
}

/**
 * A file without a suffix is never removed. `-again` stays until the next one, and `-unchecked`
 * until a majority has confirmed the snapshot that replaced it.
 */
type Suffix = "" | "-again" | "-unchecked";
type SavedTimers = [version: number, timers: Scheduled[]];

/** A repair within this time of the one before has the same cause, and replaces only a copy. */
const SERIES_MS = 3_600_000;
const FILE_NAME = /^(state|store)-\d+/;

export class ReplacedCopies {
  readonly #options: ReplacedCopiesOptions;
  readonly #repairedAt = { state: Number.NEGATIVE_INFINITY, store: Number.NEGATIVE_INFINITY };
  /** The files from before snapshots, up to the one at `index`, that no round has followed yet. */
  readonly #unchecked = new Map<Part, { readonly name: string; readonly index: Index }>();

  constructor(options: ReplacedCopiesOptions) {
    this.#options = options;
  }

  /** Like the next one, resolves with the end of a sentence. Rejects if it can't keep the part. */
  async beforeRepair(part: Part, index: Index): Promise<string> {
    const now = this.#options.clock.now();
    const isRepeated = now < this.#repairedAt[part] + SERIES_MS;
    const name = await this.#keep(part, index, isRepeated ? "-again" : "").catch((cause) => {
      const remedy = "correct that, or give it up with `holdfast member adopt`";
      throw new Error(`its own can't be kept (${textOf(cause)}): ${remedy}`, { cause });
    });
    this.#repairedAt[part] = now;
    return this.#whereIs(name);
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
      this.#report(index, `has fallen behind, and takes the ${part} of the leader${where}`);
      return;
    }
    // The log of this member already begins after the snapshot, so a failure can't stop that.
    const name =
      this.#unchecked.get(part)?.name ??
      (await this.#keep(part, index, "-unchecked").catch(() => undefined));
    if (name !== undefined) this.#unchecked.set(part, { name, index });
  }

  /**
   * See `VerdictsOptions`. Only the first round counts: if all merely have the same, that gives
   * them their votes back, and the next round proves no more.
   */
  settled(part: Part, index: Index, isConfirmed: boolean): void {
    const kept = this.#unchecked.get(part);
    if (kept === undefined || index < kept.index) return;
    const { name } = kept;
    this.#unchecked.delete(part);
    if (isConfirmed) this.#remove(name).catch(() => {});
    else {
      const what = `has the ${part} of a snapshot that no majority could confirm independently`;
      this.#report(
        name,
        `${what}${this.#whereIs(name)}, which you can remove if the data is right`,
      );
    }
  }

  /** Reads a file, by its name or path. Rejects with an error that says what is wrong with it. */
  async load(file: string, at: Moment): Promise<{ part: Part; name: string; shadow: Shadow }> {
    const { folder, shadows } = this.#options;
    const all = (await folder?.names()) ?? [];
    const names = all.filter((one) => FILE_NAME.test(one));
    const name = names.find((one) => one === file || folder?.pathOf(one) === file);
    if (folder === undefined || name === undefined) {
      throw new Error(`it isn't in ${folder?.pathOf("")}, which has ${names.join(", ") || "none"}`);
    }
    const shadow = shadows.create();
    if (name.startsWith("store")) {
      await shadow.store.restore(shadows.inTurns(folder.read(name)));
      return { part: "store", name, shadow };
    }
    const { application } = shadows.own;
    // Version 0.3 has kept only the state.
    const [version, timers] = all.includes(timersOf(name))
      ? ((await decodeChunks(folder.read(timersOf(name)))) as SavedTimers)
      : savedTimersOf(application);
    await shadow.application.restore(shadows.inTurns(folder.read(name)), at, version);
    shadow.application.timers = new Timers(timers);
    shadow.application.follow(application);
    return { part: "state", name, shadow };
  }

  async #keep(part: Part, index: Index, suffix: Suffix): Promise<string | undefined> {
    const { folder, shadows } = this.#options;
    if (folder === undefined) return undefined;
    const { application, store } = shadows.own;
    const name = `${part}-${index}${suffix}`;
    const names = await folder.names();
    // A replay meets the same entry again, with a state that is no longer the one that differed.
    if (names.includes(name)) return name;
    if (part === "state") {
      await folder.write(timersOf(name), shadows.inTurns(encodeChunks(savedTimersOf(application))));
    }
    const chunks = (part === "state" ? application : store).snapshot(() => {});
    await folder.write(name, shadows.inTurns(chunks));
    const isOutdated = (one: string): boolean => one.startsWith(part) && one.endsWith("-again");
    if (suffix === "-again") for (const old of names.filter(isOutdated)) await this.#remove(old);
    return name;
  }

  async #remove(name: string): Promise<void> {
    for (const one of new Set([name, timersOf(name)])) await this.#options.folder?.remove(one);
  }

  #whereIs(name: string | undefined): string {
    return name === undefined ? "" : `; its own is in ${this.#options.folder?.pathOf(name)}`;
  }

  #report(subject: string | number, text: string): void {
    this.#options.observe({ kind: "set-aside", subject: String(subject), text });
  }
}

/** The state has a file to itself, so that the application's `restore` can read it. */
function timersOf(name: string): string {
  return name.replace(/^state/, "timers");
}

function savedTimersOf({ savedVersion, timers }: ApplicationMachine): SavedTimers {
  return [savedVersion, timers.all()];
}
