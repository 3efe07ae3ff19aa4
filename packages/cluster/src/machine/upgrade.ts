/** How a state gets the version that the log asks for (application-8, application-9). */

import { MachineVersionError } from "@holdfast/replica";
import { decodeState } from "../values/value-codec.ts";
import { textOf } from "./answer-bytes.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import { type Observe, upgradeFailed } from "./machine-events.ts";
import type { Version } from "./version.ts";

/**
 * The state before the first command: `logged`, if the log has it, whatever `state()` returns
 * today. `unused` is what `newest` has returned. Throws `MachineVersionError`.
 */
export function firstState(
  newest: Version,
  unused: GuardedState,
  number: number,
  logged: Uint8Array | undefined,
  observe: Observe,
): GuardedState {
  if (number > newest.number) {
    const what = `The log begins with version ${number} of the machine`;
    throw new MachineVersionError(`${what}, but this node has version ${newest.number}`);
  }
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
    // `upgrade` may change its argument. Copying a large state would hold up the member too long.
    const bytes = old.bytes(MEDIUM_BYTES);
    let { version, value } = old;
    if (bytes !== undefined) value = decodeState(bytes) as object;
    while (version !== target) {
      const next = newest.for(version.number + 1);
      value = next.upgraded(value, version.number);
      version = next;
    }
    const state = new GuardedState(target, value);
    const flaw = state.flaw();
    if (flaw !== undefined) throw flaw;
    observe({ kind: "upgraded", subject, text: `runs version ${subject} of the machine` });
    return state;
  } catch (thrown) {
    const text = upgradeFailed(old.version.number, `: ${textOf(thrown)}`);
    observe({ kind: "upgrade-failed", subject, text, thrown });
    return old;
  }
}
