/** How a state gets the version that the log asks for (application-8, application-9). */

import { shown } from "../known-options.ts";
import { atOnce } from "../steps.ts";
import { decodeInSteps, decodeState, encodeChunksFor } from "../values/value-codec.ts";
import { ValueError } from "../values/value-errors.ts";
import { textOf } from "./answer-bytes.ts";
import { decodeCall } from "./call-bytes.ts";
import { ATOMIC_FORMAT, OWNING_FORMAT } from "./command-context.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import { type MachineEvent, type Observe, upgradeFailed } from "./machine-events.ts";
import type { Release } from "./release.ts";
import { Timers } from "./timers.ts";
import { STATE, type UpgradeEntry, type Version } from "./version.ts";

/** What `upgrade` may change. */
export interface Upgradable {
  readonly current: GuardedState;
  readonly timers: Timers;
}

/** What a switch has made of them, or what has made it fail. */
export type Upgraded = Upgradable | { readonly thrown: unknown };

/** A change of the version. */
export interface Switch {
  readonly target: Version;
  readonly entry: UpgradeEntry | undefined;
}

/** Keys that a warning names. */
const KEYS_MAX = 3;

/**
 * Converts the state with each `upgrade` on the way, unless that is `prepared` already. Returns
 * `old` if one of them fails.
 */
export function raised(
  old: Upgradable,
  change: Switch,
  observe: Observe,
  prepared?: Upgraded,
): Upgradable {
  const { current, timers } = old;
  const { target } = change;
  if (target === current.version) return old;
  const outcome =
    prepared ?? atOnce(trial(old, change)) ?? atOnce(attempted(change, timers, current));
  if (!("thrown" in outcome)) return outcome;
  const { thrown } = outcome;
  observe({ ...upgradeFailure(current.version.number, target.number, textOf(thrown)), thrown });
  return old;
}

/**
 * Runs `upgrade` on a copy. Undefined if the state can't be copied. It yields while it copies, and
 * the state must stay the same until it returns.
 */
export function* trial(
  { current, timers }: Upgradable,
  change: Switch,
): Generator<void, Upgraded | undefined> {
  const copy = change.target === current.version ? undefined : yield* workingCopy(current, change);
  if (copy instanceof ValueError) return { thrown: copy };
  return copy && (yield* attempted(change, timers, copy, copy !== current));
}

/** Whether an entry of this format copies a state of any size on its way to `target`. */
export function needsCopy({ version }: GuardedState, target: Version, format = 0): boolean {
  const hasUpgrade = target.upgradesAfter(version.number).length > 0;
  return format >= ATOMIC_FORMAT && version.isPlain && hasUpgrade;
}

export function upgradeFailure(running: number, target: number, message: string): MachineEvent {
  const text = upgradeFailed(running, `: ${message}`);
  return { kind: "upgrade-failed", subject: String(target), text };
}

/** The timers stay until they are due, so that a release with their command can still save them. */
export function reportOrphans(timers: Timers, agreed: Release, observe: Observe): void {
  const orphans = new Map<string, string[]>();
  for (const { key, call } of timers.sorted()) {
    const command = decodeCall(call)?.name ?? "";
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

/**
 * A state that the switch may spoil, or the reason why it has to fail. Undefined if there is no
 * such state, so that `upgrade` gets the state itself. Before format 7, large ones weren't copied.
 */
function* workingCopy(
  state: GuardedState,
  { target, entry }: Switch,
): Generator<void, GuardedState | ValueError | undefined> {
  const { version } = state;
  if (!version.isPlain || (entry?.format ?? 0) < ATOMIC_FORMAT) {
    const bytes = state.bytes(MEDIUM_BYTES);
    return bytes && new GuardedState(version, decodeState(bytes) as object);
  }
  if (!needsCopy(state, target, entry?.format)) return state;
  try {
    const value = yield* decodeInSteps(encodeChunksFor(state.value, STATE));
    return new GuardedState(version, value as object);
  } catch (error) {
    // Any other error is this process's own, and must not decide how the entry ends.
    if (error instanceof ValueError) return error;
    throw error;
  }
}

/**
 * `upgrade` may have stored a constant, perhaps a frozen one. A member that restores a snapshot has
 * a copy of it instead, so all members get one (application-26). Before format 8, and if the new
 * version isn't atomic, only a small state is copied.
 */
function* attempted(
  { target, entry }: Switch,
  timers: Timers,
  given: GuardedState,
  isCopy = false,
): Generator<void, Upgraded> {
  const { format = 0, isAtomic = false } = entry ?? {};
  const hasUpgrade = target.upgradesAfter(given.version.number).length > 0;
  const isOwned = format >= OWNING_FORMAT && isAtomic && target.isPlain && hasUpgrade;
  const isCopied = isOwned || needsCopy(given, target, format);
  const upgraded = converted({ current: given, timers }, target, entry);
  // This frees what the new state doesn't use, before that is copied.
  if (isCopy) given.value = {};
  if ("thrown" in upgraded) return upgraded;
  // No journal has seen the values that come from `upgrade`, or from a version that isn't atomic.
  if (isAtomic && format < OWNING_FORMAT && target.isPlain) yield* upgraded.current.reviewFlaw();
  if (!isCopied) return upgraded;
  const chunks = yield* upgraded.current.chunks(isOwned ? Number.POSITIVE_INFINITY : MEDIUM_BYTES);
  if (chunks instanceof ValueError) return isOwned ? { thrown: chunks } : upgraded;
  if (chunks !== undefined) yield* upgraded.current.load(chunks);
  return upgraded;
}

/** Leaves the old timers as they are, in case an `upgrade` throws. */
function converted(old: Upgradable, target: Version, entry: UpgradeEntry | undefined): Upgraded {
  const timers = new Timers(old.timers.all());
  let { version, value } = old.current;
  try {
    while (version !== target) {
      const next = target.for(version.number + 1);
      value = next.upgradedAt(entry, value, version.number, timers);
      version = next;
    }
    const current = new GuardedState(target, value);
    current.needsThaw = old.current.needsThaw;
    const thrown = current.flaw();
    return thrown ? { thrown } : { current, timers };
  } catch (thrown) {
    return { thrown };
  }
}
