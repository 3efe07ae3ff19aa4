/**
 * Claims on a directory. Each process that holds or wants the directory has a Unix socket in it.
 * Processes in different containers see each other's sockets on a shared volume.
 *
 * At most one process gets the directory: each publishes its claim first and looks for others
 * second. Of any two processes, the one that looked last has seen the other's claim. A claim
 * accepts connections until its process ends or gives it up. After that it never does again, as
 * names are not reused.
 *
 * At least one process gets it: of two that see each other, the newer one gives up, and the older
 * one waits for that.
 */

import { randomBytes } from "node:crypto";
import {
  chmodSync,
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  renameSync,
  symlinkSync,
  unlinkSync,
} from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join, resolve } from "node:path";
import { codeOf } from "../system/error-code.ts";
import { sleep } from "../system/timers.ts";
import { giveToOwner } from "./data-owner.ts";
import { FILE_MODE } from "./permissions.ts";
import { describeSigner, isSignature, isSignerAlive, newSignature } from "./signature.ts";

/** Prefix of all names that the lock uses in a directory. */
export const LOCK_PREFIX = "holdfast.lock";

/** The name of a claim goes on with its signature. */
const CLAIM_PREFIX = `${LOCK_PREFIX}.`;
/** Prefix of the files of workers, which outlast each holder of the directory. */
export const WORKER_PREFIX: string = `${LOCK_PREFIX}.worker-`;
/** Prefix of marks, which are alive or dead by other rules. See `directory-marks.ts`. */
export const MARK_PREFIX: string = `${LOCK_PREFIX}.mark.`;

/** Errors from binding to a path on a file system without sockets. */
const NO_SOCKETS = ["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL"];

/** Errors from connecting to a claim whose process has ended or given it up. */
const CLOSED = ["ECONNREFUSED", "ECONNRESET", "ENOENT"];

/** How long the older process waits: much longer than the newer one needs to see it. */
const GIVE_UP_MS = 1000;

/** The holder of a directory whose claim can't be found or read. */
export const UNKNOWN_HOLDER = "another process";

export interface HeldClaim {
  readonly kind: "held";
  readonly signature: string;
  /** The signatures of the other claims in the directory, none of which accepts connections. */
  readonly dead: readonly string[];
  /** Removes what earlier holders have left. Call it once this process has the whole lock. */
  readonly sweep: () => void;
  readonly release: () => Promise<void>;
}

export type Claim =
  | HeldClaim
  | { readonly kind: "refused"; readonly holder: string }
  /** Processes can't see each other's claims here. */
  | { readonly kind: "no-sockets" };

/** A short path to a directory, valid until closed. */
export interface ShortPath {
  readonly path: string;
  close(): void;
}

/** Rejects with the file system's error if this process may not read or write the directory. */
export async function claimDirectory(
  dir: string,
  shorten: (dir: string) => ShortPath = shortPathTo,
): Promise<Claim> {
  if (process.platform === "win32") return { kind: "no-sockets" };
  const name = CLAIM_PREFIX + newSignature();
  const server = createServer((socket) => socket.destroy());
  const release = async (): Promise<void> => {
    removeClaim(dir, name);
    await closed(server);
  };
  const short = shorten(dir);
  let claim: Claim | undefined;
  try {
    claim = (await publish(server, dir, short, name)) ?? (await contend(dir, short, name, release));
    return claim;
  } finally {
    if (claim?.kind !== "held") await release();
    short.close();
  }
}

/** Describes the process that has a claim on the directory. Undefined if none is found. */
export async function holderOf(dir: string): Promise<string | undefined> {
  let short: ShortPath | undefined;
  try {
    for (const name of claimsIn(dir)) {
      short ??= shortPathTo(dir);
      // If this process may not connect to a claim, that claim is in use, too.
      if (await isClaimed(short, name).catch(() => true)) return describe(name);
    }
  } catch {
    // This process may not read the directory.
  } finally {
    short?.close();
  }
  return undefined;
}

/** Resolves once `server` listens. */
export function listening(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // exclusive: otherwise workers of node:cluster would share the name through their primary.
    server.listen({ path, exclusive: true }, () => {
      server.off("error", reject);
      server.unref();
      resolve();
    });
  });
}

export function closed(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}

/**
 * Renames the socket to its final name only once it accepts connections. Before that, others would
 * assume that its process is dead. Resolves with undefined if all went well.
 */
