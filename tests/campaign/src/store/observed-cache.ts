/**
 * Lets the values of a simulated store leave memory. While faults happen, its reads are slow, fail
 * or return other bytes, and other nodes don't always help. It checks the lives of the packs
 * (cache-1, cache-2). The model checks all that is answered (cache-3 to cache-5).
 */

import type { CacheOptions, Store, ValueName } from "@holdfast/kv";
import type { Disk } from "@holdfast/replica";
import {
  type PackFiles,
  type PackSource,
  type PackUser,
  packIdOf,
  packName,
} from "@holdfast/replica";
import { CheckFailed, Dice, type Run } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import type { Replay } from "./replay.ts";

export const CACHE_MARKS = [
  "cache: a value is read from a pack",
  "cache: a read returns other bytes",
  "cache: a value comes from another node",
  "cache: a command waits for a value that no node gives",
  "cache: a start reads no values",
  "cache: a pack of another node is stored as it comes",
  "cache: a pack is taken out of an image",
] as const;

export interface CachePlan {
  readonly bytesMax: number;
  /** Of the reads while faults happen. */
  readonly slowPercent: number;
  readonly failingPercent: number;
}

interface Surroundings {
  readonly run: Run;
  readonly replay: Replay;
  /** The store of another node that is up, if there is one. */
  readonly otherStore: () => Store | undefined;
  readonly mark: (name: (typeof CACHE_MARKS)[number]) => void;
}

const READ_MS_MAX = 40;
const CALL_MS = 20;

/** Undefined for a run in which all values stay in memory. */
export function drawCache(seed: string | number): CachePlan | undefined {
  const dice = new Dice(new Random(seed).fork("cache"));
  if (!dice.chance(40)) return undefined;
  const bytesMax = dice.pick([0, 0, 0, 40, 400]);
  return { bytesMax, slowPercent: dice.pick([0, 20, 80]), failingPercent: dice.pick([0, 3, 20]) };
}

/** For one process. */
export class ObservedCache implements CacheOptions {
  readonly bytesMax: number;
  /** The model has every value, so none is ever lost. */
  readonly haveAllAnswered = false;
  readonly #plan: CachePlan;
  readonly #world: Surroundings;
  readonly #dice: Dice;
  /** All by the names of packs. How often the store keeps each. */
  readonly #kept = new Map<string, number>();
  /** Taken from the last snapshot of another node. */
  readonly #adopted = new Set<string>();
  /** Written for a checkpoint that isn't durable. */
  readonly #unsettled = new Set<string>();
  readonly #removed = new Set<string>();

  constructor(plan: CachePlan, world: Surroundings, dice: Dice) {
    this.bytesMax = plan.bytesMax;
    this.#plan = plan;
    this.#world = world;
    this.#dice = dice;
  }

  now(): number {
    return this.#world.run.scheduler.now;
  }

