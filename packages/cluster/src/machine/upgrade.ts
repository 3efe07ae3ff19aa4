/** How a state gets the version that the log asks for (application-8, application-9). */

import { ConfigError } from "@holdfast/raft";
import { shown } from "../known-options.ts";
import { decodeState } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import { type LoggedRelease, pendingIn } from "./command-context.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import { secondConversion, TRIAL_BYTES_MAX } from "./inherited.ts";
import { type MachineEvent, type Observe, upgradeFailed } from "./machine-events.ts";
import type { Release } from "./release.ts";
import { Timers } from "./timers.ts";
import type { UpgradeEntry, Version } from "./version.ts";

/** What `upgrade` may change. */
export interface Upgradable {
  readonly current: GuardedState;
  readonly timers: Timers;
}

/** What the entry that begins a cluster's state has. */
export interface Founding extends Pick<LoggedRelease, "format"> {
  /** The state of a new cluster. */
  readonly first?: Uint8Array | undefined;
}

/** Keys that a warning names. */
const KEYS_MAX = 3;

/**
 * The state before the first command: `logged`, if the log has it, whatever `state()` returns
 * today. `unused` is what `newest` has returned.
 */
export function firstState(
  newest: Version,
  unused: GuardedState,
  number: number,
  { first: logged, format }: Founding,
  observe: Observe,
): GuardedState {
  const version = newest.for(number);
  const own = version === newest ? unused : new GuardedState(version, version.firstState());
  if (logged === undefined || !version.isPlain) return own;
  const old = decodeState(logged) as object;
  const mistake = loadingMistake(version, old, number);
  if (format && mistake) throw mistake;
  const state = version.upgraded(old, number);
  const [added] = Object.keys(own.value).filter((name) => !Object.hasOwn(state, name));
  if (added !== undefined) {
    const remedy = "raise the version and add it in upgrade, or start with empty directories";
    const text = `ignores ${added} of state(), as the cluster began without it: ${remedy}`;
    observe({ kind: "first-state", subject: added, text });
  }
  return new GuardedState(version, state, mistake);
}

/** Converts the state with each `upgrade` on the way. Returns `old` if one of them fails. */
export function raised(
  newest: Version,
  old: Upgradable,
  number: number,
  entry: UpgradeEntry | undefined,
  observe: Observe,
): Upgradable {
  const { current, timers } = old;
  const target = newest.for(number);
  if (target === current.version) return old;
  try {
    return converted({ current: copyOf(current) ?? current, timers }, target, entry);
  } catch (thrown) {
    observe({ ...upgradeFailure(current.version.number, target.number, textOf(thrown)), thrown });
    return old;
  }
}

/** Runs `upgrade` on a copy, to see what it throws. Undefined if the state can't be copied. */
export function trial(
  newest: Version,
  { current, timers }: Upgradable,
  number: number,
  entry: UpgradeEntry | undefined,
): { readonly failure?: string } | undefined {
  const failure = repeatedUpgrade(newest, { current, timers }, number, entry);
  if (failure !== undefined) return { failure };
  const target = newest.for(number);
  const copy = target === current.version ? undefined : copyOf(current);
  if (copy === undefined) return undefined;
  try {
    converted({ current: copy, timers }, target, entry);
    return {};
  } catch (thrown) {
    return { failure: textOf(thrown) };
  }
}

/** Why an inherited `upgrade` on the way to version `number` must not run. Changes nothing. */
export function repeatedUpgrade(
  newest: Version,
  old: Upgradable,
  number: number,
  entry: UpgradeEntry | undefined,
): string | undefined {
  const target = newest.for(number);
  if (target.number !== number) return undefined;
  for (let from = old.current.version; from.number < number; from = target.for(from.number + 1)) {
    const next = target.for(from.number + 1);
    if (next.upgradeSource(from.number) === undefined) continue;
    const { current, timers = old.timers } = preview(old, from, entry);
    const failure = secondConversion(next, from.number, current, timers);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/**
 * A machine that lacks version `from` converts a state as it loads it, and has no older code to
 * stay with. So if its `upgrade` is inherited, or was written for the state of another version,
 * the member refuses to start, with this error.
 */
export function loadingMistake(version: Version, state: object, from: number): Error | undefined {
  if (version.isDerived && version.converts(from)) {
    const what = `converts version ${version.previous?.number}, but the data has version ${from}`;
    const remedy = `derive version ${version.number} from version ${from}`;
    return new ConfigError("machine.upgrade", `${what}: ${remedy}`);
  }
  const why = secondConversion(version, from, new GuardedState(version, state), new Timers());
  return why === undefined ? undefined : new ConfigError("machine.upgrade", why);
}

export function upgradeFailure(running: number, target: number, message: string): MachineEvent {
  const text = upgradeFailed(running, `: ${message}`);
  return { kind: "upgrade-failed", subject: String(target), text };
}

/** The timers stay until they are due, so that a release with their command can still save them. */
export function reportOrphans(timers: Timers, agreed: Release, observe: Observe): void {
  const orphans = new Map<string, string[]>();
  for (const [key, { command }] of pendingIn(timers, 0)) {
    if (agreed.commands.has(command)) continue;
    const keys = orphans.get(command) ?? [];
    orphans.set(command, keys);
    keys.push(key);
  }
  for (const [command, keys] of orphans) {
    const more = keys.length > KEYS_MAX ? ` and ${keys.length - KEYS_MAX} more` : "";
    const named = keys.slice(0, KEYS_MAX).map((key) => JSON.stringify(key));
    const why = `version ${agreed.version} has no command ${shown(command)}`;
    const remedy = "add it before they are due, or carry them over in the next upgrade";
    const text = `will drop timers (${named.join(", ")}${more}), as ${why}: ${remedy}`;
    observe({ kind: "orphaned-timers", subject: command, text });
  }
}

/** The state as it will be at `version`. Empty if that can't be tried. */
function preview(old: Upgradable, version: Version, entry?: UpgradeEntry): Partial<Upgradable> {
  if (version === old.current.version) return old;
  const current = copyOf(old.current, TRIAL_BYTES_MAX);
  try {
    return current ? converted({ current, timers: old.timers }, version, entry) : {};
  } catch {
    return {};
  }
}

/** `upgrade` may change its argument. Copying a large state would hold up the member too long. */
function copyOf(state: GuardedState, bytesMax = MEDIUM_BYTES): GuardedState | undefined {
  const bytes = state.bytes(bytesMax);
  return bytes && new GuardedState(state.version, decodeState(bytes) as object);
}

/** Leaves the old timers as they are, in case an `upgrade` throws. */
function converted(old: Upgradable, target: Version, entry: UpgradeEntry | undefined): Upgradable {
  const timers = new Timers(old.timers.all());
  let { version, value } = old.current;
  while (version !== target) {
    const next = target.for(version.number + 1);
    value = next.upgradedAt(entry, value, version.number, timers);
    version = next;
  }
  const current = new GuardedState(target, value);
  const flaw = current.flaw();
  if (flaw !== undefined) throw flaw;
  return { current, timers };
}
