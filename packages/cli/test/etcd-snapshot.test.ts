/** Backups that clients of etcd save. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { serve } from "@holdfast/server";
import { open } from "holdfast";
import { runHere } from "./in-process.ts";
import { tmpDir } from "./tmp-dir.ts";

test("a snapshot from etcd's API has the checksum that etcdctl wants, and is restored", async (t) => {
  const dir = tmpDir(t);
  const [file, to] = [join(dir, "saved.db"), join(dir, "new")];
  await using old = await open({ dir: join(dir, "old") });
  const { address } = await serve(old, { listen: "127.0.0.1:0" });
  await old.kv.put("color", "red");

  const response = await fetch(`http://${address}/v3/maintenance/snapshot`, { method: "POST" });
  const lines = (await response.text()).trim().split("\n");
  const results = lines.map((line) => JSON.parse(line).result as Record<string, string>);
  const blobs = results.map(({ blob = "" }) => Buffer.from(blob, "base64"));
  const saved = Buffer.concat(blobs);
  assert.equal(saved.length % 512, 32);
  assert.deepEqual(createHash("sha256").update(saved.subarray(0, -32)).digest(), blobs.at(-1));
  const remaining = Number(results[0]?.["remaining_bytes"] ?? 0);
  assert.equal((blobs[0]?.length ?? 0) + remaining + 32, saved.length);

  writeFileSync(file, saved.subarray(0, -1));
  assert.match((await runHere(["snapshot", "verify", file])).stderr, /length does not match/);
  writeFileSync(file, saved);
  const { code, stderr } = await runHere(["snapshot", "restore", file, to]);
  assert.equal(code, 0, stderr);
  await using restored = await open({ dir: to });
  assert.equal((await restored.kv.get("color"))?.value, "red");
});

test("a snapshot of etcd itself is refused with the way to its data", async (t) => {
  const file = join(tmpDir(t), "etcd.db");
  const page = Buffer.alloc(4096);
  page.writeUInt32LE(0xed0cdaed, 16);
  writeFileSync(file, page);

  const { code, stderr } = await runHere(["snapshot", "restore", file, join(tmpDir(t), "new")]);

  assert.equal(code, 1);
  assert.match(stderr, /^.*: etcd.db is a snapshot of etcd.*holdfast import --from URL\n$/);
});
