/** An install from Git by a package manager that doesn't build the package. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

const FILES = [
  "package.json",
  "bin",
  ...["bootstrap", "prepare", "unbuilt"].map((name) => `tools/${name}.mjs`),
];

test("the install, the import and the command of an unbuilt copy all advise the tarball", (t) => {
  const cwd = mkdtempSync(path.join(tmpdir(), "holdfast-unbuilt-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const copy = path.join(cwd, "node_modules/holdfast");
  for (const name of FILES) {
    cpSync(new URL(`../../../${name}`, import.meta.url), path.join(copy, name), {
      recursive: true,
    });
  }
  const env = { ...process.env, npm_config_user_agent: "yarn/1.22.22" };

  for (const args of [
    [path.join(copy, "tools/prepare.mjs")],
    ["--input-type=module", "--eval", 'import { open } from "holdfast"'],
    [path.join(copy, "bin/holdfast.js")],
  ]) {
    const { status, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: "utf8" });
    assert.equal(status, 1);
    assert.match(stderr, /Run npm pack in its repository, and install that tarball/);
  }
});
