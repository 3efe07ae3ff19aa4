/**
 * The chain of a member has each version in its code, with the commands of that version. The other
 * members need it because a newer release may have skipped a version, or removed a command
 * (application-2, application-3). Members of 0.9 announce no chain, and are taken to have every
 * lower version, with all their commands in each.
 */

import type { ApplicationMachine, Release } from "@holdfast/library";

/** Newest first. */
export type VersionChain = readonly Release[];

export interface ChainedRelease extends Release {
  readonly chain?: VersionChain;
}

export function chainOf(newest: ApplicationMachine["newest"]): VersionChain {
  const own = { version: newest.number, commands: new Set(newest.commands.keys()) };
  return newest.previous === undefined ? [own] : [own, ...chainOf(newest.previous)];
}

/** The commands that a member has while the cluster runs this version. */
export function commandsAt(release: ChainedRelease, version: number): ReadonlySet<string> {
  const { chain, commands } = release;
  return (chain?.findLast((one) => one.version >= version) ?? chain?.[0])?.commands ?? commands;
}

/** Whether the code of a member has this very version, as far as that is known. */
export function hasVersion(release: ChainedRelease | undefined, version: number): boolean {
  return release?.chain?.some((one) => one.version === version) ?? true;
}

/**
 * The version that these members should run, which is normally the lowest of their versions. If a
 * member has skipped that one, the cluster stays with the version that is `running`. A new cluster
 * then begins with the highest version that all have reached and none has skipped.
 */
export function commonVersion(members: readonly ChainedRelease[], running: number): number {
  const lowest = Math.min(...members.map(({ version }) => version));
  const chains = members.flatMap(({ chain }) => (chain ? [chain.map((one) => one.version)] : []));
  if (running === 0) {
    const isSkipped = (version: number): boolean =>
      chains.some((chain) => !chain.includes(version) && chain.some((one) => one < version));
    return Math.max(
      ...[lowest, ...chains.flat()].filter((one) => one <= lowest && !isSkipped(one)),
    );
  }
  // A version without `previous` runs in place of all lower ones, so it usually skips none. But if
  // some member has a version below `lowest`, the switch may run the `upgrade` of `lowest` there.
  // Then every member needs that very version, or their states could differ.
  const hasOlder = chains.flat().some((one) => one < lowest);
  const isSkipped = hasOlder && chains.some((chain) => !chain.includes(lowest));
  return isSkipped ? Math.min(lowest, running) : lowest;
}

/**
 * Encodes a chain as text, such as `3.0,2,1.0`. Commas separate the versions. The numbers after a
 * version are positions in `names`: the commands in which it differs from the version to its left.
 * The first version is compared with all names.
 */
export function encodeChain(chain: VersionChain, names: readonly string[]): string {
  const parts = chain.map(({ version, commands }, nth) => {
    const isInNewer = (name: string): boolean => chain[nth - 1]?.commands.has(name) ?? true;
    const changes = names.flatMap((name, at) => (commands.has(name) === isInNewer(name) ? [] : at));
    return [version, ...changes].join(".");
  });
  return parts.join();
}

/** Undefined if the text is malformed. */
export function decodeChain(text: string, names: readonly string[]): VersionChain | undefined {
  if (!/^\d+([.,]\d+)*$/.test(text)) return undefined;
  const chain: Release[] = [];
  for (const part of text.split(",")) {
    const [version = 0, ...changes] = part.split(".").map(Number);
    const commands = new Set(chain.at(-1)?.commands ?? names);
    for (const at of changes) {
      const name = names[at];
      if (name === undefined) return undefined;
      if (!commands.delete(name)) commands.add(name);
    }
    chain.push({ version, commands });
  }
  return chain;
}
