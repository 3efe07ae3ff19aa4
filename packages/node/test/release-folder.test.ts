/** Which data directories the next deployment leaves behind. */

import assert from "node:assert/strict";
import { mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { missingOnWindows, tmpDir } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { releaseFolderWarning } from "../src/settings/release-folder.ts";
import { NO_LOG } from "./share-scene.ts";

const skip = missingOnWindows("symbolic links");

test("a release folder is recognized by two signs", { skip }, (t) => {
  for (const [cwd, dir, current, isRelease] of [
    ["releases/20260104120000", "data", undefined, true],
    ["releases/v1.2.3/server", "var/data", undefined, true],
    ["releases/blue", "data", "releases/blue", true],
    ["app-1.2.3", "data", "app-1.2.3", true],
    ["versions/7", "data", "versions/7", true],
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
    for (const path of [cwd, join(cwd, dir)]) mkdirSync(join(root, path), { recursive: true });
    if (current !== undefined) symlinkSync(current, join(root, "current"));
    const warning = releaseFolderWarning(join(root, cwd, dir), join(root, cwd), true);
    assert.equal(warning !== undefined, isRelease, `${dir} in ${cwd}`);
  }
});

test("open and share warn when they found a cluster at a relative path there", {
  skip,
}, async (t) => {
  const root = realpathSync(tmpDir(t));
  const release = join(root, "releases/2");
  for (const path of [release, join(root, "shared")]) mkdirSync(path, { recursive: true });
  symlinkSync(join(root, "shared"), join(release, "linked"));
  const before = process.cwd();
  process.chdir(release);
  const warnings: string[] = [];
  const warn = (fields: object, text: string) =>
    Object(fields).event === "release-folder" && warnings.push(text);

  try {
    for (const start of [open, share]) {
      for (const dir of [
        start.name,
        start.name,
        `linked/${start.name}`,
        `${release}/${start.name}s`,
      ])
        await (await start({ dir, log: { ...NO_LOG, warn } })).close();
    }
  } finally {
    process.chdir(before);
  }

  const paths = warnings.map(
    (text) => /founded a new, empty cluster in "?([^",]+)/.exec(text)?.[1],
  );
  assert.deepEqual(paths, [`${release}/open`, `${release}/share`]);
});
