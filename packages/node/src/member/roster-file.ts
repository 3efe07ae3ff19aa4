/** What a member knows of all members, as it sends it to others and keeps it in `members.dat`. */

import { readFileSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { NodeId } from "@holdfast/raft";
import { isNumber } from "@holdfast/replica";
import { createForOwner } from "../disk/data-owner.ts";
import { retryWhileHeld } from "../disk/held-files.ts";
import { FILE_MODE } from "../disk/permissions.ts";
import { oldRosterIn } from "./old-data/members-json.ts";

/** How a member that serves etcd's API presents itself. */
export interface Profile {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

export interface RosterEntry {
  /** Its number. */
  readonly id: NodeId;
  /** Stands for its directory; 0 if it has never started. */
  readonly tag: number;
  readonly address: string;
  readonly profile?: Profile;
}

export interface RosterData {
  readonly clusterId: number;
  /** The highest number that a member is known to have had. */
  readonly highest: NodeId;
  readonly members: readonly RosterEntry[];
}

/** It holds JSON, but nodemon restarts a program whenever a `.json` file below it is written. */
const FILE_NAME = "members.dat";

/** Undefined if the file is missing or damaged: the other members have the same. */
export function readRoster(dir: string): RosterData | undefined {
  const file = oldRosterIn(dir) ?? join(dir, FILE_NAME);
  try {
    return rosterIn(JSON.parse(readFileSync(file, "utf8")));
  } catch {
    return undefined;
  }
}

export async function writeRoster(dir: string, text: string): Promise<void> {
  const file = join(dir, FILE_NAME);
  createForOwner(`${file}.tmp`);
  await writeFile(`${file}.tmp`, text, { flush: true, mode: FILE_MODE });
  await retryWhileHeld(() => rename(`${file}.tmp`, file));
  const old = oldRosterIn(dir);
  if (old !== undefined) await rm(old, { force: true });
}

/** Undefined if the value is something else. */
export function rosterIn(value: unknown): RosterData | undefined {
  const { clusterId, highest, members } = (value ?? {}) as RosterData;
  const isValid =
    Number.isSafeInteger(clusterId) &&
    isNumber(highest) &&
    Array.isArray(members) &&
    members.every(isEntry);
  return isValid ? { clusterId, highest, members } : undefined;
}

function isEntry(value: unknown): boolean {
  const { id, tag, address, profile } = (value ?? {}) as RosterEntry;
  if (!isNumber(id) || !Number.isSafeInteger(tag) || typeof address !== "string") return false;
  if (profile === undefined) return true;
  const { name, clientUrls } = profile ?? {};
  return (
    Array.isArray(clientUrls) && [name, ...clientUrls].every((text) => typeof text === "string")
  );
}
