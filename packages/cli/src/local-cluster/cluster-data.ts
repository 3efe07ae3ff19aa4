/** Stores the size of a local cluster next to the data of its nodes. */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  checkUntrimmedNames,
  DIRECTORY_MODE,
  FILE_MODE,
  namingOwner,
  retryWhileHeld,
} from "@holdfast/node";
import { asUsage, CliError, lineOf } from "../program/cli-error.ts";

const FILE = "cluster.json";

/**
 * Opens the data directory of a cluster, or creates one. The number of nodes can't change
 * afterwards: the majorities before and after need not overlap, so acknowledged writes could be
 * lost (§6). Returns whether the cluster is new. Throws `CliError`.
 */
export async function openClusterData(dir: string, nodes: number): Promise<boolean> {
  const known = read(dir);
  if (known === nodes) return false;
  if (known !== undefined) {
    throw new CliError(
      `The data in ${dir} belongs to a cluster of ${known} members: start it with --nodes ${known}, ` +
        "or choose another --dir",
    );
  }
  asUsage(() => checkUntrimmedNames(dir, FILE));
  try {
    mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE });
    const text = `${JSON.stringify({ nodes })}\n`;
    writeFileSync(join(dir, `${FILE}.new`), text, { flush: true, mode: FILE_MODE });
    await retryWhileHeld(() => renameSync(join(dir, `${FILE}.new`), join(dir, FILE)));
  } catch (cause) {
    const reason = lineOf(namingOwner(cause, dir));
    throw new CliError(`Cannot write to the data directory ${dir}: ${reason}`, { cause });
  }
  return true;
}

/** The directory of member `id` within the directory of its cluster. */
export function memberDirOf(dir: string, id: number): string {
  return join(dir, `node-${id}`);
}

/** The directories of all members; undefined unless `dir` is a cluster's. Throws `CliError`. */
export function memberDirsIn(dir: string): readonly string[] | undefined {
  const length = existsSync(join(dir, FILE)) ? read(dir) : undefined;
  return length === undefined
    ? undefined
    : Array.from({ length }, (_, at) => memberDirOf(dir, at + 1));
}

function read(dir: string): number | undefined {
  let text: string;
  try {
    text = readFileSync(join(dir, FILE), "utf8");
  } catch (cause) {
    const code = (cause as NodeJS.ErrnoException).code;
    if (code === "ENOENT") return undefined;
    const reason = lineOf(namingOwner(cause, dir));
    throw new CliError(`Cannot read the data directory ${dir}: ${reason}`, { cause });
  }
  const nodes = parse(text);
  if (nodes === undefined) throw new CliError(`The file ${join(dir, FILE)} is damaged`);
  return nodes;
}

function parse(text: string): number | undefined {
  try {
    const { nodes } = JSON.parse(text) as { readonly nodes?: unknown };
    return Number.isSafeInteger(nodes) ? Number(nodes) : undefined;
  } catch {
    return undefined;
  }
}
