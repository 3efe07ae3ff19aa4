/**
 * Keeps containers apart on a file system without Unix sockets, where nothing in the directory ends
 * with its process.
 *
 * Each process that holds or wants the directory has a mark in it: a small file that it rewrites
 * several times a second. As with claims, a process publishes its mark first and looks for others
 * second. It gives up if another mark keeps changing, and removes a mark that has gone silent.
 *
 * A silent process may be suspended rather than dead. So a holder checks that its mark still exists
 * before each change to the directory and after each sync, and whatever it has acknowledged was
 * written before its successor began to read. One race remains: a process that is suspended between
 * its check and its write still makes that write when it resumes.
 */

import {
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Worker } from "node:worker_threads";
import { DiskError } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";
import { startThread } from "../system/text-thread.ts";
import { clearInterval, setInterval, sleep } from "../system/timers.ts";
import { createForOwner } from "./data-owner.ts";
import { LOCK_PREFIX, removeClaim } from "./directory-claims.ts";
import { FILE_MODE } from "./permissions.ts";
import { bootId, placeOf } from "./place.ts";
import { isSignature, newSignature, signerOf } from "./signature.ts";

/** Ends the description of a holder that this process has no way to reach. */
export const IN_OTHER_CONTAINER = " in another container";

/** The name of a mark goes on with its signature, and ends with its container. */
const PREFIX = `${LOCK_PREFIX}.mark.`;
const MARK = /^holdfast\.lock\.mark\.(.+)\.(\w+)$/;
const UNKNOWN_CONTAINER = "unknown";

const BEAT_MS = 200;
/** A mark that hasn't changed for this long is removed. */
const SILENT_MS = 3000;
/** Clocks may differ, so even a mark that says it is old is watched for this long. */
const WATCH_MS_MIN = 1000;
const LOOK_MS = 50;
/** This process can't add files, so it can't run a member either. It finds that out by itself. */
const READ_ONLY = ["EACCES", "EPERM", "EROFS"];

/** Does the same as `beat`, also while a job blocks the event loop. */
const THREAD = `
const { utimesSync, writeFileSync } = require("node:fs");
const path = require("node:worker_threads").workerData;
setInterval(() => {
  try {
    writeFileSync(path, String(Date.now()), { flag: "r+" });
  } catch {
    try { utimesSync(path, new Date(), new Date()); } catch {}
  }
}, ${BEAT_MS});
`;

export type Marking =
  | { readonly kind: "held"; readonly mark: Mark }
  | { readonly kind: "refused"; readonly holder: string }
  | { readonly kind: "read-only" };

/**
 * The caller must own the directory's name in its network namespace, which proves that earlier
 * marks from there are dead. Takes a few seconds after a crash in another container.
 */
export async function markDirectory(dir: string): Promise<Marking> {
  const [signature, container] = [newSignature(), containerOf(dir)];
  const name = `${PREFIX}${signature}.${container}`;
  try {
    createForOwner(join(dir, name));
    writeFileSync(join(dir, name), "", { mode: FILE_MODE });
  } catch (error) {
    if (READ_ONLY.includes(codeOf(error))) return { kind: "read-only" };
    throw error;
  }
  const mark = new Mark(join(dir, name));
  try {
    const holder = await contend(dir, name, container);
    // This process may have been suspended for so long that another one has removed its mark.
    if (holder === undefined && mark.exists) return { kind: "held", mark: mark.keepBeating() };
    mark.release();
    return { kind: "refused", holder: `${holder ?? "a process"}${IN_OTHER_CONTAINER}` };
  } catch (error) {
    mark.release();
    throw error;
  }
}

export class Mark {
  /** Resolves soon after a successor has removed the mark, even if the holder writes nothing. */
  readonly lost: Promise<DiskError>;
  readonly #path: string;
  #timer: NodeJS.Timeout | undefined;
  #thread: Worker | undefined;

  constructor(path: string) {
    this.#path = path;
    beat(path);
    this.lost = new Promise((resolve) => {
      this.#timer = setInterval(() => {
        if (!beat(path)) resolve(this.#lostError());
      }, BEAT_MS).unref();
    });
  }

  get exists(): boolean {
    return statSync(this.#path, { throwIfNoEntry: false }) !== undefined;
  }

  /** Throws `DiskError` if the mark is gone. Its successor may have come and left again. */
  check(): void {
    if (!this.exists) throw this.#lostError();
  }

  keepBeating(): this {
    try {
      this.#thread = startThread(THREAD, this.#path).on("error", () => {});
      this.#thread.unref();
    } catch {
      // Without a thread, a blocked process counts as suspended.
    }
    return this;
  }

  release(): void {
    clearInterval(this.#timer);
    void this.#thread?.terminate();
    removeClaim(dirname(this.#path), basename(this.#path));
  }

  #lostError(): DiskError {
    const cause = "another container has taken it while this process was suspended";
    return new DiskError(
      "io",
      `The lock on ${dirname(this.#path)} is gone, probably because ${cause}: ` +
        "run only one container on this directory, and restart this process",
    );
  }
}

/** Returns false if the mark is gone. It never creates the file again. */
function beat(path: string): boolean {
  try {
    writeFileSync(path, String(Date.now()), { flag: "r+" });
    return true;
  } catch {
    // A full disk, or a process without descriptors, can still change the time of a file.
  }
  try {
    utimesSync(path, new Date(), new Date());
    return true;
  } catch (error) {
    return codeOf(error) !== "ENOENT";
  }
}

/** Describes the process that has the directory. If there is none, all other marks are gone. */
async function contend(dir: string, mine: string, own: string): Promise<string | undefined> {
  for (const name of readdirSync(dir).sort()) {
    const [, signature = "", container] = MARK.exec(name) ?? [];
    if (name === mine || !isSignature(signature)) continue;
    const isDead = container === own && own !== UNKNOWN_CONTAINER;
    if (!isDead && (await staysAlive(join(dir, name), name > mine))) {
      const { pid, host } = signerOf(signature);
      return `process ${pid} on ${host}`;
    }
    // Only this removal stops a suspended holder, so the start fails if the removal does.
    rmSync(join(dir, name), { force: true });
  }
  return undefined;
}

/**
 * Of two processes that start together, the older one waits for the newer one to give up. The wait
 * is counted in looks, so a pause of the whole machine isn't taken for silence.
 */
async function staysAlive(path: string, isNewer: boolean): Promise<boolean> {
  const first = lookAt(path);
  if (first === undefined) return false;
  const ageMs = Math.max(0, Date.now() - (Number(first.text) || Date.now()));
  let hasChanged = false;
  for (let restMs = Math.max(WATCH_MS_MIN, SILENT_MS - ageMs); restMs > 0; restMs -= LOOK_MS) {
    await sleep(LOOK_MS);
    const now = lookAt(path);
    if (now === undefined) return false;
    hasChanged ||= now.text !== first.text || now.mtimeMs !== first.mtimeMs;
    if (hasChanged && !isNewer) break;
  }
  return hasChanged;
}

/** Some file systems have coarse times, and the mark of another user shows only its time. */
function lookAt(path: string): { readonly text: string; readonly mtimeMs: number } | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return undefined;
  try {
    return { text: readFileSync(path, "utf8"), mtimeMs: stats.mtimeMs };
  } catch {
    return { text: "", mtimeMs: stats.mtimeMs };
  }
}

/** The same for all processes that compete for one name of the directory in the kernel. */
function containerOf(dir: string): string {
  try {
    return placeOf(dir, `${bootId()} ${readlinkSync("/proc/self/ns/net")}`);
  } catch {
    return UNKNOWN_CONTAINER;
  }
}
