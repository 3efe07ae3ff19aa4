/**
 * Keeps processes apart that can't see each other's claims: the file system has no Unix sockets,
 * or each process has a mount or a kernel of its own. Then nothing that they all see ends with its
 * process. No process can tell that this is so, so every directory gets a mark.
 *
 * Each process that holds or wants the directory has a mark in it: a small file that it rewrites
 * several times a second. As with claims, a process publishes its mark first and looks for others
 * second. It gives up if another mark keeps changing, and removes a mark that has gone silent.
 *
 * A silent process may be suspended rather than dead. So a holder checks that its mark still exists
 * before each change to the directory and after each sync, and whatever it has acknowledged was
 * written before its successor began to read. The same check shows that the directory was moved or
 * deleted. One race remains: a process that is suspended between its check and its write still
 * makes that write when it resumes.
 */

import {
  access,
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { DiskError } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";
import { clearInterval, setInterval, sleep } from "../system/timers.ts";
import { createForOwner } from "./data-owner.ts";
import { MARK_PREFIX, removeClaim } from "./directory-claims.ts";
import { BEAT_MS, keepBeating } from "./mark-beats.ts";
import type { Marker } from "./mark-scopes.ts";
import { FILE_MODE } from "./permissions.ts";
import { isSignature, signerOf } from "./signature.ts";

/** Ends the description of a holder that this process has no way to reach. */
export const OUT_OF_REACH = ", in another container or through another mount";

/** The name of a mark goes on with its signature, and ends with its scope (`mark-scopes.ts`). */
const MARK = /^holdfast\.lock\.mark\.(.+)\.(\w+)$/;

/** A mark that hasn't changed for this long is removed. */
const SILENT_MS = 3000;
/** Clocks may differ, so even a mark that says it is old is watched for this long. */
const WATCH_MS_MIN = 1000;
const LOOK_MS = 50;
const GONE = ["ENOENT", "ESTALE"];
/** This process can't add files, so it can't run a member either. It finds that out by itself. */
const READ_ONLY = ["EACCES", "EPERM", "EROFS"];

export type Marking =
  | { readonly kind: "held"; readonly mark: Mark }
  | { readonly kind: "refused"; readonly holder: string }
  /** This process can't write a mark. */
  | { readonly kind: "unmarked" };

/** Takes a few seconds after a reboot, or after a crash in another container or mount. */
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
    const holder = await contend(dir, marker, mark);
    // This process may have been suspended for so long that another one has removed its mark.
    if (holder === undefined && mark.exists) return { kind: "held", mark };
    mark.release();
    return { kind: "refused", holder: holder ?? `a process${OUT_OF_REACH}` };
  } catch (error) {
    mark.release();
    throw error;
  }
}

export class Mark {
  /** Resolves soon after the mark is gone, even if the holder writes nothing. */
  readonly lost: Promise<DiskError>;
  readonly #path: string;
  readonly #stopBeating: () => void;
  #timer: NodeJS.Timeout | undefined;
  /** The mark may come back with its directory, but what happened meanwhile is unknown. */
  #isLost = false;

  constructor(path: string) {
    this.#path = path;
    this.#stopBeating = keepBeating(path);
    this.lost = new Promise((resolve) => {
      let isLooking = false;
      this.#timer = setInterval(() => {
        // A disk that hangs must not block the event loop, or take more than one thread.
        if (isLooking) return;
        isLooking = true;
        access(path, (error) => {
          isLooking = false;
          if (error && this.#timer !== undefined && !this.exists) resolve(this.#lostError());
        });
      }, BEAT_MS).unref();
    });
  }

  get exists(): boolean {
    this.#isLost ||= !existsSync(this.#path);
    return !this.#isLost;
  }

  /** Throws `DiskError` if the mark is gone. Its successor may have come and left again. */
  check(): void {
    if (!this.exists) throw this.#lostError();
  }

  /** Like `check`, before an answer. It opens the mark, as NFS and FUSE cache other calls. */
  confirm(): void {
    try {
      closeSync(openSync(this.#path, "r"));
      if (!this.#isLost) return;
    } catch (error) {
      this.#isLost ||= GONE.includes(codeOf(error));
    }
    // A process without free descriptors can still look.
    this.check();
  }

  release(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#stopBeating();
    removeClaim(dirname(this.#path), basename(this.#path));
  }

  #lostError(): DiskError {
    return new DiskError(
      "io",
      `The lock on ${dirname(this.#path)} is gone, because the directory was moved or deleted, ` +
        "or another process has taken it while this one was suspended: " +
        "leave the directory to one member, and restart this process",
    );
  }
}

/**
 * Describes the process that has the directory. If it finds none, then either it has removed all
 * other marks, or another process has removed `own`.
 */
async function contend(dir: string, marker: Marker, own: Mark): Promise<string | undefined> {
  for (const name of readdirSync(dir).sort()) {
    const [, signature = "", scope = ""] = MARK.exec(name) ?? [];
    if (signature === marker.signature || !isSignature(signature)) continue;
    const isNewer = signature > marker.signature;
    if (!marker.hasEnded(signature, scope) && (await staysAlive(join(dir, name), isNewer))) {
      const { pid, host } = signerOf(signature);
      return `process ${pid} on ${host}${OUT_OF_REACH}`;
    }
    // A process that has lost its mark must not remove that of the winner.
    if (!own.exists) break;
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
