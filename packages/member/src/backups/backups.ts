/** The backups that a member writes by itself (recovery-7, recovery-8). */

import { JoinedSignal, settles } from "@holdfast/library";
import {
  DiskError,
  type DiskErrorCode,
  type HeldSnapshot,
  isFull,
  messageOf,
  numberOf,
  type Replica,
} from "@holdfast/replica";
import type { Budget } from "../basics/budget.ts";
import { stopIfBug } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { Upkeep } from "../self-checks/upkeep.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { BackupFiles } from "./backup-files.ts";
import { backupName, partsOfName, timeOf } from "./backup-names.ts";
import { BACKUP_DEFAULTS, type BackupStatus, type HostedBackups } from "./backup-options.ts";
import { overdueMs, retryMs, slotAfter, type Turn, turnOf } from "./backup-times.ts";
import { Catalog, type Listed } from "./catalog.ts";
import { type Content, contentOf, hasUnusedMachine, isSameContent } from "./content.ts";
import { SharedVolume } from "./shared-volume.ts";
import { StateCheck } from "./state-check.ts";
import { TimedDisk } from "./timed-disk.ts";

export interface BackupsParts {
  readonly replica: Replica<unknown>;
  readonly calls: MemberCalls;
  readonly machine: MemberMachine;
  readonly upkeep: Upkeep;
  readonly random: () => number;
  /** See `NameParts`. */
  readonly deployment: string | undefined;
  readonly budget: Budget | undefined;
}

/** A call to the target may take as long as the interval, within these bounds. */
const CALL_MS = { min: 10_000, max: 60_000 };
/** For a backup in flight to remove its unfinished file. */
const CLOSE_MS = 300;
/** What a timer can wait for. */
const PAUSE_MS_MAX = 2 ** 30;
/** Between two looks at the free space of a volume that the backups share with the data. */
const VOLUME_POLL_MS = 2000;

const REMEDIES: Partial<Record<DiskErrorCode, string>> = {
  "not-found": "create the directory, or mount its volume",
  io: "check that the volume is mounted, and that this user may write to it",
};

export class Backups {
  readonly #parts: BackupsParts;
  readonly #everyMs: number;
  readonly #pathOf: (name: string) => string;
  readonly #stopped = new JoinedSignal();
  /** Fires when the calls to the target are no longer waited for. */
  readonly #closed = new JoinedSignal();
  readonly #catalog: Catalog;
  readonly #files: BackupFiles;
  readonly #state: StateCheck;
  readonly #volume: SharedVolume;
  readonly #running: Promise<void>;
  #isLoaded = false;
  /** The name of the last good backup. */
  #last: string | undefined;
  /** When that was known to be current, by the local clock; or else the start. */
  #currentAt: number;
  #failures = 0;
  #failuresInRow = 0;
  #failure: string | undefined;

