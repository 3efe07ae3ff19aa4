/**
 * Keeps containers apart if they can't see each other's claims, because the file system has no Unix
 * sockets, or because each container has a kernel of its own. Then nothing that they all see ends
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

import { readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Worker } from "node:worker_threads";
import { DiskError } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";
import { startThread } from "../system/text-thread.ts";
import { clearInterval, setInterval, sleep } from "../system/timers.ts";
import { createForOwner } from "./data-owner.ts";
import { MARK_PREFIX, removeClaim } from "./directory-claims.ts";
import type { Marker } from "./mark-scopes.ts";
import { FILE_MODE } from "./permissions.ts";
import { isSignature, signerOf } from "./signature.ts";

/** Ends the description of a holder that this process has no way to reach. */
export const IN_OTHER_CONTAINER = " in another container";

/** The name of a mark goes on with its signature, and ends with its scope (`mark-scopes.ts`). */
const MARK = /^holdfast\.lock\.mark\.(.+)\.(\w+)$/;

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
  /** No other process has a mark, and this one needs none or can't write one. */
  | { readonly kind: "unmarked" };

/** Takes a few seconds after a crash in another container. */
export async function markDirectory(dir: string, marker: Marker): Promise<Marking> {
  const name = `${MARK_PREFIX}${marker.signature}.${marker.scope()}`;
  try {
    createForOwner(join(dir, name));
    writeFileSync(join(dir, name), "", { mode: FILE_MODE });
  } catch (error) {
    if (READ_ONLY.includes(codeOf(error))) return { kind: "unmarked" };
    throw error;
  }
  const mark = new Mark(join(dir, name));
  try {
    const holder = await contend(dir, marker);
    // This process may have been suspended for so long that another one has removed its mark.
    if (holder === undefined && mark.exists) return { kind: "held", mark: mark.keepBeating() };
    mark.release();
    return { kind: "refused", holder: holder ?? `a process${IN_OTHER_CONTAINER}` };
  } catch (error) {
    mark.release();
    throw error;
  }
}

/** For a holder whose claim is enough. It still must not take the directory from a live mark. */
export async function awaitSilence(dir: string, marker: Marker): Promise<Marking> {
  const holder = await contend(dir, marker);
  return holder === undefined ? { kind: "unmarked" } : { kind: "refused", holder };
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
async function contend(dir: string, marker: Marker): Promise<string | undefined> {
  for (const name of readdirSync(dir).sort()) {
    const [, signature = "", scope = ""] = MARK.exec(name) ?? [];
    if (signature === marker.signature || !isSignature(signature)) continue;
    const isNewer = signature > marker.signature;
    if (!marker.hasEnded(signature, scope) && (await staysAlive(join(dir, name), isNewer))) {
      const { pid, host } = signerOf(signature);
      return `process ${pid} on ${host}${IN_OTHER_CONTAINER}`;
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
