/**
 * The directory for the backups of one machine, with the checks of what its member does there. It
 * outlasts processes, data directories and clusters.
 */

import { decodeChunks } from "@holdfast/library";
import { readImage, readPart, type Stored, statesIn } from "@holdfast/replica";
import { type Keep, SimDisk } from "@holdfast/virtual";
import type { State } from "../application.ts";
import type { Judge } from "../checks/judge.ts";
import type { Program } from "../world/program.ts";
import type { World } from "../world/world.ts";

export class BackupTarget {
  disk: SimDisk;
  /** The option `keep` of the present process. */
  keep = 0;
  /** The volume was full when the present process started, and still is. */
  isFullSinceStart = false;
  /** A fault has had its part since the last backup, so the next may be an equal one. */
  wasDisturbed = false;
  /** What is written rots before it is read back. */
  isGarbling = false;
  /** Reads may fail, so the member may be unable to verify a backup that is good. */
  isUnreadable = false;
  /** Called before each operation of the member. */
  onOperation: (() => void) | undefined;
  /** Whether two backups have the same data, so that the later one may replace the earlier. */
  haveSameData: (one: Stored, other: Stored) => boolean = () => false;
  /** The whole backups of the present data directory, oldest first. */
  #own: Stored[] = [];
  readonly #unfinished = new Set<string>();
  /** Those that were damaged or removed by a fault. */
  readonly #harmed = new Set<string>();
  /** Those that were damaged during the present attempt, so perhaps after the member read them. */
  readonly #justHarmed = new Set<string>();
  /** Those that are good, but that the member has failed to read. */
  readonly #unread = new Set<string>();
  readonly #judge: Judge;
  readonly #named = new Set<string>();

  constructor(world: World, judge: Judge) {
    this.#judge = judge;
    const dice = world.dice.fork("target");
    const random = (): number => dice.between(0, 999) / 1000;
    this.disk = new SimDisk({ random, clock: world.clock });
    this.disk.faults.syncMs = 2;
    this.disk.faults.otherMs = 1;
  }

  get last(): Stored | undefined {
    return this.#own.findLast(({ name }) => this.disk.has(name));
  }

  isDamaged({ name }: Stored): boolean {
    return this.#harmed.has(name);
  }

  /** The member has a new data directory, so the files so far are those of another. */
  disown(): void {
    this.#own = [];
    this.#unfinished.clear();
  }

