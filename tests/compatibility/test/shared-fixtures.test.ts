/** Pinning keeps of a release only what is new, and loses nothing. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { filesIn, write } from "../src/pin/compressed-folder.ts";
import { pinnedFiles, pinnedLines, shareFixtures } from "../src/pin/shared-fixtures.ts";

function report(entry: string, ...names: readonly string[]): string {
  const declarations = names.map((name) => `\nexport function ${name}(): void;\n`);
  return `// The public API of ${entry}. Generated.\n${declarations.join("")}`;
}

test("a release refers to earlier ones for equal files, and lists only its new names", (t) => {
  const fixtures = tmpDir(t);
  const first = {
    "api/node.d.ts": report("holdfast", "open"),
    "api/kv.d.ts": report("@holdfast/kv", "put"),
    "names.txt": "GET /health\n",
    "readers/same.js": "same",
    "readers/changed.js": "old",
  };
  const second = {
    ...first,
    "api/kv.d.ts": report("@holdfast/kv", "put", "open"),
    "names.txt": "GET /health\nGET /livez\n",
    "readers/changed.js": "new",
  };
  const pinned: string[] = [];
  const releases = { a: { ...first, "readers/gone.js": "gone" }, b: second, c: second };
  for (const [release, files] of Object.entries(releases)) {
    for (const [name, text] of Object.entries(files)) write(join(fixtures, release, name), text);
    shareFixtures(fixtures, release, pinned);
    pinned.push(release);
  }

  const textsOf = (part: string) =>
    [...pinnedFiles(fixtures, "c", part)].map(([name, path]) => [name, readFileSync(path, "utf8")]);
  assert.deepEqual(filesIn(join(fixtures, "c")), ["copies.txt"]);
  assert.deepEqual(textsOf("readers"), [
    ["changed.js", "new"],
    ["same.js", "same"],
  ]);
  assert.deepEqual(textsOf("api"), [["node.d.ts", first["api/node.d.ts"]]]);
  assert.deepEqual(pinnedLines(fixtures, pinned, "names.txt"), ["GET /health", "GET /livez"]);
  assert.deepEqual(pinnedLines(fixtures, pinned, "uses.txt"), [
    "@holdfast/kv api.put;",
    "holdfast api.open;",
    "@holdfast/kv api.open;",
  ]);
});
