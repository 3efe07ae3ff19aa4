/** The program of the soak: the guide's production example, with routes for the other features. */

import assert from "node:assert/strict";
import { stepsOf } from "@holdfast/testkit";

/** The answer of `/usage`. Sizes are in bytes, after a full garbage collection. */
export interface Usage {
  /** The heap without compiled code, which grows for as long as V8 finds more to optimize. */
  readonly heap: number;
  readonly code: number;
  readonly buffers: number;
  /** Those of files and sockets. */
  readonly descriptors: number;
  /** The other descriptors: pipes, and those without a file type, which event loops have. */
  readonly pipes: number;
}

/** The answer of `/seen`: what the watches of a member have reported last. */
export interface Seen {
  readonly total: number;
  readonly round: number;
  readonly sweptAt: number;
}

/**
 * Each round uses new names for its lock and its key, so that whatever is kept for a name shows as
 * growth.
 */
const ADDITIONS = `
import { readdirSync, statSync } from "node:fs";
import { getHeapCodeStatistics } from "node:v8";

const seen = { total: 0, round: 0 };
// A map waits only 5 s for a leader, and on a busy machine the other members can start later.
await cluster.kv.get("carts/", { timeoutMs: 60_000 });
const jobs = await cluster.map("jobs");
cluster.schedule("sweep", { everyMs: Number(process.env.SWEEP_EVERY_MS) }, () => jobs.set("sweptAt", Date.now()));

async function follow(watch, note) {
  try {
    for await (const value of watch) note(value);
  } catch (error) {
    if (app.server.listening) throw error;
  }
}
follow(cluster.watch.total(), (total) => (seen.total = total));
follow(cluster.kv.watch({ prefix: "carts/" }), ({ item }) => (seen.round = Number(item?.value ?? seen.round)));

app.post("/carts", async ({ body: { round, bytes } }) => {
  const cart = String(round).padEnd(bytes);
  await cluster.lock("cart " + round, () => cluster.kv.put("carts/" + round, cart, { ttlMs: 5000 }));
  for await (const total of cluster.watch.total()) return { total };
});
app.get("/seen", () => ({ ...seen, sweptAt: jobs.get("sweptAt") }));
app.get("/usage", () => {
  gc();
  const compiled = getHeapCodeStatistics();
  const { heapUsed, arrayBuffers: buffers } = process.memoryUsage();
  const code = compiled.code_and_metadata_size + compiled.bytecode_and_metadata_size;
  const all = readdirSync("/dev/fd").flatMap((fd) => statSync("/dev/fd/" + fd, { throwIfNoEntry: false }) ?? []);
  const pipes = all.filter((one) => one.isFIFO() || (one.mode & 0o170000) === 0).length;
  return { heap: heapUsed - code, code, buffers, descriptors: all.length - pipes, pipes };
});
`;

/** The files that a reader of the guide has saved, by their names. The program is `server.mjs`. */
export function applicationFiles(): ReadonlyMap<string, string> {
  const steps = [...stepsOf("start.md"), ...stepsOf("one-host.md", "The program")];
  const files = new Map(
    steps.flatMap((one) => (one.kind === "file" ? [[one.name, one.code]] : [])),
  );
  const server = files.get("server.mjs") ?? "";
  const listen = /^await app\.listen\(/m;
  assert.match(server, listen);
  const extended = server.replace(listen, `${ADDITIONS}\n$&`);
  return files.set("server.mjs", extended.replace('"0.0.0.0"', '"127.0.0.1"'));
}
