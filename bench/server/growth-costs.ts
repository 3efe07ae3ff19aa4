/** One run of the benchmark `growth`: writes to a lone server, restarts it, and adds a second. */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { GrpcClient, RANGE } from "@holdfast/server";
import { freeAddresses, LoadClient, ProgramGroup } from "@holdfast/testkit";
import { flagsOf, type Place } from "../harness/etcd-servers.ts";
import { anonymousBytes, residentBytes, usedUs } from "../harness/process-usage.ts";
import { scaled } from "../harness/scale.ts";
import { GrowthWrites, keyAfter, keyOf, type Size } from "./growth-writes.ts";

export interface Costs {
  readonly writtenPerByte: number;
  /** Peaks during all writes. */
  readonly diskMb: number;
  readonly memoryMb: number;
  /** After the last write, with the files that the server has mapped. */
  readonly residentMb: number;
  /** CPU time. */
  readonly restartS: number;
  readonly newMemberS: number;
  readonly rangeS: number;
}

/** With the largest store, the file of etcd grows beyond 8 GiB. */
export const QUOTA: string = `--quota-backend-bytes=${16 * 2 ** 30}`;
export const RANGE_KEYS = 60_000;
const SAMPLE_MS = 100;
const IDLE_US_PER_S = 20_000;
const IDLE_WAIT_S_MAX = 60;

/** `command` is a program that takes the flags of etcd, with its first arguments. */
export async function measureCosts(
  command: readonly string[],
  size: Size,
  dir: string,
): Promise<Costs> {
  const [first, second] = [await placeOf("first", dir), await placeOf("second", dir)];
  const group = new ProgramGroup();
  const start = (places: readonly Place[], place: Place, state: string): void => {
    const peers = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    const flags = [...flagsOf(place, peers), `--initial-cluster-state=${state}`, QUOTA];
    group.start(place.name, [...command, ...flags]);
  };
  const usedS = (): number =>
    group.names.reduce((sum, name) => sum + usedUs(group.get(name).pid), 0) / 1e6;
  try {
    start([first], first, "new");
    await untilRead(group, first, 0);
    const { revision, ...written } = await write(first, group.get(first.name).pid, size);

    // Only the first restart counts, because a server may leave less work for the next one.
    await group.stop(first.name, "SIGKILL");
    group.restart(first.name);
    await untilRead(group, first, revision);
    const restartS = usedS();

    await addLearner(first, second);
    const beforeS = usedS();
    start([first, second], second, "existing");
    await untilRead(group, second, revision, { serializable: true });
    const newMemberS = usedS() - beforeS;

    await group.stop(second.name, "SIGKILL");
    const rangeS = await measureRange(first, group.get(first.name).pid, size);
    return { ...written, restartS, newMemberS, rangeS };
  } finally {
    await group.killAll();
  }
}

export async function placeOf(name: string, dir: string): Promise<Place> {
  const [peer, client] = await freeAddresses(2);
  return { name, dir: join(dir, name), peerUrl: `http://${peer}`, clientUrl: `http://${client}` };
}

async function write({ dir, clientUrl }: Place, pid: number, size: Size) {
  const peaks = { diskMb: 0, memoryMb: 0 };
  const sampling = setInterval(() => {
    peaks.diskMb = Math.max(peaks.diskMb, diskBytes(dir) / 1e6);
    peaks.memoryMb = Math.max(peaks.memoryMb, anonymousBytes(pid) / 1e6);
  }, SAMPLE_MS);
  const client = new LoadClient(new URL(clientUrl).host);
  const filler = new GrpcClient(clientUrl);
  try {
    const writes = new GrowthWrites(client, size);
    await writes.fill(filler);
    // Not counted: a store that has no garbage yet writes less than it will later.
    await writes.overwrite();
    const before = deviceWrittenBytes(dir);
    const putBytes = await writes.overwrite();
    const writtenPerByte = (deviceWrittenBytes(dir) - before) / putBytes;
    return {
      revision: writes.revision,
      writtenPerByte,
      residentMb: residentBytes(pid) / 1e6,
      ...peaks,
    };
  } finally {
    clearInterval(sampling);
    client.close();
    filler.close();
  }
}

/** The CPU time of the server for one range of the first keys, in seconds. */
async function measureRange({ clientUrl }: Place, pid: number, size: Size): Promise<number> {
  await untilIdle(pid);
  const client = new GrpcClient(clientUrl);
  try {
    const count = scaled(Math.min(RANGE_KEYS, size.keys));
    const range = { kind: "range", key: keyOf(0), rangeEnd: keyAfter(count, size) } as const;
    const beforeUs = usedUs(pid);
    const { kvs } = await client.call(RANGE, range);
    if (kvs.length < 0.9 * count) throw new Error(`A range has ${kvs.length} of ${count} keys`);
    return (usedUs(pid) - beforeUs) / 1e6;
  } finally {
    client.close();
  }
}

/** After a start a server has work in the background, such as comparing its state with others. */
async function untilIdle(pid: number): Promise<void> {
  for (let seconds = 0; seconds < IDLE_WAIT_S_MAX; seconds++) {
    const beforeUs = usedUs(pid);
    await sleep(1000);
    if (usedUs(pid) - beforeUs <= IDLE_US_PER_S) return;
  }
}

/**
 * What all processes have written to the device of `dir`. The `write_bytes` of a process counts the
 * page cache that it dirties, which for small appends is many times what reaches the disk.
 */
function deviceWrittenBytes(dir: string): number {
  const { dev } = statSync(dir);
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)];
  const path = `/sys/dev/block/${major}:${minor}/stat`;
  if (!existsSync(path)) throw new Error(`${dir} has no block device: clone onto ext4 or XFS`);
  const [, , , , , , sectors] = readFileSync(path, "utf8").trim().split(/\s+/);
  return 512 * Number(sectors);
}

/** Allocated blocks, since a file may be sparse. */
function diskBytes(dir: string): number {
  return readdirSync(dir, { recursive: true, encoding: "utf8" })
    .map((file) => statSync(join(dir, file), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + 512 * blocks, 0);
}

/** Waits until the server answers a read at `revision` or later. A large store may take minutes. */
export async function untilRead(
  group: ProgramGroup,
  { clientUrl }: Place,
  revision: number,
  { serializable = false }: { readonly serializable?: boolean } = {},
): Promise<void> {
  for (;;) {
    group.checkAlive();
    const client = new LoadClient(new URL(clientUrl).host);
    const read = client.call(RANGE, { kind: "range", key: keyOf(0), serializable });
    const header = (await read.catch(() => undefined))?.header;
    client.close();
    if (header !== undefined && header.revision >= revision) return;
    await sleep(SAMPLE_MS);
  }
}

/** A new voter would stop the cluster of etcd until it runs. A learner serves only local reads. */
export async function addLearner({ clientUrl }: Place, { peerUrl }: Place): Promise<void> {
  const body = JSON.stringify({ peerURLs: [peerUrl], isLearner: true });
  const response = await fetch(`${clientUrl}/v3/cluster/member/add`, { method: "POST", body });
  if (!response.ok) throw new Error(`Can't add a member: ${await response.text()}`);
}
