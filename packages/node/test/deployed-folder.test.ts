/** Which data directories the next deployment leaves behind. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { missingOnWindows, tmpDir } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { checkFirstStart } from "../src/settings/deployed-folder.ts";
import { NO_LOG } from "./share-scene.ts";

const skip = missingOnWindows("symbolic links");

test("a release folder is recognized by two signs, and a build's output by its name", {
  skip,
}, (t) => {
  for (const [cwd, dir, current, isRefused] of [
    ["releases/20260104120000", "data", undefined, true],
    ["releases/v1.2.3/server", "var/data", undefined, true],
    ["releases/blue", "data", "releases/blue", true],
    ["app-1.2.3", "data", "app-1.2.3", true],
    ["versions/7", "data", "versions/7", true],
    [".next/standalone", "data", undefined, true],
    [".", ".output/data", undefined, true],
    [".next/standalone", "../../data", undefined, false],
    ["releases/7", "../../shared/data", "releases/7", false],
    ["releases/my-project", "data", undefined, false],
    ["deployments/web3-api", "data", undefined, false],
    ["deploys/s3-sync/app", "data", undefined, false],
    ["node1", "data", undefined, false],
    // pm2 deploys into one folder, and links to it.
    ["source", "data", "source", false],
    [".", "releases/7/data", "releases/7", false],
  ] as const) {
    const root = tmpDir(t);
    mkdirSync(join(root, cwd), { recursive: true });
    if (current !== undefined) symlinkSync(current, join(root, "current"));
    const check = () => checkFirstStart(dir, () => join(root, cwd));
    if (isRefused) assert.throws(check, /absolute path/, `${dir} in ${cwd}`);
    else check();
  }
});

test("open and share refuse a first start at a relative path there, and create nothing", {
  skip,
}, async (t) => {
  const root = realpathSync(tmpDir(t));
  const release = join(root, "releases/2");
  for (const path of [release, join(root, "shared")]) mkdirSync(path, { recursive: true });
  symlinkSync(join(root, "shared"), join(release, "linked"));
  const before = process.cwd();
  process.chdir(release);

  try {
    for (const start of [open, share]) {
      const run = async (dir: string) => (await start({ dir, log: NO_LOG })).close();
      await assert.rejects(run(start.name), { field: "dir", message: /folder of one release/ });
      assert.ok(!existsSync(start.name));
      for (const dir of [`linked/${start.name}`, join(release, start.name), start.name])
        await run(dir);
    }
  } finally {
    process.chdir(before);
  }
});
