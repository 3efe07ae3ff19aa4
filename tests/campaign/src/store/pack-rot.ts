/**
 * Damages packs where that must cost nothing (packs-6): a flipped bit in a block's length, head or
 * rows, or any change to a value that the newest checkpoint doesn't need. So it may hit all nodes
 * at once, also the only one.
 *
 * The damage is in what the process reads, and not on the simulated device. So the checks of the
 * simulator still count each checkpoint as whole, and demand that a start finds it.
 */

import { decodeFrame, PACK_ROWS } from "@holdfast/kv";
import type { Disk, DiskFile } from "@holdfast/replica";
import { decodeTable, packName, readImage, snapshotIndexOf } from "@holdfast/replica";
import { CheckFailed, Dice, type Run } from "@holdfast/sim";
import { Random, readable, type SimDisk } from "@holdfast/virtual";
import type { RunUsage } from "../run-usage.ts";

export const ROT_MARKS = [
  "packs: a bit flips in the rows of one",
  "packs: a value that isn't needed is damaged",
  "packs: all nodes have a damaged one",
  "packs: a node starts with a damaged one",
  "packs: one is damaged while its node runs",
] as const;

/** The length of a block, the checksum of its rows, and their length. */
const ROWS_AT = 12;

/** These bytes of a pack are combined with `mask` by xor. */
interface Rot {
  readonly at: number;
  readonly mask: Uint8Array;
  readonly isInValue?: true;
}

export class PackRot {
  readonly #dice: Dice;
  readonly #mark: (name: (typeof ROT_MARKS)[number]) => void;
  /** Only this node gets damage; undefined for all. */
  readonly #only: number | undefined;
  readonly #percent: number;
  readonly #hasCache: boolean;
  readonly #usage: RunUsage;
  /** By node, and the name of the pack: a snapshot takes that name to other nodes. */
  readonly #rots = new Map<number, Map<string, Rot>>();
  readonly #nodes = new Set<number>();
  /** The disk of each node's last process. */
  readonly #disks = new Map<number, SimDisk>();

  /** With `hasCache`, a start may skip the values, and so need not find their damage (cache-6). */
  constructor(
    seed: string | number,
    mark: (name: (typeof ROT_MARKS)[number]) => void,
    hasCache: boolean,
    usage: RunUsage,
  ) {
    this.#usage = usage;
    this.#hasCache = hasCache;
    const dice = new Dice(new Random(seed).fork("pack rot"));
    this.#dice = dice;
    this.#mark = mark;
    this.#only = dice.chance(30) ? 1 : undefined;
    this.#percent = dice.pick([0, 30, 80]);
  }

