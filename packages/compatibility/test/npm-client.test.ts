/** A client of etcd that we didn't write, on real processes. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { runNpmClient } from "../src/consumers/npm-client.ts";
import { Scene } from "../src/consumers/scene.ts";

test("the npm client etcd3 works, and misses nothing when the leader is killed", async (t) => {
  const scene = new Scene(mkdtempSync(join(tmpdir(), "holdfast-npm-client-")), () => {});
  t.after(async () => {
    await scene.close();
    rmSync(scene.dir, { recursive: true });
  });
  await runNpmClient(scene);
  assert.equal(scene.passed, 2);
});