export async function publish(
  server: Server,
  dir: string,
  short: ShortPath,
  name: string,
): Promise<Claim | undefined> {
  const unfinished = `${LOCK_PREFIX}-${randomBytes(4).toString("hex")}`;
  try {
    await listening(server, join(short.path, unfinished));
  } catch (error) {
    if (NO_SOCKETS.includes(codeOf(error))) return { kind: "no-sockets" };
    throw error;
  }
  try {
    chmodSync(join(dir, unfinished), FILE_MODE);
  } catch {
    // Some file systems have no modes. The socket carries no data.
  }
  giveToOwner(join(dir, unfinished));
  try {
    renameSync(join(dir, unfinished), join(dir, name));
  } catch (error) {
    // The process that got the directory has removed the unfinished claim.
    if (codeOf(error) === "ENOENT")
      return { kind: "refused", holder: (await holderOf(dir)) ?? UNKNOWN_HOLDER };
    throw error;
  }
  // If a process can't connect to its own claim, failing to reach others proves nothing.
  return (await accepts(join(short.path, name))) ? undefined : { kind: "no-sockets" };
}

/** The published claim `mine` is held if no other process claims the directory. */
async function contend(
  dir: string,
  short: ShortPath,
  mine: string,
  release: HeldClaim["release"],
): Promise<Claim> {
  const others = claimsIn(dir).filter((name) => name !== mine);
  for (const name of others) {
    const isAlive = await isClaimed(short, name);
    if (isAlive && (name < mine || !(await givesUp(short, name)))) {
      return { kind: "refused", holder: describe(name) };
    }
  }
  const sweep = (): void => {
    for (const name of [...others, ...namesIn(dir).filter(isLeftover)]) removeClaim(dir, name);
  };
  const [signature, dead] = [signatureIn(mine), others.map(signatureIn)];
  return { kind: "held", signature, dead, sweep, release };
}

function isLeftover(name: string): boolean {
  return !isClaim(name) && !name.startsWith(WORKER_PREFIX) && !name.startsWith(MARK_PREFIX);
}

async function givesUp(short: ShortPath, name: string): Promise<boolean> {
  for (let waitMs = 2; waitMs < GIVE_UP_MS; waitMs *= 2) {
    await sleep(waitMs);
    if (!(await isClaimed(short, name))) return true;
  }
  return false;
}

function isClaimed(short: ShortPath, claim: string): Promise<boolean> {
  return isListening(join(short.path, claim), signatureIn(claim));
}

/**
 * Whether the signer still has this socket. If a process is suspended or blocked, its queue of
 * connections fills up. Linux reports that, but macOS and the BSDs refuse further connections just
 * as if the process were dead.
 */
export async function isListening(path: string, signature: string): Promise<boolean> {
  if (await accepts(path)) return true;
  if (process.platform === "linux" || !existsSync(path)) return false;
  return await isSignerAlive(signature);
}

/** Whether a process listens on this socket. Only on Linux does false prove that none does. */
export function accepts(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", (error) => {
      if (CLOSED.includes(codeOf(error))) resolve(false);
      // Its queue is full, so the process is suspended, not dead.
      else if (codeOf(error) === "EAGAIN") resolve(true);
      else reject(error);
    });
  });
}

/** A claim that can't be removed is harmless. The next start tries again. */
export function removeClaim(dir: string, name: string): void {
  try {
    unlinkSync(join(dir, name));
  } catch {
    // Already removed, or the file system has become read-only.
  }
}

function isClaim(name: string): boolean {
  return name.startsWith(CLAIM_PREFIX) && isSignature(signatureIn(name));
}

function signatureIn(claim: string): string {
  return claim.slice(CLAIM_PREFIX.length);
}

function describe(claim: string): string {
  return describeSigner(signatureIn(claim));
}

/** Oldest first. */
function claimsIn(dir: string): readonly string[] {
  return namesIn(dir).filter(isClaim).sort();
}

function namesIn(dir: string): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith(LOCK_PREFIX));
}

/**
 * Socket paths are limited to 103 bytes (107 on Linux), and Node silently truncates longer ones.
 */
export function shortPathTo(dir: string): ShortPath {
  return existsSync("/proc/self/fd") ? shortPathByDescriptor(dir) : shortPathByLink(dir);
}

function shortPathByDescriptor(dir: string): ShortPath {
  const fd = openSync(dir, "r");
  return { path: `/proc/self/fd/${fd}`, close: () => closeSync(fd) };
}

/** Always in /tmp, as the configured temporary directory may have a long path itself. */
export function shortPathByLink(dir: string): ShortPath {
  const path = `/tmp/holdfast-${randomBytes(4).toString("hex")}`;
  symlinkSync(resolve(dir), path);
  return { path, close: () => unlinkSync(path) };
}