  constructor(parts: BackupsParts, options: HostedBackups) {
    const { everyMs = BACKUP_DEFAULTS.everyMs, keep = BACKUP_DEFAULTS.keep } = options;
    const { clock } = parts.calls;
    const callMs = Math.min(Math.max(everyMs, CALL_MS.min), CALL_MS.max);
    const target = new TimedDisk(options.target, clock, callMs, this.#closed);
    this.#parts = parts;
    this.#everyMs = everyMs;
    this.#pathOf = options.pathOf;
    this.#catalog = new Catalog(parts.replica.disk);
    this.#files = new BackupFiles(target, this.#catalog, keep, this.#stopped);
    this.#state = new StateCheck(parts, this.#stopped);
    const warn = (text: string): void => this.#warn(text);
    this.#volume = new SharedVolume({ ...parts, target: options.target, files: this.#files, warn });
    this.#currentAt = clock.now();
    this.#running = this.#run();
  }

  get status(): BackupStatus {
    return {
      ...(this.#last !== undefined && { file: this.#pathOf(this.#last) }),
      ageMs: Math.round(this.#parts.calls.clock.now() - this.#currentAt),
      everyMs: this.#everyMs,
      failures: this.#failures,
      ...(this.#failure !== undefined && { failure: this.#failure }),
    };
  }

  /** Gives up a backup in flight. Doesn't wait for a target that hangs. */
  async close(): Promise<void> {
    this.#stopped.fire();
    await settles(this.#parts.calls.clock, this.#running, { timeoutMs: CLOSE_MS });
    this.#closed.fire();
    await this.#catalog.saving.catch(() => {});
  }

  get #isRunning(): boolean {
    return !this.#stopped.aborted && this.#parts.replica.coreStatus().state === "running";
  }

  get #turn(): Turn {
    const { replica } = this.#parts;
    return turnOf(replica.members, replica.coreStatus().id);
  }

  async #run(): Promise<void> {
    const { calls, machine } = this.#parts;
    let dueAt = await this.#firstDueAt();
    while (this.#isRunning) {
      const leftMs = dueAt - calls.clock.now();
      if (leftMs > 0) {
        await this.#wait(Math.ceil(leftMs));
        continue;
      }
      await this.#attempt().catch((error: unknown) => this.#failed(error));
      const date = machine.date();
      const slotMs = slotAfter(date, this.#everyMs, this.#turn) - date;
      const waitMs = this.#failuresInRow > 0 ? retryMs(calls.clock, this.#failuresInRow) : slotMs;
      dueAt = calls.clock.now() + Math.min(waitMs, slotMs);
    }
  }

  /** Waits for at most this time, and then makes space for the store if that needs it. */
  async #wait(ms: number): Promise<void> {
    const msMax = this.#volume.isShared ? VOLUME_POLL_MS : PAUSE_MS_MAX;
    await this.#parts.replica.pause(Math.min(ms, msMax), this.#stopped);
    if (!this.#isRunning || !this.#volume.isCrowded) return;
    // An operator may have removed some of the files since the last backup.
    await this.#files
      .find(this.#parts.replica.status().clusterId)
      .then(() => this.#volume.makeSpace(0))
      .catch((error: unknown) => {
        this.#volume.giveUp();
        this.#failed(error);
      });
  }

  /** By the local clock. Continues from the backups of earlier processes. */
  async #firstDueAt(): Promise<number> {
    const { calls, machine } = this.#parts;
    // The first attempt reports what fails here.
    const last = await this.#recall().catch(() => undefined);
    // A new member knows the others only then.
    await calls.read(() => {}, { signal: this.#stopped }).catch(() => {});
    const date = machine.date();
    const slotMs = last === undefined ? 0 : slotAfter(last.date, this.#everyMs, this.#turn) - date;
    return calls.clock.now() + (slotMs > 0 ? slotMs : overdueMs(date, this.#everyMs, this.#turn));
  }

  /** The last backup, unless it is gone, or the clock was set back and its age is unknown. */
  async #recall(): Promise<Listed | undefined> {
    const { calls, machine, replica } = this.#parts;
    const ageOf = ({ date }: Listed): number => machine.date() - date;
    await this.#load();
    // A member that keeps restarting must show its age also while the target is missing.
    const known = this.#catalog.all.findLast(({ isDone }) => isDone);
    if (known === undefined || ageOf(known) < 0) return undefined;
    this.#last = known.name;
    this.#currentAt = calls.clock.now() - ageOf(known);
    const found = await this.#files.find(replica.status().clusterId);
    return found?.name === known.name ? known : undefined;
  }

  async #load(): Promise<void> {
    if (this.#isLoaded) return;
    const isGood = await this.#catalog.load();
    this.#isLoaded = true;
    if (!isGood) this.#warn("has a damaged list of its backups: remove the earlier ones yourself");
  }

  /** The data directory may be on the same volume, so it doesn't matter which write has failed. */
  async #attempt(): Promise<void> {
    try {
      await this.#backUp();
    } catch (error) {
      if (!isFull(error) || !this.#isRunning) throw error;
      await this.#files.find(this.#parts.replica.status().clusterId);
      const { removed, unusable } = await this.#files.makeSpace();
      for (const name of unusable) this.#warnOfUnusable(name);
      if (removed === 0) throw error;
      await this.#backUp();
    }
  }

  async #backUp(): Promise<void> {
    const { replica, calls, machine } = this.#parts;
    await this.#load();
    await this.#state.beforeSnapshot();
    const last = await this.#files.find(replica.status().clusterId);
    const [date, currentAt] = [machine.date(), calls.clock.now()];
    const held = await replica.holdSnapshot({ signal: this.#stopped }, "scheduled-backup");
    const name = await this.#store(held, last, date).finally(() => held.release());
    const isNews = name !== last?.name || this.#failure !== undefined;
    if (last === undefined && this.#last !== undefined) {
      this.#warn(`no longer finds ${this.#pathOf(this.#last)}: check that its volume is mounted`);
    }
    this.#last = name;
    this.#currentAt = currentAt;
    await this.#files.prune();
    this.#failure = undefined;
    this.#failuresInRow = 0;
    const text = `has a current backup in ${this.#pathOf(name)}`;
    if (isNews) machine.observe({ kind: "backup", subject: name, text });
  }

  /** Returns the name of a good file with the data of the snapshot: the last one, or a new one. */
  async #store(held: HeldSnapshot, last: Listed | undefined, date: number): Promise<string> {
    const { index } = held;
    const content = await contentOf(held.payload());
    const { clusterId, meta, payloadCrc, end, payloadBytes } = await held.header();
    const { deployment } = this.#parts;
    const addresses = deployment && meta.members.nodes.map(({ address }) => address).join();
    // A restore needs the DNS name to tell whose a file is, and the addresses to find out whether
    // its cluster still runs (restore-7). So a file is outdated once either has changed.
    const isAtSamePlace =
      last !== undefined &&
      partsOfName(last.name)?.deployment === deployment &&
      last.addresses === addresses;
    // After a restore elsewhere, only a new file shows that this cluster has lived on.
    const isUsable = isAtSamePlace && !this.#files.wasRestoredSince(last, timeOf(date));
    const isSame = isUsable && isSameContent(last.content, content);
    await this.#state.afterSnapshot(index, isSame);
    const isCurrent = isSame && !this.#mayHaveChangedSince(last, content);
    const isGood =
      isSame && (await this.#files.confirm(last, isCurrent ? { date, currentUpTo: index } : {}));
    if (isGood && isCurrent) return last.name;
    const name = this.#nameAt(date);
    const backup = { name, clusterId, index, payloadCrc, content, addresses, date, isDone: false };
    await this.#volume.makeSpace(end + payloadBytes);
    this.#volume.checkFits(end + payloadBytes);
    await this.#files.add(backup, end + payloadBytes, held.file());
    if (isSame && !isGood) this.#warnOfUnusable(last.name);
    return name;
  }

  /**
   * Whether the data may have changed and changed back. Another backup may then have the state in
   * between, which a restore would prefer for its higher index (restore-4). Only the machine's
   * state can return, because each change of a key raises the revision.
   */
  #mayHaveChangedSince({ index, currentUpTo = index }: Listed, content: Content): boolean {
    const since = { index: currentUpTo, term: Number.POSITIVE_INFINITY };
    const { lastWrite } = this.#parts.machine.agreement;
    return !hasUnusedMachine(content) && lastWrite.isAfter(since) !== false;
  }

  /** Clusters that were founded alike may have the same id, so the name has a random part. */
  #nameAt(date: number): string {
    const { replica, random, deployment } = this.#parts;
    const { clusterId, id } = replica.status();
    const from = replica.origin;
    const origin = from && { clusterId: from.clusterId, time: timeOf(from.date) };
    const parts = { time: timeOf(date), clusterId, origin, deployment };
    const name = backupName(parts, numberOf(id), random());
    return this.#files.isTaken(name) ? this.#nameAt(date + 1) : name;
  }

  #failed(error: unknown): void {
    if (stopIfBug(this.#parts.replica, error) || !this.#isRunning) return;
    const remedy = error instanceof DiskError ? REMEDIES[error.code] : undefined;
    this.#failures++;
    this.#failuresInRow++;
    this.#failure = messageOf(error) + (remedy === undefined ? "" : `; ${remedy}`);
    this.#warn(`can't back up to ${this.#pathOf("")}: ${this.#failure}`);
  }

  #warnOfUnusable(name: string): void {
    this.#warn(`can't use ${this.#pathOf(name)}: check that disk, and remove it`);
  }

  #warn(text: string): void {
    const subject = text.replaceAll(/holdfast-\S+|\d+/g, "");
    this.#parts.machine.observe({ kind: "backup-failed", subject, text });
  }
}
