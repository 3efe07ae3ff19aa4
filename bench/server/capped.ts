/**
 * Runs a store of 4 GB in servers whose memory is limited to 1 GB by `ulimit -d`: the fill, a
 * restart, a backup, a new member, and the repair of a damaged pack. Linux only.
 */

import { execFile } from "node:child_process";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { RANGE } from "@holdfast/server";
import { LoadClient, ProgramGroup } from "@holdfast/testkit";
import { flagsOf, type Place } from "../harness/etcd-servers.ts";
import { installPacked } from "../harness/packed.ts";
import { anonymousBytes } from "../harness/process-usage.ts";
import { handOver, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { addLearner, placeOf, QUOTA, untilRead } from "./growth-costs.ts";
import { keyOf } from "./growth-writes.ts";
import { requireMetric, WrittenKeys } from "./written-keys.ts";

const KEYS = scaled(1_000_000);
const VALUE_BYTES = 4000;
const CAP = ["sh", "-c", `ulimit -d ${Math.floor(1e9 / 1024)} && exec "$@"`, "sh"];
/** The default for this cap, which a smaller run must scale too. */
const CACHE = `--cache-mb=${scaled(93)}`;
const SAMPLE_MS = 100;

const group = new ProgramGroup();
const keys = new WrittenKeys(KEYS, VALUE_BYTES);
const rows: Row[] = [];

async function step(name: string, work: () => Promise<unknown>): Promise<void> {
  let peakMb = 0;
  const sample = (): void => {
    for (const program of group.names.map((one) => group.get(one))) {
      if (!program.hasExited) peakMb = Math.max(peakMb, anonymousBytes(program.pid) / 1e6 || 0);
    }
  };
  const sampling = setInterval(sample, SAMPLE_MS);
  const began = performance.now();
  await work().finally(() => clearInterval(sampling));
  const seconds = (performance.now() - began) / 1000;
  console.log(`${name}: ${seconds.toFixed(0)} s, at most ${peakMb.toFixed(0)} MB in a server`);
  rows.push({ step: name, seconds, peakMb });
}

async function fill(place: Place): Promise<void> {
  await untilRead(group, place, 0);
  const client = new LoadClient(new URL(place.clientUrl).host);
  let next = 0;
  await Promise.all(keys.write(client, KEYS, () => next++ % KEYS)).finally(() => client.close());
}

/** Changes a byte in the middle of the largest pack. A rewrite in place keeps the file open. */
function damage({ dir }: Place): { readonly path: string; readonly key: Uint8Array } {
  const packs = readdirSync(dir).flatMap((name) => (name.endsWith(".pack") ? join(dir, name) : []));
  const [path = ""] = packs.sort((a, b) => statSync(b).size - statSync(a).size);
  const bytes = readFileSync(path);
  // Only values have this text, and the number of their key follows it.
  const at = bytes.indexOf(" of ", bytes.length >> 1);
  const key = keyOf(Number.parseInt(bytes.toString("latin1", at + 4, at + 20), 10));
  bytes.write("#", at);
  writeFileSync(path, bytes, { flag: "r+" });
  return { path, key };
}

async function repair(place: Place): Promise<void> {
  const { path, key } = damage(place);
  const client = new LoadClient(new URL(place.clientUrl).host);
  const { kvs } = await client.call(RANGE, { kind: "range", key }).finally(() => client.close());
  if (kvs[0]?.value.includes("#".charCodeAt(0)) !== false) throw new Error("A value is damaged");
  const isSetAside = (): boolean => !!statSync(`${path}.damaged`, { throwIfNoEntry: false });
  await group.until("the damaged pack is replaced", isSetAside);
}

await inScratchDirectory(async (dir) => {
  const holdfast = installPacked(join(dir, "installed"));
  const [first, second] = [await placeOf("first", dir), await placeOf("second", dir)];
  const start = (places: readonly Place[], place: Place, state: string): void => {
    const peers = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    const flags = [...flagsOf(place, peers), `--initial-cluster-state=${state}`, QUOTA, CACHE];
    group.start(place.name, [...CAP, ...holdfast, "serve", ...flags]);
  };
  const save = ["snapshot", "save", join(dir, "backup.snap"), "--members"];
  const [file = "", ...args] = [...CAP, ...holdfast, ...save, new URL(first.peerUrl).host];
  try {
    start([first], first, "new");
    await step("fill", () => fill(first));
    await group.stop(first.name, "SIGKILL");
    group.restart(first.name);
    await step("restart", () => untilRead(group, first, keys.revision));
    await step("backup", () => promisify(execFile)(file, args));
    await addLearner(first, second);
    start([first, second], second, "existing");
    await step("new member", () => untilRead(group, second, keys.revision, { serializable: true }));
    await step("read all from it", () => keys.check(second));
    await requireMetric(second, "holdfast_store_on_disk_bytes");
    await step("repair", () => repair(first));
  } finally {
    await group.killAll();
  }
});
handOver(rows);
