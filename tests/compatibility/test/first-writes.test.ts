/**
 * The first writes on stored data wait neither for an absent member nor for a worker that may come.
 * The file of each release, such as `release-0.8.test.ts`, has the first writes of whole clusters.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { FIXTURES, outputOf, RELEASES } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { writeInSet } from "./first-writes.ts";
import { stagedReaders } from "./staged.ts";

/** It ends as soon as its calls are done, as a script under cron does. */
const SCRIPT = `
  import { share } from "holdfast";
  import { fees } from "./fees.js";
  const cluster = await share({ dir: "data", machine: fees() });
  const [hasRun, hasMigrated] = await Promise.all([
    cluster.once("cleanup", () => cluster.kv.delete({ prefix: "clean" })),
    cluster.once("migration", () => {}),
    cluster.kv.put("count", "reset"),
    cluster.kv.delete({ prefix: "of " }),
  ]);
  console.log(hasRun, hasMigrated, (await cluster.kv.get("count")).value);
  await cluster.close();`;

const commitOf = (version: string): string => RELEASES.get(version) ?? assert.fail(version);

for (const version of ["0.2", "0.10", "0.11"]) {
  test(`two of three members of ${version} write at once while the third is absent`, async (t) => {
    const [readers, folder] = [stagedReaders(t, commitOf(version)), tmpDir(t)];
    expandFolder(join(FIXTURES, commitOf(version), "stored/application.zip"), folder);

    await writeInSet(t, { set: "application", folder, readers }, 3);
  });
}

test("a short script with share succeeds in its first run on a directory of 0.10", async (t) => {
  const dir = stagedReaders(t, commitOf("0.10"));
  expandFolder(join(FIXTURES, commitOf("0.10"), "stored/shared.zip"), join(dir, "data"));
  writeFileSync(join(dir, "script.js"), SCRIPT);

  assert.equal(await outputOf(dir, "script.js"), "true false reset\n");
  assert.equal(await outputOf(dir, "script.js"), "false false reset\n");
});