  /** Whether the pack may stay although no checkpoint lists it. */
  needs(name: string): boolean {
    return (this.#kept.get(name) ?? 0) > 0 || this.#adopted.has(name);
  }

  /** A snapshot is about to be restored. */
  restoring(): void {
    this.#adopted.clear();
  }

  async *askOthers(values: readonly ValueName[]): AsyncGenerator<readonly unknown[], void> {
    const { replay, otherStore, mark } = this.#world;
    if (this.#isFaulty && this.#dice.chance(40)) return;
    // That node may crash before it has read its disk.
    const given = otherStore()?.reads.valuesFor(values) ?? [];
    const answer = await Promise.race([given, this.#wait(CALL_MS).then(() => [])]);
    if (answer.some((value) => value !== null)) mark("cache: a value comes from another node");
    yield answer;
    // The model stands for a node that has all history, so that no node has to stop.
    yield values.map(({ key, revision }) => replay.model.read({ key, revision }).kvs[0]?.value);
  }

  async waitForRetry(): Promise<boolean> {
    this.#world.mark("cache: a command waits for a value that no node gives");
    await this.#wait(CALL_MS);
    return true;
  }

  mayLoseResponse(): boolean {
    return false;
  }

  /** What the replica gets in place of `user`. */
  userOf(user: PackUser): PackUser {
    return { ...user, attach: (source) => user.attach(this.#observed(source)) };
  }

  /** What the store gets in place of `files`. */
  filesOf(files: PackFiles): PackFiles {
    const written: string[] = [];
    return {
      has: (pack) => files.has(pack),
      keepDamaged: (pack) => files.keepDamaged(pack),
      write: async (chunks) => {
        const pack = await files.write(chunks);
        written.push(packName(pack.id));
        this.#unsettled.add(packName(pack.id));
        return pack;
      },
      atEnd: (work) =>
        files.atEnd((isDurable) => {
          for (const name of isDurable ? written : []) this.#unsettled.delete(name);
          return work(isDurable);
        }),
    };
  }

  /** What the replica gets in place of `disk`. */
  diskOf(disk: Disk): Disk {
    return {
      list: () => disk.list(),
      open: (name) => disk.open(name),
      create: (name) => disk.create(name),
      freeBytes: () => disk.freeBytes?.() ?? Number.POSITIVE_INFINITY,
      syncDirectory: () => disk.syncDirectory(),
      remove: (name) => {
        this.#removing(name);
        return disk.remove(name);
      },
      rename: (from, to) => {
        this.#removing(from);
        this.#removed.delete(to);
        if (from.includes("incoming") && packIdOf(to) !== undefined)
          this.#world.mark("cache: a pack of another node is stored as it comes");
        return disk.rename(from, to);
      },
    };
  }

  #removing(name: string): void {
    this.#removed.add(name);
    if ((this.#kept.get(name) ?? 0) > 0)
      this.#fail("cache: a pack is removed while it is read", name);
  }

  #observed(source: PackSource): PackSource {
    const { mark } = this.#world;
    const observed: PackSource = {
      get areSkipped() {
        if (source.areSkipped) mark("cache: a start reads no values");
        return source.areSkipped;
      },
      has: (pack) => source.has(pack),
      keep: (pack) => this.#keep(packName(pack.id), source.keep(pack)),
      reportDamage: (pack, why) => source.reportDamage(pack, why),
      verifyAtNextStart: () => source.verifyAtNextStart(),
      adopt: async (pack, chunks) => {
        const isNew = !source.has(pack);
        this.#adopted.add(packName(pack.id));
        await source.adopt(pack, chunks);
        if (isNew && source.has(pack)) mark("cache: a pack is taken out of an image");
      },
      read: async (pack, position, length) => {
        // The rows that a start reads get their faults from the disk.
        if (source.areSkipped) return await source.read(pack, position, length);
        if (this.#strikes(this.#plan.slowPercent))
          await this.#wait(this.#dice.between(1, READ_MS_MAX));
        const name = packName(pack.id);
        if (this.#removed.has(name)) this.#fail("cache: a pack is read after its removal", name);
        if (!this.#kept.get(name)) this.#fail("cache: nothing keeps a pack that is read", name);
        mark("cache: a value is read from a pack");
        return this.#spoiled(await source.read(pack, position, length));
      },
      // A real disk may decline a batch, or end it after any span.
      readMany: async (spans) => {
        const first = spans.slice(0, this.#dice.between(0, spans.length));
        const reads = first.map(({ file, at, end }) => observed.read(file, at, end - at));
        await Promise.allSettled(reads);
        const parts = await Promise.all(reads).catch(() => undefined);
        const isWhole = first.every(({ at, end }, nth) => parts?.[nth]?.length === end - at);
        return isWhole && parts ? new Uint8Array(Buffer.concat(parts)) : undefined;
      },
    };
    return observed;
  }

  #keep(name: string, release: () => void): () => void {
    if (this.#unsettled.has(name))
      this.#fail("cache: a value leaves before its checkpoint is durable", name);
    let isKept = true;
    this.#kept.set(name, (this.#kept.get(name) ?? 0) + 1);
    return () => {
      this.#kept.set(name, (this.#kept.get(name) ?? 0) - Number(isKept));
      isKept = false;
      release();
    };
  }

  #spoiled(bytes: Uint8Array): Uint8Array {
    if (!this.#strikes(this.#plan.failingPercent)) return bytes;
    if (this.#dice.chance(50)) throw new Error("The read has failed");
    this.#world.mark("cache: a read returns other bytes");
    const flipped = this.#dice.between(0, Math.max(0, bytes.length - 1));
    return bytes.map((byte, at) => (at === flipped ? byte ^ 1 : byte));
  }

  #strikes(percent: number): boolean {
    return this.#isFaulty && this.#dice.chance(percent);
  }

  get #isFaulty(): boolean {
    const { run } = this.#world;
    return run.scheduler.now < run.plan.safetyMs;
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#world.run.scheduler.after(ms, resolve));
  }

  #fail(check: string, name: string): void {
    this.#world.run.fail(new CheckFailed(check, name));
  }
}
