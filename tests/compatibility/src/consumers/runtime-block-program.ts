/** A client that blocks in a lock until the file `go` exists. Its arguments: directory, name. */

import { existsSync, writeSync } from "node:fs";
import process from "node:process";
import { connect, type Lease } from "holdfast";

const [dir, name = ""] = process.argv.slice(2);
const cluster = await connect({ dir });

function block({ signal }: Lease): void {
  writeSync(1, "blocks\n");
  while (!existsSync("go")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  writeSync(1, signal.aborted ? "lost\n" : "kept\n");
}

await cluster.lock(name, block, { ttlMs: 5000 });
await cluster.close();
