/** A program for `full-disk.test.ts`: the host changes while the small file system is full. */

import assert from "node:assert/strict";
import { linkSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@holdfast/testkit";
import { share } from "holdfast";
import { NO_LOG, PATIENT } from "./share-scene.ts";

const [, , volume = ""] = process.argv;
const options = { dir: join(volume, "data"), log: NO_LOG };
const host = await share(options);
const worker = await share(options);
await worker.kv.put("before", "1", PATIENT);
const filler = join(volume, "filler");
assert.throws(() => writeFileSync(filler, Buffer.alloc(32 << 20)), { code: "ENOSPC" });
// The block of the host's mark would be enough for the next start.
const mark = readdirSync(options.dir).find((name) => name.includes(".mark.")) ?? assert.fail();
linkSync(join(options.dir, mark), join(volume, "mark"));
await host.close();
const { member } = worker.status();
await eventually("the worker reports the disk", () => {
  const status = worker.status();
  return (member === undefined || status.member !== member) && /space/.test(JSON.stringify(status));
});
rmSync(filler);
await eventually("it writes again", () =>
  worker.kv.put("after", "2").then(
    () => true,
    () => false,
  ),
);
assert.equal((await worker.kv.get("before", PATIENT))?.value, "1");
await worker.close();
