/** Background jobs run hundreds of times on real files, and memory and descriptors stay level. */

import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type TestContext, test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { IDENTITY_NAME } from "@holdfast/replica";
import { eventually, freeMembers, tmpDir } from "@holdfast/testkit";
import { ThreadDisk } from "../src/backups/thread-disk.ts";
import { POOL_CALLS } from "../src/disk/background-calls.ts";
import { machine } from "../src/index.ts";
import { openMember } from "../src/member/open-member.ts";

const WARM_UP = 60;
const ROUNDS = 140;
/** A job may have a few files open when they are counted, and each store may have a spare slab. */
const GROWTH_MAX = { heapBytes: 8e5, bufferBytes: 3.5e6, descriptors: 8 };
const KEYS = 16;
const COMPILERS = ["opt", "sparkplug"];

const skip = process.platform !== "linux";
const log = { debug() {}, info() {}, warn() {}, error() {} };
const counter = machine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

test("backups, comparisons of states and the cleaning of packs leave nothing behind", {
  skip,
}, async (t) => {
  const peers = await freeMembers(2);
  const backup = { dir: tmpDir(t), everyMs: 1, keep: 2 };
  const dir = tmpDir(t);
  const [one, two] = await Promise.all([
    openMember({ ...optionsOf(dir, 1, peers), backup }),
    openMember(optionsOf(tmpDir(t), 2, peers)),
  ]);
  await using _one = one;
  await using _two = two;
  const packs = new Set<string>();

  await assertLevel(t, async (round) => {
    // Some rows outlive the rest of their pack, so they have to be copied.
    const keys = [0, 1, 2, round % KEYS];
    const puts = keys.map((key) => one.kv.put(`${key}`, `${round}`.padEnd(4000)));
    await Promise.all([...puts, one.do.add()]);
    await one.kv.compact();
    // Each backup waits for a comparison of both states, and takes a checkpoint.
    const before = one.status().backup?.file;
    await eventually("it has backed up", () => one.status().backup?.file !== before, 10);
    for (const name of packsIn(dir)) packs.add(name);
  });

  assert.ok(packs.size > ROUNDS / 2 && packsIn(dir).length < KEYS, `${packs.size} packs`);
  assert.ok(readdirSync(backup.dir).length <= backup.keep + 1);
});

test("the scrubber and the reading of an unchanged backup leave nothing behind", {
  skip,
}, async (t) => {
  const dir = tmpDir(t);
  const backup = { dir: tmpDir(t), everyMs: 1 };
  const [peers, timing] = [await freeMembers(1), { scrubEveryMs: 1 }];
  await using one = await openMember({ ...optionsOf(dir, 1, peers), backup, timing });
  await one.kv.put("key", "x".repeat(20_000));
  await eventually("it has a pack", () => packsIn(dir).length > 0);
  // A pass ends with the identity. A mock would keep each call in memory.
  let passes = 0;
  const { open } = POOL_CALLS;
  POOL_CALLS.open = (path, flags) => {
    if (basename(path) === IDENTITY_NAME) passes++;
    return open(path, flags);
  };
  t.after(() => Object.assign(POOL_CALLS, { open }));

  await assertLevel(t, async (round) => {
    const began = performance.now();
    const isRead = () => (one.status().backup?.ageMs ?? 0) <= performance.now() - began;
    await eventually("both have run", () => passes > round && isRead(), 10);
  });
});

// With so few calls, the thread has no reason to collect its garbage.
test("the thread for backups keeps none of the large chunks that it has read", {
  skip,
}, async (t) => {
  const dir = tmpDir(t);
  writeFileSync(join(dir, "backup"), new Uint8Array(1 << 20));
  const disk = new ThreadDisk(dir, tmpDir(t));
  t.after(() => disk.close());
  const file = await disk.open("backup");
  const before = usage().bufferBytes;

  for (let nth = 0; nth < 20; nth++) await file.read(0, file.size);

  const grownBytes = usage().bufferBytes - before;
  assert.ok(grownBytes <= GROWTH_MAX.bufferBytes, `${grownBytes} bytes`);
});

function optionsOf(dir: string, id: number, peers: Record<number, string>) {
  const packSizes = { thresholdBytes: 8000, packBytes: 32_000 };
  // The log in memory would otherwise grow for longer than the test runs.
  const snapshot = { everyBytes: 200_000, trailingBytes: 50_000 };
  return { dir, id, peers, listen: peers[id] ?? "", log, machine: counter, packSizes, snapshot };
}

function packsIn(dir: string): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith("pack-"));
}

async function assertLevel(t: TestContext, run: (round: number) => Promise<void>): Promise<void> {
  let round = 0;
  // Compiled code would add to the heap for as long as the test runs. Without any, it is too slow.
  for (const compiler of COMPILERS) setFlagsFromString(`--${compiler}`);
  while (round < WARM_UP / 2) await run(round++);
  for (const compiler of [...COMPILERS, "maglev"]) setFlagsFromString(`--no-${compiler}`);
  while (round < WARM_UP) await run(round++);
  const before = usage();
  while (round < WARM_UP + ROUNDS) await run(round++);
  const after = usage();
  for (const kind of ["heapBytes", "bufferBytes", "descriptors"] as const) {
    const text = `${kind}: from ${before[kind]} to ${after[kind]}`;
    t.diagnostic(text);
    assert.ok(after[kind] - before[kind] <= GROWTH_MAX[kind], text);
  }
}

function usage(): typeof GROWTH_MAX {
  // Buffers are freed in the background, at the latest when the next collection begins.
  collect();
  collect();
  const { heapUsed: heapBytes, arrayBuffers: bufferBytes } = process.memoryUsage();
  return { heapBytes, bufferBytes, descriptors: readdirSync("/proc/self/fd").length };
}
