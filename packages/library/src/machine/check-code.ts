/**
 * Finds out that the code of a member doesn't fit the data of its cluster. The member then stops,
 * as it would otherwise compute another state than the others (application-8, application-22).
 */

import { MachineVersionError } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { shown } from "../known-options.ts";
import { encodeNotDone } from "./answer-bytes.ts";
import { decodeCall } from "./call-bytes.ts";
import type { Agreed } from "./ledger.ts";
import { addedTo, type Fields, fieldsOf } from "./state-fields.ts";
import type { Scheduled, Timers } from "./timers.ts";
import type { Version } from "./version.ts";

/**
 * Throws `MachineVersionError` if the code has versions below and above `number`, but not that one.
 * Code whose oldest version is higher has only dropped it, which is allowed.
 */
export function checkNotSkipped(newest: Version, number: number): void {
  const next = newest.for(number);
  if (next.number <= number || next.previous === undefined) return;
  const what = `The data has reached version ${number} of the machine, which this member lacks`;
  const remedy = `derive version ${next.number} from version ${number} with nextVersion`;
  throw new MachineVersionError(what, false, remedy);
}

/**
 * Throws `MachineVersionError` unless the code has the `upgrade` of each of these versions, which
 * the other members run on a state of version `from`.
 */
export function checkUpgrades(newest: Version, from: number, upgrades: readonly number[]): void {
  for (const number of upgrades.filter((one) => one > from)) {
    checkNotSkipped(newest, number);
    const own = newest.for(number);
    if (own.number === number && own.converts(from)) continue;
    const what = `The log converts the state from version ${from} to version ${number}`;
    const remedy = `start it with the code that has version ${from} and the upgrade to ${number}`;
    throw new MachineVersionError(`${what}, but this member lacks that upgrade`, false, remedy);
  }
}

/**
 * The error for a field of `state()` that the data lacks, and that no `upgrade` will add. Code that
 * has dropped the ledger's version may be about to leave that version behind, so it is judged only
 * once the member `hasCaughtUp`.
 */
export function addedField(
  newest: Version,
  agreed: Agreed | undefined,
  hasCaughtUp: boolean,
): MachineVersionError | undefined {
  if (agreed?.fields === undefined) return undefined;
  const { version: running, fields } = agreed;
  if (newest.for(running).number !== running && !hasCaughtUp) return undefined;
  for (let one: Version | undefined = newest; one && one.number >= running; one = one.previous) {
    const path = one.upgradesAfter(running).length === 0 ? firstAdded(fields, one) : undefined;
    if (path === undefined) continue;
    const what = `state() of version ${one.number} has the new field ${path}, which the data lacks`;
    return new MachineVersionError(what, false, remedyFor(path, one, running));
  }
  return undefined;
}

/** The error for a command in the log that the code of its version lacks. */
export function lackedCommand(
  name: string,
  version: number,
  hasPlaceholder: boolean,
): MachineVersionError {
  const [lack, remedy] = hasPlaceholder
    ? [
        `this member has only a placeholder for version ${version}`,
        "pass the machine of that version to nextVersion",
      ]
    : [
        "the machine of this member has no such command",
        "start this member with the code that has it. To remove a command, release a new version",
      ];
  return new MachineVersionError(`${inLog(name, version)}, but ${lack}`, false, remedy);
}

/** The error for a command in the log whose version is above `own`. */
export function lackedVersion(
  name: string,
  version: number,
  own: number,
  remedy: string,
): MachineVersionError {
  const message = `${inLog(name, version)}, but the machine of this member has version ${own}`;
  return new MachineVersionError(message, false, remedy);
}

/**
 * The error for a pending timer whose command was deleted without a new version. Other members may
 * still run that command, so this one could neither run the timer nor skip it (application-34).
 */
export function orphanedTimer(
  running: Version,
  agreed: Agreed | undefined,
  timers: Timers,
): MachineVersionError | undefined {
  // The switch to a new version reports the timers that it will drop.
  if (agreed?.version !== running.number) return undefined;
  const isDeleted = (name = ""): boolean =>
    agreed.commands.has(name) && !running.commands.has(name);
  if (![...agreed.commands].some(isDeleted)) return undefined;
  for (const timer of timers.values())
    if (isDeleted(decodeCall(timer.call)?.name)) return lackedByTimer(timer);
  return undefined;
}

/** The error for a timer that calls a command which this member lacks. */
export function lackedByTimer({ key, call }: Scheduled): MachineVersionError {
  const what = `The timer ${shown(key)} calls the command ${shown(decodeCall(call)?.name)}`;
  const remedy = "put that command back, and remove it with nextVersion";
  return new MachineVersionError(`${what}, which the machine of this member lacks`, false, remedy);
}

function inLog(name: string, version: number): string {
  return `Command ${shown(name)} is in the log, called when all members had version ${version}`;
}

/** A name that a second call of `state()` doesn't have is a random key, and not a field. */
function firstAdded(recorded: Fields, version: Version): string | undefined {
  const paths = addedTo(recorded, version.fields);
  const again = paths.length > 0 ? addedTo(recorded, fieldsOf(version.firstState())) : [];
  return paths.find((path) => again.includes(path));
}

function remedyFor(path: string, { number }: Version, running: number): string {
  if (number > running)
    return `derive version ${number} from version ${running} with nextVersion, and add the field in upgrade`;
  const [name] = path.split(".");
  const example = `nextVersion(machine, { upgrade: (old) => ({ ...old, ${name}: … }) })`;
  return `take the field out again, and add it in a new version, as in ${example}. If this is only test data, delete it instead`;
}

/**
 * An upgrade has removed the command since it was called. Members of different releases compare
 * these bytes, so the text can't change.
 */
export function notAgreed(name: string): Uint8Array {
  return encodeNotDone(new NotDone("unknown-name", `The cluster's machine has no command ${name}`));
}

export function removedCommand(): never {
  throw new Error("The machine has no such command any more");
}