  /** The disk as the process that starts now sees it. `applied` is the index of its store. */
  diskOf(node: number, run: Run, disk: SimDisk, applied: () => number): Disk {
    if (this.#percent === 0 || node !== (this.#only ?? node)) return disk;
    this.#disks.set(node, disk);
    this.#damage(node, run, disk, "rows");
    const rots = this.#rotsOf(node);
    const known = new Set(newestOn(disk).flatMap(({ name }) => (rots.has(name) ? name : [])));
    const mustGo = ({ name }: Listed): boolean =>
      known.has(name) &&
      !this.#usage.excuses("unread-value", this.#hasCache && rots.get(name)?.isInValue === true);
    // Damage to the leader's snapshot, before the store has read it, costs a restart.
    const isRestoring = (): boolean =>
      disk
        .names()
        .some((name) => name.includes("incoming") || (snapshotIndexOf(name) ?? 0) > applied());
    if (known.size > 0) this.#mark("packs: a node starts with a damaged one");
    run.scheduler.after(this.#dice.between(0, run.plan.safetyMs), () => {
      if (this.#disks.get(node) !== disk || !run.isUp(node) || isRestoring()) return;
      if (this.#damage(node, run, disk, "rows")) {
        this.#mark("packs: one is damaged while its node runs");
      }
    });
    let hasSaved = false;
    return {
      list: () => disk.list(),
      open: async (name) => rotten(await disk.open(name), rots),
      create: (name) => disk.create(name),
      remove: (name) => disk.remove(name),
      freeBytes: () => disk.freeBytes?.() ?? Number.POSITIVE_INFINITY,
      syncDirectory: async () => {
        await disk.syncDirectory();
        // Cleaning soon moves the other rows of such a pack, so there is no better moment.
        if (hasSaved && !isRestoring()) this.#damage(node, run, disk, "values");
        hasSaved = false;
      },
      async rename(from, to) {
        const isSaved = snapshotIndexOf(to) !== undefined && disk.has(from);
        const kept = isSaved && packsIn(disk.bytesOf(from)).find(mustGo);
        if (kept) run.fail(new CheckFailed("packs: a damaged one is listed again", kept.name));
        await disk.rename(from, to);
        hasSaved ||= isSaved;
        // A pack from the leader has replaced the damaged one.
        for (const names of [rots, known]) names.delete(to);
      },
    };
  }

  #damage(node: number, run: Run, disk: SimDisk, kind: "rows" | "values"): boolean {
    const dice = this.#dice;
    if (run.scheduler.now >= run.plan.safetyMs || !dice.chance(this.#percent)) return false;
    const rots = this.#rotsOf(node);
    const before = rots.size;
    for (const { name, needed } of newestOn(disk)) {
      if (!disk.has(name) || rots.has(name)) continue;
      const pack = Buffer.from(disk.bytesOf(name));
      const rot = kind === "rows" ? flipIn(pack, dice) : deadValueIn(pack, needed, dice);
      if (rot !== undefined) rots.set(name, rot);
    }
    if (rots.size === before) return false;
    if (kind === "rows") this.#mark("packs: a bit flips in the rows of one");
    else this.#mark("packs: a value that isn't needed is damaged");
    if (this.#nodes.add(node).size === run.plan.nodes) {
      this.#mark("packs: all nodes have a damaged one");
    }
    return true;
  }

  #rotsOf(node: number): Map<string, Rot> {
    const rots = this.#rots.get(node) ?? new Map<string, Rot>();
    this.#rots.set(node, rots);
    return rots;
  }
}

function rotten(file: DiskFile, rots: ReadonlyMap<string, Rot>): DiskFile {
  const read = file.read.bind(file);
  file.read = async (position, length, into) => {
    const bytes = await read(position, length, into);
    const rot = rots.get(file.name);
    return rot ? bytes.map((byte, at) => byte ^ (rot.mask[position + at - rot.at] ?? 0)) : bytes;
  };
  return file;
}

/** Where the rows of the first block end; 0 if another fault has damaged its head. */
function rowsEndIn(pack: Buffer): number {
  const end = pack.length < ROWS_AT ? 0 : ROWS_AT + pack.readUInt32LE(ROWS_AT - 4);
  return end > pack.length ? 0 : end;
}

function flipIn(pack: Buffer, dice: Dice): Rot | undefined {
  const end = rowsEndIn(pack);
  if (end === 0 || dice.chance(40)) return undefined;
  const at = dice.between(0, (dice.chance(30) ? ROWS_AT : end) - 1);
  return { at, mask: Uint8Array.of(1 << dice.between(0, 7)) };
}

function deadValueIn(pack: Buffer, needed: Uint8Array, dice: Dice): Rot | undefined {
  let end = rowsEndIn(pack);
  const rows = PACK_ROWS.decode(pack.subarray(ROWS_AT, end))?.rows ?? [];
  const dead = rows.flatMap(({ valueBytes }, nth) => {
    end += valueBytes;
    const isNeeded = ((needed[nth >>> 3] ?? 0) >>> (nth & 7)) % 2 === 1;
    return isNeeded || valueBytes <= 0 ? [] : { at: end - valueBytes, length: valueBytes };
  });
  if (dead.length === 0 || end > pack.length) return undefined;
  const { at, length } = dice.pick(dead);
  return {
    at,
    mask: new Uint8Array(dice.between(1, length)).fill(dice.between(1, 255)),
    isInValue: true,
  };
}

interface Listed {
  readonly name: string;
  readonly needed: Uint8Array;
}

/** The packs of the newest snapshot that no crash can take away. */
function newestOn({ state }: SimDisk): readonly Listed[] {
  const snapshots = [...state.durableNames()].filter(([name]) => snapshotIndexOf(name));
  const [, inode] = snapshots.sort(([a], [b]) => (a < b ? -1 : 1)).at(-1) ?? [];
  return inode === undefined ? [] : packsIn(inode.stored());
}

/** None unless these are the bytes of a sound checkpoint. */
function packsIn(bytes: Uint8Array): readonly Listed[] {
  const header = readable(() => readImage("", bytes, undefined));
  if (header?.hasPacks !== true) return [];
  const payload = Buffer.from(bytes.subarray(header.end));
  // The sessions have their length before them, like the frames.
  let [start, end] = [0, 0];
  return decodeTable("", bytes).packs.map(({ id, at }) => {
    while (end < at) [start, end] = [end + 4, end + 4 + payload.readUInt32LE(end)];
    const { needed = payload } = decodeFrame(payload.subarray(start, end)).pack ?? {};
    return { name: packName(id), needed };
  });
}
