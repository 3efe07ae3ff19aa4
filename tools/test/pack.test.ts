/** `npm pack` turns the root of a checkout into the package, and back. */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { enterPackage, leavePackage } from "../src/pack/in-place.ts";

test("the root is the package between prepack and postpack, and as before after them", async (t) => {
  const root = mkdtempSync(path.join(tmpdir(), "holdfast-in-place-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const read = (name: string) => readFileSync(path.join(root, name), "utf8");
  const write = (name: string, text: string) => {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), text);
  };
  for (const name of ["holdfast", "@holdfast/server", "@holdfast/sim", "@holdfast/cli"]) {
    const folder = `packages/${path.basename(name)}`;
    const exports = { [name === "@holdfast/cli" ? "./main" : "."]: "./dist/src/index.js" };
    const text = name === "holdfast" ? "export {};" : `export { open } from "holdfast";`;
    write(`${folder}/package.json`, JSON.stringify({ name, exports, files: ["dist/src"] }));
    write(`${folder}/src/index.ts`, text);
    write(`${folder}/dist/src/index.js`, text);
    write(`${folder}/dist/src/index.d.ts`, text);
  }
  write("package.json", `{ "workspaces": ["packages/*"] }`);
  write("packages/sim/dist/src/moved.d.ts", "");
  write("dist/packs/earlier.tgz", "");
  const before = readdirSync(root, { recursive: true }).sort();

  await enterPackage(root);
  const server = JSON.parse(read("package.json")).exports["./server"];
  assert.match(read(server.default), /from "(\.\.\/){4}src\/index\.js"/);
  assert.match(read(server.types), /from "(\.\.\/){4}src\/index\.js"/);
  assert.ok(!readdirSync(path.join(root, "dist/packages/sim/dist/src")).includes("moved.d.ts"));

  leavePackage(root);
  assert.equal(read("package.json"), `{ "workspaces": ["packages/*"] }`);
  assert.deepEqual(readdirSync(root, { recursive: true }).sort(), before);
});
