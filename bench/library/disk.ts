/**
 * The most disk that the members of a cluster take with the defaults. Keys are overwritten in
 * random order all the time, while a follower leaves, and comes back to need the leader's snapshot.
 *
 * `PARTS=20mb,100mb npm run bench -- disk` runs some of the parts.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeMembers } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { open } from "holdfast";
import { directoryBytes } from "../harness/directory-size.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";

type Member = Awaited<ReturnType<typeof open>>;

const VALUE = new Uint8Array(16_000).fill(7);
const KEYS: Readonly<Record<string, number>> = { "20mb": 1250, "100mb": 6250, "1gb": 62_500 };
const WRITERS = 50;
/** In one event loop, more writers would outrun the transfer, and it would never end. */
const WRITERS_BESIDE_TRANSFER = 8;
const SAMPLE_MS = 50;
const PATIENT = { timeoutMs: 120_000 };
/** The members share one event loop, so they need more patience than the default. */
const TIMING = { electionTimeoutMs: 5000, electionTimeoutMaxMs: 10_000 };

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await sleep(SAMPLE_MS);
}

/** Resolves when the member has saved or received this many further snapshots. */
async function snapshots(member: Member, count: number): Promise<void> {
  for (let seen = 0; seen < count; seen++) {
    const { snapshotIndex } = member.status();
    await until(() => member.status().snapshotIndex > snapshotIndex);
  }
}

async function measure(keys: number, dir: string): Promise<Record<string, number>> {
  const members = await freeMembers(3);
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const start = (id: number): Promise<Member> =>
    open({ id, members, dir: join(dir, `${id}`), priority: id === 1 ? 1 : 0, timing: TIMING, log });
  const [leader, second, first] = await Promise.all([start(1), start(2), start(3)]);
  const peaks = { leaderBytes: 0, followerBytes: 0 };
  const sampling = setInterval(() => {
    peaks.leaderBytes = Math.max(peaks.leaderBytes, directoryBytes(join(dir, "1")));
    peaks.followerBytes = Math.max(peaks.followerBytes, directoryBytes(join(dir, "3")));
  }, SAMPLE_MS);

  const random = new Random(1);
  let written = 0;
  let writers = WRITERS;
  const writer = async (nth: number): Promise<void> => {
    while (nth < writers) {
      const key = written < keys ? written : random.below(keys);
      written++;
      await leader.kv.put(`key/${key}`, VALUE, PATIENT);
    }
  };
  const load = Promise.all(Array.from({ length: WRITERS }, (_, nth) => writer(nth)));
  // By then the packs have as much garbage as they ever get.
  await until(() => written > 2 * keys);
  await snapshots(first, 2);
  await first.close();
  await snapshots(leader, 3);
  writers = WRITERS_BESIDE_TRANSFER;
  const returned = await start(3);
  await snapshots(returned, 3);
  writers = 0;
  await load;

  clearInterval(sampling);
  const dataBytes = Number(/^holdfast_store_bytes (.*)$/m.exec(leader.metrics())?.[1]);
  const { snapshotBytes } = leader.status();
  await Promise.all([returned, second, leader].map((member) => member.close()));
  return { dataBytes, snapshotBytes, ...peaks };
}

const rows: Row[] = [];
const lines: string[][] = [];
for (const part of process.env["PARTS"]?.split(",") ?? Object.keys(KEYS)) {
  const keys = KEYS[part];
  if (keys === undefined) throw new Error(`PARTS has ${part}: choose from ${Object.keys(KEYS)}`);
  const sizes = await inScratchDirectory((dir) => measure(keys, dir));
  rows.push({ part, ...sizes });
  lines.push([part, ...Object.values(sizes).map((bytes) => grouped(bytes / 1e6))]);
}
printTable(["part", "of quota, MB", "snapshot, MB", "leader, MB", "follower, MB"], lines);
handOver(rows);
