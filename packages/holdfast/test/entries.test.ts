/** The package as it is published has five entries, and each loads only what it needs. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { installedUrl } from "@holdfast/testkit";

/** The folders in `packages` whose code an import of this entry loads. */
function loadedBy(specifier: string): readonly string[] {
  const packages = new Set<string>();
  // A set also visits what is added to it during the loop.
  const modules = new Set([installedUrl(specifier)]);
  for (const url of modules) {
    const code = readFileSync(new URL(url), "utf8");
    for (const [, file = ""] of code.matchAll(/^(?:import|\} from) .*?"(\.\/.+)";$/gm)) {
      modules.add(new URL(file, url).href);
    }
    // The bundler begins each module with a comment that has its path.
    for (const [, name = ""] of code.matchAll(/^\/\/ packages\/(\w+)\//gm)) packages.add(name);
  }
  return [...packages].sort();
}

test("the package exports five entries and its manifest, and depends on nothing", () => {
  const manifest = JSON.parse(readFileSync(new URL(installedUrl("holdfast/package.json")), "utf8"));
  const subpaths = [".", "./raft", "./replica", "./server", "./sim", "./package.json"];
  assert.deepEqual(Object.keys(manifest.exports), subpaths);
  assert.equal(manifest.dependencies, undefined);
});

test("holdfast loads neither the simulator, nor the server, nor the command", () => {
  assert.deepEqual(loadedBy("holdfast"), ["kv", "library", "member", "node", "raft", "replica"]);
});

test("holdfast/raft loads only the core, and its checks of types", () => {
  assert.deepEqual(loadedBy("holdfast/raft"), ["holdfast", "raft"]);
});
