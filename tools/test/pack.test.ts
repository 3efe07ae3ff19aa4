/** `npm pack` turns the root of a checkout into the package, and back. */

import assert from "node:assert/strict";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { type TestContext, test } from "node:test";
import { enterPackage, leavePackage } from "../src/pack/in-place.ts";

const MANIFEST = `{ "workspaces": ["packages/*"] }`;
const PAGE =
  "[Start](../README.md#a), [`index.ts`](../packages/sim/src/index.ts), [a\ntest](../tests).";

/** A small checkout that has been built. */
function checkout(t: TestContext) {
  const root = mkdtempSync(path.join(tmpdir(), "holdfast-in-place-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const read = (name: string) => readFileSync(path.join(root, name), "utf8");
  const write = (name: string, text: string) => {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), text);
  };
  write("packages/holdfast/package.json", `{ "exports": { ".": {}, "./sim": {} } }`);
  for (const name of ["index.js", "index.d.ts", "main.js"]) {
    write(`packages/holdfast/dist/src/${name}`, "export {};");
  }
  write("packages/holdfast/dist/src/sim.js", `export { simulate } from "@holdfast/sim";`);
  write("packages/holdfast/dist/src/sim.d.ts", `export { simulate } from "@holdfast/sim";`);
  write("node_modules/@holdfast/sim/index.js", "export function simulate() {}");
  write("packages/sim/dist/src/index.d.ts", "export declare function simulate(): void;");
  write("package.json", MANIFEST);
  write("docs/page.md", PAGE);
  write("dist/packs/earlier.tgz", "");
  return { root, read, write };
}

function setRepository(t: TestContext, url: string): void {
  const { env } = process;
  process.env = { ...env, REPOSITORY_URL: url, REPOSITORY_REF: "v1.0.0" };
  t.after(() => {
    process.env = env;
  });
}

test("the root is the package between prepack and postpack, and as before after them", async (t) => {
  const { root, read } = checkout(t);
  const before = readdirSync(root, { recursive: true }).sort();

  await enterPackage(root);
  const sim = JSON.parse(read("package.json")).exports["./sim"];
  assert.match(read(sim.default), /function simulate\(/);
  assert.match(read(sim.types), /from "\.\.\/types\/sim\/index\.js"/);
  // A second run must not save the package's files in place of the originals.
  await assert.rejects(enterPackage(root), /was interrupted.*--leave/);

  leavePackage(root);
  assert.equal(read("package.json"), MANIFEST);
  assert.equal(read("docs/page.md"), PAGE);
  assert.deepEqual(readdirSync(root, { recursive: true }).sort(), before);
});

test("a failure to make the package leaves the checkout as it was", async (t) => {
  const { root, write } = checkout(t);
  write("packages/sim/dist/src/index.d.ts", `export * from "@holdfast/testkit";`);
  const before = readdirSync(root, { recursive: true }).sort();

  await assert.rejects(enterPackage(root), /ENOENT.*testkit/);
  assert.deepEqual(readdirSync(root, { recursive: true }).sort(), before);
});

test("the package has only the declarations that its entries reach", async (t) => {
  const { root, write } = checkout(t);
  const declarations = {
    index: `/**\n * import { b } from "./unused.ts";\n */\nexport * from "./deep/direct.ts";`,
    "deep/direct": `export declare const a: import("../indirect.ts").A;`,
    indirect: "export type A = 1;",
    unused: "export type B = 2;",
  };
  for (const [name, text] of Object.entries(declarations)) {
    write(`packages/sim/dist/src/${name}.d.ts`, text);
  }

  await enterPackage(root);
  const isPacked = (name: string) => existsSync(`${root}/dist/types/sim/${name}.d.ts`);
  assert.deepEqual(Object.keys(declarations).filter(isPacked), [
    "index",
    "deep/direct",
    "indirect",
  ]);
});

test("a link to a file that the package lacks becomes its path", async (t) => {
  const { root, read } = checkout(t);
  setRepository(t, "");

  await enterPackage(root);
  assert.equal(
    read("docs/page.md"),
    "[Start](../README.md#a), `packages/sim/src/index.ts`, a\ntest (`tests`).",
  );
});

test("with the address of the repository, the manifest names it and such links lead there", async (t) => {
  const { root, read } = checkout(t);
  setRepository(t, "https://example.org/team/holdfast.git");

  await enterPackage(root);
  const { repository } = JSON.parse(read("package.json"));
  assert.equal(repository.url, "git+https://example.org/team/holdfast.git");
  assert.ok(
    read("docs/page.md").endsWith("(https://example.org/team/holdfast/blob/v1.0.0/tests)."),
  );
});
