/** The member that `memory.ts` measures. It gets a directory and a load, and prints its peaks. */

import assert from "node:assert/strict";
import { NotDone, open } from "holdfast";
import { directoryBytes } from "../harness/directory-size.ts";

export interface Load {
  /** Default: as many as the quota allows. */
  readonly keys?: number;
  readonly valueBytes: number;
  readonly putsPerCall: number;
  readonly overwrites: number;
}

export interface Peaks {
  readonly keys: number;
  readonly dataBytes: number;
  /** The resident set of the whole process. */
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

const WRITERS = 50;
const SAMPLE_MS = 100;
const PATIENT = { timeoutMs: 120_000 };

const [dir = "", json = ""] = process.argv.slice(2);
const load = JSON.parse(json) as Load;
const value = new Uint8Array(load.valueBytes).fill(7);
const member = await open({ dir });
const keyOf = (nth: number): string => `key/${String(nth).padStart(12, "0")}`;

/** Puts the keys from 0 to `keys` in a circle, `count` in all. */
async function write(count: number, keys: number): Promise<void> {
  let next = 0;
  const put = () => ({ put: keyOf(next++ % keys), value });
  const writer = async (): Promise<void> => {
    while (next < count)
      await member.kv.txn({ do: Array.from({ length: load.putsPerCall }, put) }, PATIENT);
  };
  const ends = await Promise.allSettled(Array.from({ length: WRITERS }, writer));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

function dataBytes(): number {
  return Number(/^holdfast_store_bytes (.*)$/m.exec(member.metrics())?.[1]);
}

/** Writes until the member refuses, and returns the number of its keys. */
async function fill(): Promise<number> {
  await write(1, 1);
  const keyBytes = dataBytes();
  const isFull = (error: unknown) => error instanceof NotDone && error.reason === "no-space";
  await assert.rejects(write(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY), isFull);
  return dataBytes() / keyBytes;
}

async function checkAlive(): Promise<void> {
  assert.equal((await member.kv.get(keyOf(0)))?.bytes.length, value.length);
  await member.lock("lock", () => member.kv.delete({ prefix: keyOf(0).slice(0, -2) }));
  await member.kv.put("new", value);
}

let diskBytes = 0;
const sampling = setInterval(() => {
  diskBytes = Math.max(diskBytes, directoryBytes(dir));
}, SAMPLE_MS);
const keys = load.keys ?? (await fill());
if (load.keys !== undefined) await write(keys, keys);
// The last keys of a full store have gaps.
await write(load.overwrites, load.keys ?? keys - 2 * WRITERS);
const data = dataBytes();
await checkAlive();
clearInterval(sampling);
await member.close();
const memoryBytes = process.resourceUsage().maxRSS * 1024;
console.log(JSON.stringify({ keys, dataBytes: data, memoryBytes, diskBytes } satisfies Peaks));
