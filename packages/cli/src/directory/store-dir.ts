/**
 * Finds the data of a node for the commands that work on a directory. They change nothing in it and
 * don't lock it.
 */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describeDefeat, openDryDisk, packPatcher, userOf } from "@holdfast/node";
import { type ExaminedStore, examineStore, isStore } from "@holdfast/replica";
import { CliError, lineOf } from "../program/cli-error.ts";
import { isSetAside } from "./set-aside.ts";

export interface StoreDir {
  readonly examined: ExaminedStore;
  /** Set if the member has given way to another cluster: why a start fails, and the remedy. */
  readonly defeat: string | undefined;
  readonly files: readonly { readonly name: string; readonly bytes: number }[];
  /**
   * The process that uses the directory, if any. It may have changed files while they were read, so
   * problems prove nothing.
   */
  readonly user: string | undefined;
}

/** Reads everything in the directory of a node. Throws `CliError` if it isn't one. */
export async function readStoreDir(dir: string): Promise<StoreDir> {
  const names = checkStoreDir(dir);
  const user = await userOf(dir);
  const examined = await examineStore(() => openDryDisk(dir), packPatcher());
  const files = names.map((name) => ({ name, bytes: sizeOf(join(dir, name)) }));
  const isRestored = examined.identity?.founding?.origin !== undefined;
  // If the disk can't read that one file, the log must still be recoverable.
  const defeat = isRestored
    ? await describeDefeat(await openDryDisk(dir)).catch(() => undefined)
    : undefined;
  // A node that has started in the meantime matters as well.
  return { examined, defeat, files, user: user ?? (await userOf(dir)) };
}

/** Throws `CliError` if this isn't the directory of a node, or if the node is running. */
export async function requireIdle(dir: string): Promise<void> {
  checkStoreDir(dir);
  const user = await userOf(dir);
  if (user !== undefined) throw changing(dir, user);
}

/** The error if the files can't be read reliably. */
export function changing(dir: string, user: string): CliError {
  return new CliError(`${dir} is in use by ${user}, which changes it: stop the member first`);
}

/** Returns the names of the node's files. Throws `CliError` if this isn't the directory of one. */
export function checkStoreDir(dir: string): readonly string[] {
  const names = namesIn(dir);
  const files = names.filter((name) => isStore([name]) || isSetAside(name));
  if (files.length > 0) return files;
  if (names.length === 0) throw new CliError(`${dir} is empty: no member has run on it`);
  const nodes = names.map((name) => join(dir, name)).filter(isStoreDir);
  const hint = nodes.length === 0 ? "" : `; did you mean ${nodes.join(" or ")}?`;
  throw new CliError(`${dir} isn't the data directory of a member${hint}`);
}

/** 0 if the running node has removed the file. */
function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

function isStoreDir(path: string): boolean {
  try {
    return isStore(readdirSync(path));
  } catch {
    return false;
  }
}

function namesIn(dir: string): readonly string[] {
  try {
    if (statSync(dir).isDirectory()) return readdirSync(dir);
  } catch (cause) {
    const isMissing = (cause as NodeJS.ErrnoException).code === "ENOENT";
    if (!isMissing) throw new CliError(`Cannot read ${dir}: ${lineOf(cause)}`, { cause });
    throw new CliError(`There is no directory ${dir}`, { cause });
  }
  throw new CliError(`${dir} is a file, not a directory`);
}
