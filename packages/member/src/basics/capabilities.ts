/**
 * What a member tells the others about itself when it connects: its machine, its quota and its
 * priority. The form has only a version and names, so all other fields travel as more names.
 * Release 0.11 reads no other form. Layout: docs/internals/wire-format.md.
 */

import { decodeRelease, encodeRelease } from "@holdfast/library";
import { ConfigError, isCount } from "@holdfast/raft";
import { RELEASE_BYTES_MAX } from "@holdfast/replica";
import { isPriority, PRIORITY_DEFAULT } from "./settings.ts";
import { type ChainedRelease, decodeChain, encodeChain } from "./version-chain.ts";

export interface Capabilities extends ChainedRelease {
  /** Infinity if the member has no quota. */
  readonly quotaBytes: number;
  /** Set if only this much of the quota may be in memory. */
  readonly memoryQuotaBytes?: number | undefined;
  readonly priority: number;
  /** How often the priority has been set since the member's start. */
  readonly priorityChanges: number;
}

const QUOTA = "\0quota=";
const MEMORY_QUOTA = `${QUOTA}memory:`;
const PRIORITY = "\0priority=";
const MANUAL = "\0manual=";
const CHAIN = `${MANUAL}chain:`;

/** The bytes of a peer stay the same until it connects again, and are read for each command. */
const decoded = new WeakMap<Uint8Array, Capabilities | undefined>();

/** Throws `ConfigError` if the name of a command would be read as one of the other fields. */
export function encodeCapabilities(capabilities: Capabilities): Uint8Array {
  const { version, commands, quotaBytes, priority, priorityChanges } = capabilities;
  const { memoryQuotaBytes = quotaBytes, manualVersions, chain } = capabilities;
  const names = [...commands];
  const reserved = names.find(isReserved);
  if (reserved !== undefined) {
    throw new ConfigError(
      "commands",
      `the name ${JSON.stringify(reserved)} is reserved: rename it`,
    );
  }
  if (Number.isFinite(quotaBytes)) names.push(`${QUOTA}${quotaBytes}`);
  if (memoryQuotaBytes < quotaBytes) names.push(`${MEMORY_QUOTA}${memoryQuotaBytes}`);
  if (priority !== PRIORITY_DEFAULT || priorityChanges > 0)
    names.push(`${PRIORITY}${priority},${priorityChanges}`);
  if (manualVersions !== undefined) names.push(`${MANUAL}${manualVersions.join()}`);
  const encode = (...more: string[]): Uint8Array =>
    encodeRelease({ version, commands: new Set([...names, ...more]) });
  if (chain === undefined || version === 0) return encode();
  const bytes = encode(`${CHAIN}${encodeChain(chain, [...commands])}`);
  // A machine whose names only just fit must still start.
  return bytes.length <= RELEASE_BYTES_MAX ? bytes : encode();
}

/**
 * Undefined if there are no bytes, or they can't be read: treat their sender as never heard. A
 * quota, priority or chain that is malformed counts as missing, and leaves the rest valid.
 */
export function decodeCapabilities(bytes: Uint8Array | undefined): Capabilities | undefined {
  if (bytes === undefined) return undefined;
  if (!decoded.has(bytes)) decoded.set(bytes, read(bytes));
  return decoded.get(bytes);
}

function read(bytes: Uint8Array): Capabilities | undefined {
  const release = decodeRelease(bytes);
  if (release === undefined) return undefined;
  const names = [...release.commands];
  const textAfter = (prefix: string): string =>
    names.find((name) => name.startsWith(prefix))?.slice(prefix.length) ?? "";
  const memoryQuotaBytes = quotaIn(textAfter(MEMORY_QUOTA));
  const manual = textAfter(MANUAL);
  const manualVersions = /^\d+(,\d+)*$/.test(manual) ? manual.split(",").map(Number) : undefined;
  const commands = names.filter((name) => !isReserved(name));
  const chain = decodeChain(textAfter(CHAIN), commands);
  return {
    ...(manualVersions && { manualVersions }),
    ...(chain && { chain }),
    ...(Number.isFinite(memoryQuotaBytes) && { memoryQuotaBytes }),
    version: manualVersions?.[0] ?? release.version,
    commands: new Set(commands),
    quotaBytes: quotaIn(textAfter(QUOTA)),
    ...priorityIn(textAfter(PRIORITY)),
  };
}

function quotaIn(text: string): number {
  const bytes = Number(text);
  return bytes > 0 && String(bytes) === text ? bytes : Number.POSITIVE_INFINITY;
}

function priorityIn(text: string): Pick<Capabilities, "priority" | "priorityChanges"> {
  const found = /^(\d+),(\d+)$/.exec(text);
  const [priority, priorityChanges] = [Number(found?.[1]), Number(found?.[2])];
  if (isPriority(priority) && isCount(priorityChanges)) return { priority, priorityChanges };
  return { priority: PRIORITY_DEFAULT, priorityChanges: 0 };
}

function isReserved(name: string): boolean {
  return name.startsWith(QUOTA) || name.startsWith(PRIORITY) || name.startsWith(MANUAL);
}
