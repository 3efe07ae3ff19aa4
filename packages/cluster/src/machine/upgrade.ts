/** How a state gets the version that the log asks for (application-8, application-9). */

import { shown } from "../known-options.ts";
import { decodeState } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import { pendingIn } from "./command-context.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import { type MachineEvent, type Observe, upgradeFailed } from "./machine-events.ts";
import type { Release } from "./release.ts";
import { Timers } from "./timers.ts";
import type { UpgradeEntry, Version } from "./version.ts";

/** What `upgrade` may change. */
export interface Upgradable {
  readonly current: GuardedState;
  readonly timers: Timers;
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
  logged: Uint8Array | undefined,
  observe: Observe,
): GuardedState {
  const version = newest.for(number);
  const own = version === newest ? unused : new GuardedState(version, version.firstState());
  if (logged === undefined || !version.isPlain) return own;
  const state = version.upgraded(decodeState(logged) as object, number);
  const [added] = Object.keys(own.value).filter((name) => !Object.hasOwn(state, name));
  if (added !== undefined) {
    const remedy = "raise the version and add it in upgrade, or start with empty directories";
    const text = `ignores ${added} of state(), as the cluster began without it: ${remedy}`;
    observe({ kind: "first-state", subject: added, text });
  }
  return new GuardedState(version, state);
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

/** `upgrade` may change its argument. Copying a large state would hold up the member too long. */
function copyOf(state: GuardedState): GuardedState | undefined {
  const bytes = state.bytes(MEDIUM_BYTES);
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
