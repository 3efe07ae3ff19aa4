/** The state and the timers with which a new cluster begins (application-8). */

import { ConfigError } from "@holdfast/raft";
import { atOnce } from "../steps.ts";
import { decodeState } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import { OWNING_FORMAT } from "./command-context.ts";
import { GuardedState } from "./guarded-state.ts";
import type { Proposal } from "./ledger.ts";
import type { Observe } from "./machine-events.ts";
import { comparable, Timers } from "./timers.ts";
import type { Upgradable } from "./upgrade.ts";
import { START, type UpgradeEntry, type Version } from "./version.ts";

/** What the first entry says about the beginning, so that a replay doesn't depend on the code. */
export type Beginning = Pick<Proposal, "first" | "timers">;

/**
 * The beginning for the first entry of `version`. It is empty if it would exceed `bytesMax`. Throws
 * `ConfigError`.
 */
export function beginningOf(
  version: Version,
  entry: UpgradeEntry | undefined,
  bytesMax: number,
): Beginning {
  const { current, timers } = begun(version, entry);
  const all = timers.all();
  const timerBytes = all.reduce((sum, { key, call }) => sum + key.length + call.length, 0);
  const first = current.bytes(bytesMax - timerBytes);
  return first !== undefined && all.length > 0 ? { first, timers: all } : { first };
}

/**
 * The state and the timers before the first command: those in `logged`, if the log has them,
 * whatever the code would make today. `unused` is the state that `version` has returned before.
 */
export function firstOf(
  version: Version,
  unused: GuardedState | undefined,
  {
    first,
    timers: logged,
    number,
    entry,
  }: Beginning & { number: number; entry: UpgradeEntry | undefined },
  observe: Observe,
): Upgradable {
  const isLogged = first !== undefined && version.isPlain;
  const own = begun(version, isLogged || version.number !== number ? undefined : entry, unused);
  const timers = new Timers();
  const { time = 0 } = entry?.moment ?? {};
  for (const timer of (isLogged ? logged : own.timers.all()) ?? [])
    timers.set(comparable({ ...timer, dueAt: time + timer.dueAt }));
  // Such a state may be too large for the log, or have a value that can't be stored (formats-6).
  if (!isLogged && version.wantsAtomic) atOnce(own.current.reviewFlaw());
  if (!isLogged) return { current: own.current, timers };
  const state = version.upgraded(decodeState(first) as object, number);
  const [added] = Object.keys(own.current.value).filter((name) => !Object.hasOwn(state, name));
  if (added !== undefined) {
    const remedy = "raise the version and add it in upgrade, or start with empty directories";
    const text = `ignores ${added} of state(), as the cluster began without it: ${remedy}`;
    observe({ kind: "first-state", subject: added, text });
  }
  return { current: new GuardedState(version, state), timers };
}

/**
 * From format 8 on, a new cluster begins as an unused one of the oldest version would continue at
 * this entry, with the timers of each `upgrade`. The proposer doesn't know the entry's place yet.
 */
function begun(
  version: Version,
  entry: UpgradeEntry | undefined,
  unused?: GuardedState,
): Upgradable {
  const timers = new Timers();
  if (entry !== undefined && (entry.format ?? 0) >= OWNING_FORMAT && hasUpgrades(version)) {
    const state = upgradedFirst(version, { ...entry, moment: START.moment }, timers);
    if (state !== undefined) return { current: new GuardedState(version, state), timers };
  }
  return { current: unused ?? new GuardedState(version, version.firstState()), timers };
}

function hasUpgrades({ previous, declared }: Version): boolean {
  return previous !== undefined && (declared.upgrade !== undefined || hasUpgrades(previous));
}

/**
 * Undefined if the version has its own `state`, which then stands for all that `upgrade` does.
 * Throws `ConfigError` if the state depends on an `upgrade` that fails.
 */
function upgradedFirst(version: Version, entry: UpgradeEntry, timers: Timers): object | undefined {
  const { previous, hasOwnState } = version;
  if (previous === undefined) return undefined;
  let before = timers.all();
  try {
    const old = upgradedFirst(previous, entry, timers) ?? previous.firstState();
    before = timers.all();
    const state = version.upgradedAt(entry, old, previous.number, timers);
    return hasOwnState ? undefined : state;
  } catch (error) {
    if (!hasOwnState) throw failedFirstUpgrade(version.number, error);
    // An `upgrade` needn't work on an empty state if its version has `state`. It then sets nothing.
    for (const { key } of timers.all()) timers.cancel(key);
    for (const timer of before) timers.set(timer);
    return undefined;
  }
}

/** The error for an `upgrade` that has thrown on the initial state of the version before. */
export function failedFirstUpgrade(version: number, cause: unknown): ConfigError {
  if (cause instanceof ConfigError && cause.field === "machine.state") return cause;
  const what = `upgrade to version ${version} fails for the state of a new cluster`;
  const remedy = "correct upgrade, or pass state to nextVersion";
  const refusal = new ConfigError("machine.state", `${what} (${textOf(cause)}): ${remedy}`);
  return Object.assign(refusal, { cause });
}
