/**
 * Finds the two mistakes of a machine that was copied with a spread: a command that has lost its
 * validator, and an inherited `upgrade` that would convert a state again (application-22).
 *
 * A program may also give several versions one `upgrade` on purpose, and that must keep working.
 * The declarations look the same, so the function is tried on copies of the state. Members do this
 * while they apply an entry, too, so a change of these rules needs a new format.
 */

import { shown } from "../known-options.ts";
import { areEqual } from "../values/value-bytes.ts";
import { decodeState } from "../values/value-codec.ts";
import { DATE, OBJECT, tagOf, timeOf } from "../values/value-format.ts";
import { textOf } from "./answer-bytes.ts";
import { pendingIn } from "./command-context.ts";
import { GuardedState, MEDIUM_BYTES } from "./guarded-state.ts";
import type { MachineEvent } from "./machine-events.ts";
import { sampleOf } from "./sample.ts";
import { Timers } from "./timers.ts";
import { START, type Version } from "./version.ts";

type Pair = readonly [unknown, unknown];

/** Copying this much pauses a member, so it is the last resort before a refusal. */
export const TRIAL_BYTES_MAX: number = 8 << 20;
/** A state with more fields is a dictionary of records. */
const FIELDS_MAX = 64;

const SEALED = new WeakSet<object>();

/** Warnings for the commands and queries that `version` has copied without their validators. */
export function lostValidators(version: Version): MachineEvent[] {
  const calls = [...version.commands, ...version.queries];
  return calls
    .filter(([name, call]) => hasLostValidator(version, name, call))
    .map(([name]) => {
      const why = `version ${version.number} has copied it without its validator`;
      const remedy = "add the validator to inputs, or derive the machine with nextVersion";
      const text = `accepts any input for ${shown(name)}, as ${why}: ${remedy}`;
      return { kind: "lost-validator", subject: name, text };
    });
}

/**
 * Why `version` must not run its inherited `upgrade` on a state of version `from`. Undefined if it
 * may. `state` is undefined if it is unknown, because an earlier upgrade couldn't be tried.
 */
export function secondConversion(
  version: Version,
  from: number,
  state: GuardedState | undefined,
  timers: Timers,
): string | undefined {
  const source = version.upgradeSource(from);
  if (source === undefined || isIntended(version, source, from, state, timers)) return undefined;
  const what = `version ${version.number} has inherited upgrade from version ${source.number}`;
  return `${what}, and could convert the state twice (derive it with nextVersion instead)`;
}

function hasLostValidator(version: Version, name: string, call: object): boolean {
  const source = version.previous ?? version.originOf(call);
  if (source === undefined || version.inputs.has(name)) return false;
  const isKept = source.commands.get(name) === call || source.queries.get(name) === call;
  const hadOne = isKept ? source.inputs.has(name) : source.validatorOf(call) !== undefined;
  return hadOne ? !version.isDerived : hasLostValidator(source, name, call);
}

function isIntended(
  version: Version,
  source: Version,
  from: number,
  state: GuardedState | undefined,
  timers: Timers,
  bytes = state?.bytes(MEDIUM_BYTES),
): boolean {
  const { upgrade } = version.declared;
  const copy = bytes ? () => decodeState(bytes) as object : sealedCopier(state);
  const outcome = (of: object, number: number): unknown => {
    const changed = new Timers(timers.all());
    try {
      const result = version.during(START, changed, (at) => upgrade?.(of, number, at));
      return [result, pendingIn(changed, 0)];
    } catch (thrown) {
      return textOf(thrown);
    }
  };
  const pending = pendingIn(timers, 0);
  const actual = outcome(copy(), from);
  // The function does nothing, or only fills in missing fields.
  if (keeps([bytes ? state?.value : copy(), pending], actual)) return true;
  // The function produces the new shape, so it was written with this version in mind.
  const [old, wanted] = [source.firstState(), version.firstState()];
  if (!isSame(old, wanted) && isSame(outcome(old, from), [wanted, pending])) return true;
  const needsMore = bytes === undefined && typeof actual === "string";
  const whole = needsMore && state?.bytes(TRIAL_BYTES_MAX);
  if (whole) return isIntended(version, source, from, state, timers, whole);
  // The function goes by its second argument.
  const arity = upgrade?.length ?? 0;
  const others = [source.previous?.number ?? source.number - 1, version.number];
  const goesByVersion = (make: () => object, result: unknown): boolean =>
    others.some((other) => !isSame(result, outcome(make(), other)));
  const convertsSample = (): boolean => {
    if (!state?.version.isPlain) return false;
    const sample = (): object => sampleOf(state.value) as object;
    const result = outcome(sample(), from);
    const hasChanged = typeof result !== "string" && !keeps([sample(), pending], result);
    return hasChanged && !goesByVersion(sample, result);
  };
  // Without a copy, its signature counts as a sign of that, unless a sample shows otherwise.
  if (arity === 2 && needsMore) return !convertsSample();
  return arity >= 2 && goesByVersion(copy, actual);
}

/** Copies only the small fields of a state. Any use of another object in it throws. */
function sealedCopier(state: GuardedState | undefined): () => object {
  if (state === undefined || tagOf(state.value) !== OBJECT) {
    const whole = sealed();
    return () => whole;
  }
  const fields = Object.entries(state.value).map(([name, value], _, { length }) => {
    if (Object(value) !== value) return () => [name, value];
    const field = new GuardedState(state.version, value);
    const bytes = length <= FIELDS_MAX && field.bytes(Math.floor(MEDIUM_BYTES / length));
    const standIn = sealed();
    return () => [name, bytes ? decodeState(bytes) : standIn];
  });
  return () => Object.fromEntries(fields.map((copy) => copy()));
}

function sealed(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  SEALED.add(proxy);
  return proxy;
}

function isSame(one: unknown, other: unknown): boolean {
  return keeps(one, other) && keeps(other, one);
}

/** Whether `after` equals `before`, except that its objects may have more fields. */
function keeps(before: unknown, after: unknown): boolean {
  // A state may have any depth, and may refer to one object from many places.
  const pairs: Pair[] = [[before, after]];
  const seen = new Map<unknown, Set<unknown>>();
  for (const [one, other] of pairs) {
    if (Object.is(one, other) || seen.get(one)?.has(other)) continue;
    seen.set(one, (seen.get(one) ?? new Set()).add(other));
    const parts = partsOf(one, other);
    if (parts === undefined) return false;
    for (const pair of parts) if (pair[0] !== pair[1]) pairs.push(pair);
  }
  return true;
}

/** What two objects contain, side by side. Undefined if they differ in kind or in size. */
function partsOf(one: unknown, other: unknown): Pair[] | undefined {
  if (typeof one !== "object" || typeof other !== "object" || !one || !other) return undefined;
  const tag = SEALED.has(one) || SEALED.has(other) ? undefined : tagOf(one);
  if (tag === undefined || tag !== tagOf(other)) return undefined;
  if (tag === DATE) return [[timeOf(one), timeOf(other)]];
  if (ArrayBuffer.isView(one))
    return areEqual(one as Uint8Array, other as Uint8Array) ? [] : undefined;
  if (!(Symbol.iterator in one)) {
    return Object.entries(one).map(([name, value]) => [value, Reflect.get(other, name)]);
  }
  const [old, items] = [[...(one as Iterable<unknown>)], [...(other as Iterable<unknown>)]];
  return old.length === items.length ? old.map((item, nth) => [item, items[nth]]) : undefined;
}
