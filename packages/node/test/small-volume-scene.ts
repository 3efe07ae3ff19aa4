/** A program for `full-disk.test.ts`: members with default options on a volume of 32 MiB. */

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { availableBytesIn, freeBytesAt } from "../src/disk/volume.ts";
import { open } from "../src/index.ts";

const [, , dir = ""] = process.argv;
const filler = join(dir, "filler");
const value = "x".repeat(100_000);
const patiently = { timeoutMs: 60_000 };
const options = { dir: join(dir, "data"), log: { debug() {}, info() {}, warn() {}, error() {} } };

const put = (nth: number) => member.kv.put(`key/${nth}`, value, patiently);
const quotaBytes = () => Number(/^holdfast_store_quota_bytes (\d+)/m.exec(member.metrics())?.[1]);

// Other files have half of the volume.
writeFileSync(filler, new Uint8Array(16 << 20));
let member = await open(options);
assert.equal(quotaBytes(), 3.3e6);
for (let nth = 0; nth < 32; nth++) await put(nth);
await assert.rejects(put(32), { reason: "no-space", message: /larger disk/ });
for (let nth = 0; nth < 200; nth++) await put(nth % 32);
assert.ok(freeBytesAt(dir) > 0);

// Neither those files nor the member's own lower the quota of its next start.
await member.close();
member = await open(options);
assert.equal(quotaBytes(), 3.3e6);
rmSync(filler);
await member.close();

// Version 0.5 had a quota of at least 16 MB on any volume.
member = await open({ ...options, quotaBytes: 16e6 });
for (let nth = 0; nth < 60; nth++) await put(nth);
await member.close();
member = await open(options);
await assert.rejects(put(60), { reason: "no-space" });
assert.equal((await member.kv.get("key/59", patiently))?.value, value);
await member.kv.delete({ prefix: "key/" }, patiently);
await put(0);
await member.close();

// A snapshot that was removed while it was still open would be missing here.
assert.ok(availableBytesIn(options.dir) > 33e6);
