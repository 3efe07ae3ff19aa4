/** Locks a replica's directory against other processes. The lock ends with its process. */

import { createHash } from "node:crypto";
import { realpathSync, statSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { shareClasses } from "@holdfast/raft";
import { codeOf } from "../system/error-code.ts";
import { sleep } from "../system/timers.ts";
import {
  accepts,
  claimDirectory,
  closed,
  type HeldClaim,
  holderOf,
  LOCK_PREFIX,
  listening,
  UNKNOWN_HOLDER,
} from "./directory-claims.ts";
import { type Mark, markDirectory, OUT_OF_REACH } from "./directory-marks.ts";
import { type Marker, markerWithClaim, markerWithName } from "./mark-scopes.ts";
import { THIS_PROCESS } from "./signature.ts";
import { systemPathsOf } from "./system-names.ts";

const NO_SOCKETS_REMEDY =
  "stop it; processes can share a directory only if they see each other's Unix sockets in it";

/**
 * The directory is open already. Two members would overwrite each other's log. Stop the process
 * that the message names, or use another directory. If it is this process, reuse the first handle.
 * To use one directory from several processes, as under pm2, call `share` instead of `open`.
 *
 * @example
 * ```ts
 * if (error instanceof DirectoryInUseError) console.error(`Running already? ${error.message}`);
 * ```
 */
export class DirectoryInUseError extends Error {
  readonly code = "DIR_IN_USE";
  readonly dir: string;

  constructor(dir: string, options: { readonly holder: string; readonly cause?: unknown }) {
    super(`Directory ${dir} is in use by ${options.holder}: ${remedyFor(options.holder)}`, options);
    this.name = "DirectoryInUseError";
    this.dir = dir;
  }
}

shareClasses({ DirectoryInUseError });

export interface DirectoryLock {
  /** The path without symbolic links, which a deployment may replace or point elsewhere. */
  readonly realDir: string;
  /**
   * False if the file system has no Unix sockets. Then a process in another container (network
   * namespace) can take the directory while this one is suspended.
   */
  readonly spansContainers: boolean;
  /**
   * Tells whether the directory has been taken, moved or deleted. Undefined if this process can't
   * write in it.
   */
  readonly fence?: Pick<Mark, "check" | "confirm" | "lost"> | undefined;
  /** Releases the lock. Further calls do nothing. */
  release(): Promise<void>;
}

/** True for names reserved for the lock. The replica must not use them. */
export function isLockName(name: string): boolean {
  return name.startsWith(LOCK_PREFIX);
}

/**
 * Locks an existing directory. Rejects with {@link DirectoryInUseError} if this process or another
 * one holds it.
 */
export async function lockDirectory(dir: string): Promise<DirectoryLock> {
  const realDir = realpathSync(dir);
  const releaseName = await takeName(dir);
  let claim: HeldClaim | undefined;
  let mark: Mark | undefined;
  const release = async (): Promise<void> => {
    mark?.release();
    await claim?.release();
    // Release the name last, so that its next owner finds no claim left.
    await releaseName?.();
  };
  try {
    const claiming = await claimDirectory(realDir);
    if (claiming.kind === "refused") throw new DirectoryInUseError(dir, claiming);
    if (claiming.kind === "held") claim = claiming;
    else if (releaseName === undefined) {
      throw new Error("its file system has no Unix sockets, use another one");
    }
    const marking = await markDirectory(realDir, markerOf(realDir, claim));
    if (marking.kind === "refused") throw new DirectoryInUseError(dir, marking);
    if (marking.kind === "held") mark = marking.mark;
    claim?.sweep();
    return { realDir, spansContainers: claim !== undefined, fence: mark, release };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Describes the process on this machine that uses the directory, without locking it or changing
 * anything in it. Undefined if there is none.
 */
export async function userOf(dir: string): Promise<string | undefined> {
  const holder = await holderOf(dir);
  if (holder !== undefined) return holder;
  for (const path of await systemPathsOf(nameOf(dir)))
    if (await accepts(path)) return UNKNOWN_HOLDER;
  return undefined;
}

/** Whether `error` refuses a directory whose holder this process can't connect to. */
export function isOutOfReach(error: unknown): error is DirectoryInUseError {
  return error instanceof DirectoryInUseError && error.message.endsWith(NO_SOCKETS_REMEDY);
}

function remedyFor(holder: string): string {
  if (holder === THIS_PROCESS) return "open it once and share the handle, or close that first";
  if (holder.endsWith(OUT_OF_REACH)) return NO_SOCKETS_REMEDY;
  return "stop it, or use another directory; for several workers, call share instead of open";
}

function markerOf(dir: string, claim: HeldClaim | undefined): Marker {
  return claim ? markerWithClaim(dir, claim) : markerWithName(dir, nameOf(dir));
}

const CLAIM_WAIT_MS = 100;

/**
 * The name is a hash of device and inode, so all paths to the directory have the same name. It must
 * not change: version 0.1 locks by this name alone.
 */
function nameOf(dir: string): string {
  const { dev, ino } = statSync(dir, { bigint: true });
  return createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
}

/** The first step is cheap, and decides at once between processes that see the same names. */
async function takeName(dir: string): Promise<(() => Promise<unknown>) | undefined> {
  const servers: Server[] = [];
  const release = (): Promise<unknown> => Promise.all(servers.map(closed));
  try {
    for (const path of await systemPathsOf(nameOf(dir))) {
      const server = createServer((socket) => socket.destroy());
      await listening(server, path);
      servers.push(server);
    }
    return servers.length === 0 ? undefined : release;
  } catch (error) {
    await release();
    if (codeOf(error) !== "EADDRINUSE") throw error;
  }
  // Its cause would have a byte 0 in its message, after which grep takes a log for a binary file.
  throw new DirectoryInUseError(dir, { holder: await ownerOfName(dir) });
}

/** One that has just taken the name has yet to publish its claim, which says who it is. */
async function ownerOfName(dir: string): Promise<string> {
  for (let waitMs = 2; waitMs < CLAIM_WAIT_MS; waitMs *= 2) {
    const holder = await holderOf(dir);
    if (holder !== undefined) return holder;
    await sleep(waitMs);
  }
  return UNKNOWN_HOLDER;
}
