/** The versions of a declared machine: itself, and those that it names as `previous`. */

import { decodeChunks, encodeAhead, encodeChunksFor } from "../values/value-codec.ts";
import type { Purpose } from "../values/value-errors.ts";
import { withAmbient } from "./ambient.ts";
import { type AnyMachine, checkState } from "./check-machine.ts";
import { type LoggedRelease, type Occasion, upgradeContextOf } from "./command-context.ts";
import type { Schema } from "./inputs.ts";
import type { UpgradeAt } from "./machine.ts";
import { followsPlaceholder } from "./old-data/placeholder.ts";
import { weakHash } from "./random.ts";
import type { Release } from "./release.ts";
import { type Fields, fieldsOf } from "./state-fields.ts";
import type { Timers } from "./timers.ts";

type AnyFunction = (...all: unknown[]) => unknown;

/** For snapshots that members without a ledger can read. */
export const OLD_STATE: Purpose = {
  root: "state",
  refusal: "can't be stored",
  remedy: "use plain data, or give snapshot and restore",
};
export const STATE: Purpose = { ...OLD_STATE, isState: true };

/** The entry at which `upgrade` runs. Without one it gets no `at`, as in version 0.3. */
export type UpgradeEntry = Pick<Occasion, "moment" | "indexOffset" | "date" | "keyedHash"> &
  Pick<LoggedRelease, "format" | "seed" | "isAtomic">;
/** Stands for an entry where `upgrade` runs outside the log. */
export const START: UpgradeEntry = {
  moment: { index: 0, term: 0, time: 0 },
  indexOffset: 0,
  date: 0,
  keyedHash: weakHash,
};

/**
 * A `state` that `nextVersion` has made has its `upgrade` here. All copies of the package share it.
 */
export const UPGRADED_BY: symbol = Symbol.for("holdfast.upgradedBy");

export class Version {
  readonly number: number;
  readonly declared: AnyMachine;
  /** By name, without what every object inherits. */
  readonly commands: ReadonlyMap<string, AnyFunction>;
  readonly queries: ReadonlyMap<string, AnyFunction>;
  readonly inputs: ReadonlyMap<string, Schema>;
  /** Its state is plain data, which the codec stores. */
  readonly isPlain: boolean;
  readonly previous: Version | undefined;
  #fields: Fields | undefined;

  constructor(declared: AnyMachine) {
    this.number = declared.version ?? 1;
    this.declared = declared;
    this.commands = new Map(Object.entries(declared.commands));
    this.queries = new Map(Object.entries(declared.queries ?? {}));
    this.inputs = new Map(Object.entries(declared.inputs ?? {}));
    this.isPlain = declared.snapshot === undefined;
    const previous = followsPlaceholder(declared) ? undefined : declared.previous;
    this.previous = previous && new Version(previous);
  }

  /** The fields that `state()` has returned at its first call. */
  get fields(): Fields {
    if (this.#fields === undefined) this.firstState();
    return this.#fields ?? "any";
  }

  /** Whether this version becomes atomic if it begins now. Once it runs, the ledger decides. */
  get wantsAtomic(): boolean {
    return this.isPlain && this.declared.atomic !== false;
  }

  /** Whether `state` was given for this version, and doesn't follow from the version before. */
  get hasOwnState(): boolean {
    const { state, upgrade, previous } = this.declared;
    if (upgrade === undefined) return state !== previous?.state;
    return Reflect.get(state, UPGRADED_BY) !== upgrade;
  }

  /** The names of the commands in this version and in those before. */
  get allCommands(): readonly string[] {
    return [...this.commands.keys(), ...(this.previous?.allCommands ?? [])];
  }

  /** The oldest version that can take a state of version `number`; this one if none can. */
  for(number: number): Version {
    const { previous } = this;
    return previous !== undefined && previous.number >= number ? previous.for(number) : this;
  }

  /** Whether the command differs from version `since`. True if the code lacks that version. */
  hasReplaced(name: string, since: number): boolean {
    if (since >= this.number || !this.commands.has(name)) return false;
    const old = this.for(since);
    return old.number > since || old.commands.get(name) !== this.commands.get(name);
  }

  /** The versions up to this one whose `upgrade` a state of version `from` needs, oldest first. */
  upgradesAfter(from: number): number[] {
    const earlier = this.previous?.upgradesAfter(from) ?? [];
    return this.converts(from) ? [...earlier, this.number] : earlier;
  }

  /** The validator of a command or query. Undefined if the function also runs without one. */
  validatorOf(call: unknown): Schema | undefined {
    const uses = [...this.commands, ...this.queries].filter(([, one]) => one === call);
    const schemas = uses.map(([name]) => this.inputs.get(name));
    return schemas.includes(undefined) ? undefined : schemas[0];
  }

  firstState(): object {
    const state = this.declared.state();
    checkState(state, "state");
    this.#fields ??= fieldsOf(state);
    return state;
  }

  /** Whether `upgraded` runs code of the application. */
  converts(from: number): boolean {
    return from < this.number && this.declared.upgrade !== undefined;
  }

  /** Converts a state that version `from` has left, unless that is this one. */
  upgraded(state: object, from: number, at?: UpgradeAt): object {
    const { upgrade } = this.declared;
    if (from >= this.number || upgrade === undefined) return state;
    const converted = upgrade(state, from, at);
    checkState(converted, "upgrade");
    return converted;
  }

  /** Like `upgraded`, at an entry of the log, where `upgrade` may also change the timers. */
  upgradedAt(entry: UpgradeEntry | undefined, state: object, from: number, timers: Timers): object {
    return this.during(entry, timers, (at) => this.upgraded(state, from, at));
  }

  /** Gives `run` the third argument of `upgrade`, which works only until `run` returns. */
  during<T>(entry: UpgradeEntry | undefined, timers: Timers, run: (at?: UpgradeAt) => T): T {
    const { number } = this;
    const agreed = {
      version: number,
      commands: new Set(this.commands.keys()),
      format: entry?.format,
      seed: entry?.seed,
    };
    const at = entry && { ...entry, version: number, nth: number, agreed, timers, isRunning: true };
    try {
      return at === undefined ? run() : withAmbient(at, () => run(upgradeContextOf(at)));
    } finally {
      if (at !== undefined) at.isRunning = false;
    }
  }

  /** Without `pause`, nothing is read ahead. With it, at most `bytesMax`: see `Ahead`. */
  snapshot(
    state: object,
    resume: () => void,
    purpose: Purpose,
    pause?: () => Promise<void>,
    bytesMax?: number,
  ): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    const { snapshot } = this.declared;
    const own = snapshot?.(state, resume);
    if (pause === undefined || !purpose.isState) return own ?? encodeChunksFor(state, purpose);
    return own ?? encodeAhead(state, purpose, { resume, pause, bytesMax });
  }

  /** Reads a snapshot that version `from` has taken. `upgraded` then converts the result. */
  async restore(chunks: AsyncIterable<Uint8Array>, from: number): Promise<object> {
    const { restore } = this.declared;
    const stored = await (restore?.(chunks, from) ?? decodeChunks(chunks));
    checkState(stored, "restore");
    return stored as object;
  }
}

export function releaseOf(newest: Version): Release {
  const release = { version: newest.number, commands: new Set(newest.allCommands) };
  if (newest.declared.activation !== "manual") return release;
  const manualVersions = [newest.number];
  for (let one = newest.previous; one; one = one.previous) manualVersions.push(one.number);
  return { manualVersions, ...release };
}
