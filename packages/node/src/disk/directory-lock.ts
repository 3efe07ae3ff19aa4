/** Locks a replica's directory against other processes. The lock ends with its process. */

import { createHash } from "node:crypto";
import { statSync } from "node:fs";
import { createServer } from "node:net";
import { shareClasses } from "@holdfast/raft/internal";
import { codeOf } from "../system/error-code.ts";
import { sleep } from "../system/timers.ts";
import {
  accepts,
  claimDirectory,
  closed,
  holderOf,
  LOCK_PREFIX,
  listening,
  UNKNOWN_HOLDER,
} from "./directory-claims.ts";
import { IN_OTHER_CONTAINER, type Mark, markDirectory } from "./directory-marks.ts";
import { THIS_PROCESS } from "./signature.ts";

const NO_SOCKETS_REMEDY =
  "stop it, or use a volume that supports Unix sockets, without which containers can't share it";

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
  /**
   * False if the file system has no Unix sockets. Then a process in another container (network
   * namespace) can take the directory while this one is suspended.
   */
  readonly spansContainers: boolean;
  /** Tells whether that has happened. Undefined if the lock can't be lost, and on Windows. */
  readonly fence?: Pick<Mark, "check" | "lost"> | undefined;
  /** Releases the lock. Further calls do nothing. */
  release(): Promise<void>;
}

/** True for names reserved for the lock. The replica must not use them. */
export function isLockName(name: string): boolean {
  return name.startsWith(LOCK_PREFIX);
}

/**
 * Locks an existing directory. Rejects with {@link DirectoryInUseError} if this process or another
 * one on this machine holds it. Doesn't see processes on other machines that share a network file
 * system.
 */
export async function lockDirectory(dir: string): Promise<DirectoryLock> {
  const releaseName = await takeName(dir);
  try {
    const claim = await claimDirectory(dir);
    if (claim.kind === "refused") throw new DirectoryInUseError(dir, claim);
    const isClaimed = claim.kind === "held";
    if (!isClaimed && releaseName === undefined) {
      throw new Error("its file system has no Unix sockets, use another one");
    }
    const mark = isClaimed || process.platform === "win32" ? undefined : await takeMark(dir);
    return {
      spansContainers: isClaimed,
      fence: mark,
      release: async () => {
        mark?.release();
        if (isClaimed) await claim.release();
        // Release the name last, so that its next owner finds no claim left.
        await releaseName?.();
      },
    };
  } catch (error) {
    await releaseName?.();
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
  const name = nameOf(dir);
  return name !== undefined && (await accepts(name)) ? UNKNOWN_HOLDER : undefined;
}

/** Whether `error` refuses a directory whose holder this process can't connect to. */
export function isOutOfReach(error: unknown): error is DirectoryInUseError {
  return error instanceof DirectoryInUseError && error.message.endsWith(NO_SOCKETS_REMEDY);
}

function remedyFor(holder: string): string {
  if (holder === THIS_PROCESS) return "open it once and share the handle, or close that first";
  if (holder.endsWith(IN_OTHER_CONTAINER)) return NO_SOCKETS_REMEDY;
  return "stop it, or use another directory; for several workers, call share instead of open";
}

async function takeMark(dir: string): Promise<Mark | undefined> {
  const marking = await markDirectory(dir);
  if (marking.kind === "refused") throw new DirectoryInUseError(dir, marking);
  return marking.kind === "held" ? marking.mark : undefined;
}

const CLAIM_WAIT_MS = 100;

/** Prefix of names that one process at a time can own and that end with it, by platform. */
const NAMES: Partial<Record<NodeJS.Platform, string>> = {
  // Abstract Unix sockets. Each network namespace has its own names.
  linux: "\0holdfast-",
  win32: "\\\\.\\pipe\\holdfast-",
};
export const NAME_PREFIX: string | undefined = NAMES[process.platform];

/**
 * A hash of device and inode, so all paths to the directory have the same name. It must not change:
 * version 0.1 locks by this name alone.
 */
function nameOf(dir: string): string | undefined {
  if (NAME_PREFIX === undefined) return undefined;
  const { dev, ino } = statSync(dir, { bigint: true });
  return NAME_PREFIX + createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
}

/** The first step is cheap, and decides at once between processes that see the same names. */
async function takeName(dir: string): Promise<(() => Promise<void>) | undefined> {
  const name = nameOf(dir);
  if (name === undefined) return undefined;
  const server = createServer((socket) => socket.destroy());
  const isTaken = await listening(server, name).then(
    () => false,
    (error: unknown) => {
      if (codeOf(error) === "EADDRINUSE") return true;
      throw error;
    },
  );
  // Its cause would have a byte 0 in its message, after which grep takes a log for a binary file.
  if (isTaken) throw new DirectoryInUseError(dir, { holder: await ownerOfName(dir) });
  return () => closed(server);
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
