/** How a state gets the version that the log asks for (application-8, application-9). */

import { decodeState } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import { type MachineEvent, type Observe, upgradeFailed } from "./machine-events.ts";
import type { Version } from "./version.ts";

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
  old: GuardedState,
  number: number,
  observe: Observe,
): GuardedState {
  const target = newest.for(number);
  if (target === old.version) return old;
  const subject = String(target.number);
  try {
    const state = converted(newest, copyOf(old) ?? old, target);
    observe({ kind: "upgraded", subject, text: `runs version ${subject} of the machine` });
    return state;
  } catch (thrown) {
    observe({ ...upgradeFailure(old.version.number, target.number, textOf(thrown)), thrown });
    return old;
  }
}

/** Runs `upgrade` on a copy, to see what it throws. Undefined if the state can't be copied. */
export function trial(
  newest: Version,
  old: GuardedState,
  number: number,
): { readonly failure?: string } | undefined {
  const target = newest.for(number);
  const copy = target === old.version ? undefined : copyOf(old);
  if (copy === undefined) return undefined;
  try {
    converted(newest, copy, target);
    return {};
  } catch (thrown) {
    return { failure: textOf(thrown) };
  }
}

export function upgradeFailure(running: number, target: number, message: string): MachineEvent {
  const text = upgradeFailed(running, `: ${message}`);
  return { kind: "upgrade-failed", subject: String(target), text };
}

/** `upgrade` may change its argument. Copying a large state would hold up the member too long. */
function copyOf(state: GuardedState): GuardedState | undefined {
  const bytes = state.bytes(MEDIUM_BYTES);
  return bytes && new GuardedState(state.version, decodeState(bytes) as object);
}

function converted(newest: Version, old: GuardedState, target: Version): GuardedState {
  let { version, value } = old;
  while (version !== target) {
    const next = newest.for(version.number + 1);
    value = next.upgraded(value, version.number);
    version = next;
  }
  const state = new GuardedState(target, value);
  const flaw = state.flaw();
  if (flaw !== undefined) throw flaw;
  return state;
}
