/**
 * Frees the names of workers that have died while no member ran (locks-18).
 *
 * A TTL counts in log time, which stands still without a member. If a script that runs for a moment
 * crashes with a lock, its later runs would find that lock taken for hours. So a worker that has
 * leases keeps two files in the directory. Its socket ends with its process, which proves its death
 * in any container. Its note says which leases it has, and when it last kept them alive, by the
 * machine's uptime. Both have the prefix of the lock, so earlier releases simply remove them.
 *
 * The work of a dead holder may still be in flight elsewhere, so a lease is freed only after its
 * whole TTL. If either file is missing or unreadable, the lease ends by log time.
 */

import {
  closeSync,
  existsSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { createServer, type Server } from "node:net";
import { uptime } from "node:os";
import { join } from "node:path";
import { type LeaseOwner, leasesOf } from "@holdfast/library";
import { freeFormerLeases, type Member } from "@holdfast/member";
import { createForOwner } from "../disk/data-owner.ts";
import {
  isListening,
  publish,
  removeClaim,
  shortPathTo,
  WORKER_PREFIX,
} from "../disk/directory-claims.ts";
import { FILE_MODE } from "../disk/permissions.ts";
import { bootId, placeOf } from "../disk/place.ts";
import { newSignature } from "../disk/signature.ts";
import { codeOf } from "../system/error-code.ts";

/** Added to the name of a worker's socket, it gives the name of its note. */
const NOTE = ".txt";
/**
 * A note has the machine's uptime by two clocks, a signature, the first lease id, the holder, and
 * the result of `placeOf`. That comes last and has a fixed length, so a torn note doesn't match.
 */
const LINE = /^(\d{15}) (\d{15}) (\S+) ([\da-f]{1,16}) (.+) ([\da-f]{32})\n$/;
/** A note is written again once it is this old. */
const REWRITE_MS = 300;
/** A worker may have renewed its leases for this long after the time in its note. */
const MARGIN_MS = 600;
/** Scripts may keep crashing while one member runs for months. */
const DEAD_MAX = 32;

/**
 * The uptime in ms by two clocks, of which the slower one counts. Containers may have their own
 * `os.uptime`, and tests may fake `process.hrtime`.
 */
export type Uptimes = readonly [steadyMs: number, systemMs: number];

/** What the notes depend on. Tests replace it. */
export interface Kernel {
  readonly uptimes: () => Uptimes;
  /** Processes with the same id have the same uptimes. Throws if there is none. */
  readonly id: () => string;
}

export const KERNEL: Kernel = {
  uptimes: () => [Number(process.hrtime.bigint() / 1_000_000n), Math.floor(1000 * uptime())],
  id: () => bootId() + clockOffsets(),
};

interface DeadWorker {
  readonly name: string;
  /** Undefined if its note proves nothing. */
  readonly owner: Required<LeaseOwner> | undefined;
}

/** An open note, and the part of its line that never changes. */
interface NoteFile {
  readonly fd: number;
  readonly rest: string;
}

/** The files of one worker. A worker that never has a lease has none. */
export class WorkerNote {
  readonly #dir: string;
  readonly #owner: Partial<LeaseOwner>;
  readonly #kernel: Kernel;
  /** It has the first lease id, which is random, so the socket can be found without the note. */
  readonly #name: string;
  #state: "unused" | "used" | "closed" = "unused";
  #server: Server | undefined;
  #file: NoteFile | undefined;
  #writtenAt: Uptimes | undefined;

  constructor(dir: string, owner: Partial<LeaseOwner>, kernel: Kernel = KERNEL) {
    this.#dir = dir;
    this.#owner = owner;
    this.#kernel = kernel;
    this.#name = WORKER_PREFIX + (owner.firstLeaseId ?? 0n).toString(16).padStart(16, "0");
  }

  /** The path of the note, for `touchNote`. */
  get path(): string {
    return join(this.#dir, this.#name + NOTE);
  }

  /**
   * See `Platform.onLeasesKept`. The write is synchronous, as a busy thread pool would leave the
   * note outdated. It follows an answer of the member, so it doesn't wait for a frozen file system.
   * Never throws.
   */
  readonly touch = (): void => {
    if (this.#state === "unused") {
      this.#state = "used";
      this.#open().catch(() => this.close());
    }
    if (this.#file === undefined) return;
    try {
      const uptimes = this.#kernel.uptimes();
      const isRecent = (ms: number, at: number): boolean =>
        Math.abs(Number(uptimes[at]) - ms) < REWRITE_MS;
      if (this.#writtenAt?.every(isRecent) === true) return;
      this.#writtenAt = uptimes;
      const { fd, rest } = this.#file;
      writeSync(fd, `${uptimesText(uptimes)} ${rest}\n`, 0);
    } catch {
      // An outdated note would free the names early.
      this.close();
    }
  };

  /** A task may outlast `close` and keep its name, so nothing may be left. Never throws. */
  close(): void {
    if (this.#state === "used") removeFiles(this.#dir, this.#name);
    this.#state = "closed";
    this.#server?.close();
    const fd = this.#file?.fd;
    this.#file = undefined;
    // The note is emptied too, as this process may no longer be allowed to remove it.
    for (const end of fd === undefined ? [] : [() => ftruncateSync(fd), () => closeSync(fd)]) {
      try {
        end();
      } catch {
        // The disk has failed.
      }
    }
  }

  async #open(): Promise<void> {
    const [dir, { holder, firstLeaseId }] = [this.#dir, this.#owner];
    if (process.platform === "win32" || firstLeaseId === undefined) return;
    const place = placeOf(dir, this.#kernel.id());
    const rest = `${newSignature()} ${firstLeaseId.toString(16)} ${holder} ${place}`;
    // The note comes first, so that it exists however soon the worker crashes.
    createForOwner(this.path);
    this.#file = { fd: openSync(this.path, "w", FILE_MODE), rest };
    const server = createServer((socket) => socket.destroy()).on("error", () => {});
    const short = shortPathTo(dir);
    const failure = await publish(server, dir, short, this.#name).finally(() => {
      short.close();
      this.#server = server;
    });
    if (failure !== undefined || this.#state === "closed") {
      removeFiles(dir, this.#name);
      return this.close();
    }
    if (namesIn(dir).length <= 2 * DEAD_MAX) return;
    const dead = await deadWorkersIn(dir, this.#kernel);
    dead.sort((one, other) => (one.owner?.goneMs ?? 0) - (other.owner?.goneMs ?? 0));
    for (const { name } of dead.slice(DEAD_MAX)) removeFiles(dir, name);
  }
}

/**
 * Keeps a note current from the lease thread. It replaces only the uptimes, and creates no note.
 * Throws if an outdated note may be left.
 */
export function touchNote(path: string, kernel: Kernel = KERNEL): void {
  try {
    writeFileSync(path, uptimesText(kernel.uptimes()), { flag: "r+" });
  } catch (error) {
    if (codeOf(error) !== "ENOENT") unlinkSync(path);
  }
}

/**
 * For a member that starts. In a larger cluster the other members have kept log time going, so it
 * frees nothing there. Removes the files of dead workers that have no leases left. Never rejects.
 */
export async function freeDeadWorkers(
  dir: string,
  { store }: Pick<Member, "store">,
  isAlone: boolean,
  kernel: Kernel = KERNEL,
): Promise<void> {
  const dead = await deadWorkersIn(dir, kernel).catch(() => []);
  if (dead.length === 0) return;
  if (isAlone) {
    await freeFormerLeases(
      store,
      dead.flatMap(({ owner }) => owner ?? []),
    );
  }
  store.reads.look((local) => sweep(dir, dead, local), { signal: store.stopped }).catch(() => {});
}

/**
 * For a member that closes. Tools such as `fs.cp` refuse to copy a socket, so none of a dead worker
 * may stay. Never rejects.
 */
export async function tidyDeadWorkers(
  dir: string,
  { store }: Pick<Member, "store">,
): Promise<void> {
  try {
    const kept = sweep(dir, await deadWorkersIn(dir, KERNEL), store.local);
    // Linux refuses a connection to an empty file just like one to a dead socket.
    for (const { name } of process.platform === "linux" ? kept : []) {
      removeClaim(dir, name);
      createForOwner(join(dir, name));
      writeFileSync(join(dir, name), "", { mode: FILE_MODE });
    }
  } catch {
    // Without these files, the leases end by log time.
  }
}

/** Removes the files of the workers that have no leases left, and returns the other workers. */
function sweep(
  dir: string,
  dead: readonly DeadWorker[],
  store: Member["store"]["local"],
): readonly DeadWorker[] {
  return dead.filter(({ name, owner }) => {
    const owners = owner === undefined ? [] : [{ ...owner, goneMs: Number.POSITIVE_INFINITY }];
    const hasLeases = leasesOf(store, owners).length > 0;
    if (!hasLeases) removeFiles(dir, name);
    return hasLeases;
  });
}

async function deadWorkersIn(dir: string, kernel: Kernel): Promise<DeadWorker[]> {
  const names = namesIn(dir);
  if (names.length === 0) return [];
  const dead: DeadWorker[] = [];
  const short = shortPathTo(dir);
  let place: string | undefined;
  try {
    for (const name of names) {
      const socket = join(short.path, name);
      const [, , , signature = ""] = noteIn(dir, name);
      if (await isListening(socket, signature).catch(() => true)) continue;
      place ??= placeOf(dir, kernel.id());
      // Only now is the note final.
      const note = existsSync(socket) ? noteIn(dir, name) : [];
      dead.push({ name, owner: note.at(-1) === place ? ownerIn(note, kernel) : undefined });
    }
  } finally {
    short.close();
  }
  return dead;
}

function ownerIn(note: readonly string[], kernel: Kernel): Required<LeaseOwner> {
  const [, steadyMs, systemMs, , id, holder = ""] = note;
  const now = kernel.uptimes();
  const goneMs = Math.min(now[0] - Number(steadyMs), now[1] - Number(systemMs)) - MARGIN_MS;
  return { holder, firstLeaseId: BigInt(`0x${id}`), goneMs };
}

function uptimesText(uptimes: Uptimes): string {
  return uptimes.map((ms) => String(ms).padStart(15, "0")).join(" ");
}

/** The groups of `LINE`; empty if the note is missing or damaged. */
function noteIn(dir: string, name: string): readonly string[] {
  try {
    return LINE.exec(readFileSync(join(dir, name + NOTE), "utf8")) ?? [];
  } catch {
    return [];
  }
}

/** The names of the workers' sockets, also of those that have only a note left. */
function namesIn(dir: string): readonly string[] {
  const names = readdirSync(dir).filter((name) => name.startsWith(WORKER_PREFIX));
  return [...new Set(names.map((name) => name.replace(NOTE, "")))];
}

function removeFiles(dir: string, name: string): void {
  removeClaim(dir, name + NOTE);
  removeClaim(dir, name);
}

/** A time namespace of Linux shifts the uptime. */
function clockOffsets(): string {
  const path = "/proc/self/timens_offsets";
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}
