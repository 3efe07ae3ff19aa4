/**
 * What members must know of each other's machines while they run different versions of the
 * application, as during an upgrade (application-2, application-3).
 */

import { decodeList, encodeValue } from "../values/value-codec.ts";

/** What the machine of a member can do. Members exchange it when they connect. */
export interface Release {
  readonly version: number;
  /** The names of its commands. */
  readonly commands: ReadonlySet<string>;
  /** Only with `activation: "manual"`: all versions that the member can run, newest first. */
  readonly manualVersions?: readonly number[];
}

/** The releases of the other members. Undefined for those that this one has never heard. */
export type Releases = ReadonlyMap<number, Release | undefined>;

/** For someone who wants the old behavior back, after the cluster has switched to `version`. */
export function undoAdvice(version: number): string {
  return (
    `To undo version ${version}, keep it in the code, and release the old logic under a higher ` +
    "number: nextVersion(newest, { commands: old.commands }). Also pass the old queries and " +
    "inputs if they differ, and if the state was converted, an upgrade that converts it back. " +
    "With manual activation, activate that version after its rollout"
  );
}

/** The lowest version of all members that were heard, and the commands that all of these know. */
export function commonRelease(own: Release, others: Releases): Release {
  const all = [own, ...others.values()].filter((one) => one !== undefined);
  return {
    version: Math.min(...all.map(({ version }) => version)),
    commands: new Set(
      [...own.commands].filter((name) => all.every((one) => one.commands.has(name))),
    ),
  };
}

/** The other members that must be updated before this command can be called. */
export function membersWithout(command: string, others: Releases): number[] {
  const known = [...others].filter(([, other]) => other !== undefined);
  return known.filter(([, other]) => !other?.commands.has(command)).map(([id]) => id);
}

export function encodeRelease({ version, commands }: Release): Uint8Array {
  return encodeValue([version, ...commands], { root: "release", refusal: "", remedy: "" });
}

/** Undefined if the bytes are not a release of this format. Treat its sender as never heard. */
export function decodeRelease(bytes: Uint8Array): Release | undefined {
  const [version, ...names] = decodeList(bytes) ?? [];
  const commands = names.filter((name) => typeof name === "string");
  const isValid = Number.isSafeInteger(version) && commands.length === names.length;
  return isValid ? { version: version as number, commands: new Set(commands) } : undefined;
}
