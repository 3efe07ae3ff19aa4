/**
 * A thread for many small reads at once, such as those of a range whose values are scattered over
 * the packs. In libuv's pool each read costs two thread switches, which take many times as long as
 * a read from the page cache. On the main thread, a read that hangs would block the process.
 *
 * The thread costs memory and start time, so it exists only while there are many such reads.
 */

import { clearTimeout, setTimeout } from "../system/timers.ts";
import { type SpareThread, startSpareThread } from "./spare-thread.ts";

/** The thread starts after this many reads. A long range usually has more in a single batch. */
const READS_MIN = 256;
/** After this time without a request, the thread ends and the count begins again. */
const IDLE_MS = 60_000;

let thread: Promise<SpareThread | undefined> | undefined;
let reads = 0;
let pending = 0;
let idle: NodeJS.Timeout | undefined;

/** See `FileSystem.readMany`. */
export async function readMany(places: readonly number[]): Promise<Uint8Array | undefined> {
  // A worker of Deno can't use the file descriptors of the main thread.
  if ("deno" in process.versions) return undefined;
  reads += places.length / 3;
  if (reads > READS_MIN) thread ??= start();
  clearTimeout(idle);
  pending++;
  const bytes = await (await thread)?.readMany(places).catch(() => undefined);
  if (--pending === 0) idle = setTimeout(end, IDLE_MS).unref();
  return bytes;
}

function start(): Promise<SpareThread | undefined> {
  const started: Promise<SpareThread | undefined> = startSpareThread(() => {
    if (thread === started) end();
  }).catch(() => undefined);
  return started;
}

function end(): void {
  void thread?.then((running) => running?.end());
  [thread, reads] = [undefined, 0];
}