  /** A process starts. `keep` is what the last one has left of its unsynced writes. */
  attach(program: Program, keep: Keep, onNamed: (stored: Stored) => void): SimDisk {
    const next = { process: program.process };
    const disk = keep === "all" ? this.disk.kill(next) : this.disk.crash({ keep }, next);
    this.disk = disk;
    this.#checkWhole(program);
    disk.beforeOperation = (_count, operation, name) => {
      if (operation === "list") this.#justHarmed.clear();
      if (operation === "create") this.#unfinished.add(name);
      if (operation === "remove") this.#checkRemoval(program, name);
      this.onOperation?.();
      return undefined;
    };
    disk.afterOperation = (operation, written) => {
      if (operation === "sync" && this.isGarbling) this.#garble(written);
      // A clock that was set back may lead to the name again.
      if (operation === "sync-directory") this.#forgetRemoved();
      if (operation !== "rename") return;
      this.#checkWhole(program);
      const name = disk.names().find((one) => one.endsWith(".snap") && !this.#named.has(one));
      const stored = name === undefined ? undefined : storedIn(disk, name);
      if (stored === undefined) return;
      onNamed(stored);
      this.#named.add(stored.name);
      this.#own.push(stored);
      this.wasDisturbed = this.isUnreadable;
    };
    return disk;
  }

  /** The newest backup rots. */
  damage(): void {
    const { last } = this;
    if (last === undefined || this.#harmed.has(last.name)) return;
    this.disk.flipBit(last.name, last.bytes - 1, 0);
    this.#harmed.add(last.name);
    this.#justHarmed.add(last.name);
  }

  /** The member has warned of a backup. If it couldn't read it, it leaves it to the operator. */
  warned(name: string): void {
    if (this.isUnreadable) this.#unread.add(name);
  }

  /** The member has given up a backup for lack of space. */
  checkCleared(program: Program): void {
    const good = this.#own.filter(
      ({ name }) => this.disk.has(name) && !this.#harmed.has(name) && !this.#unread.has(name),
    );
    const detail = (): string => `has ${good.length} good ones, and keeps ${this.keep}`;
    const isCleared = good.length <= this.keep;
    this.#judge.expect("backups: a full volume has only those to keep", isCleared, program, detail);
  }

  /** A user copies the newest backup, under a name like its own. */
  copy(): void {
    const { last } = this;
    const name = last?.name.replace(/-\w+\.snap$/, "-00000000.snap");
    if (last === undefined || name === undefined || this.#harmed.has(last.name)) return;
    this.disk.state.create(name).write(0, this.disk.bytesOf(last.name));
    // It isn't synced.
    this.#harmed.add(name);
    this.#named.add(name);
  }

  #garble(name: string): void {
    this.disk.flipBit(name, this.disk.bytesOf(name).length - 1, 0);
    this.wasDisturbed = true;
  }

  #forgetRemoved(): void {
    this.#own = this.#own.filter(({ name }) => this.disk.has(name));
    for (const names of [this.#named, this.#harmed, this.#unread]) {
      for (const name of names) if (!this.disk.has(name)) names.delete(name);
    }
  }

  #checkWhole(program: Program): void {
    for (const name of this.disk.names()) {
      if (!name.endsWith(".snap") || this.#harmed.has(name)) continue;
      const isWhole = storedIn(this.disk, name) !== undefined;
      this.#judge.expect("backups: a file with its name is whole", isWhole, program, () => name);
    }
  }

  #checkRemoval(program: Program, name: string): void {
    const at = this.#own.findIndex((one) => one.name === name);
    const isOwn = at >= 0 || this.#unfinished.has(name);
    this.#judge.expect("backups: a member removes only its own", isOwn, program, () => name);
    if (at < 0) return;
    const durable = this.disk.copy().crash({ keep: "none" });
    const newer = this.#own.slice(at + 1).filter((one) => durable.has(one.name));
    const [removed, next] = [this.#own[at], newer.at(-1)];
    const isEqual = removed && next && this.haveSameData(removed, next);
    const isReplaced =
      (newer.length >= this.keep || isEqual === true) &&
      newer.every((one) => this.#harmed.has(one.name) || storedIn(durable, one.name));
    const detail = (): string => `removes ${name}, and has ${newer.length} newer ones on disk`;
    this.#judge.expect(
      "backups: an old one goes only after newer ones",
      isReplaced,
      program,
      detail,
    );
    const isGood = ({ name }: Stored): boolean =>
      !this.#harmed.has(name) || this.#justHarmed.has(name);
    this.#judge.expect("backups: the newest good one stays", newer.some(isGood), program, detail);
  }
}

/** Undefined if the file is damaged. */
export function storedIn(disk: SimDisk, name: string): Stored | undefined {
  const bytes = disk.bytesOf(name);
  try {
    const { meta, clusterId } = readImage(name, bytes, undefined);
    return { name, meta, clusterId, bytes: bytes.length };
  } catch {
    return undefined;
  }
}

/** The application's state in a backup; undefined if it has none yet. */
export async function stateIn(bytes: Uint8Array): Promise<State | undefined> {
  async function* payload(): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(readImage("backup", bytes, undefined).end);
  }
  for await (const { name, version, chunks } of statesIn((await readPart(payload())).rest)) {
    if (name === "app" && version > 0) return (await decodeChunks(chunks)) as State;
  }
  return undefined;
}
