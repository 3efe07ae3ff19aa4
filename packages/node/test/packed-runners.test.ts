/** Sandboxes and fake timers. `npm run consumers -- runners` has Jest and Vitest themselves. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { build } from "esbuild";
import { outputOf, userProject } from "./user-project.ts";

const IMPORTS = `
  import assert from "node:assert/strict";
  import { mock } from "node:test";
  import { useRealCluster, useTestCluster } from "./scenario.cjs";
  const load = () => Promise.all(["", "/server", "/sim"].map((one) => import("holdfast" + one)));`;

function projectWith(t: TestContext, code = ""): string {
  const dir = userProject(t, { "main.mjs": `${IMPORTS}${code}\nconsole.log("done");` });
  cpSync(new URL("../../testdata/runners", import.meta.url), dir, { recursive: true });
  return dir;
}

test("all entries work in a sandbox like Jest's, with fake timers, and the process ends", async (t) => {
  const flag = "--no-experimental-require-module";
  assert.equal(await outputOf(t, projectWith(t), flag, "sandbox.cjs"), "done\n");
});

test("a member and a client ignore timers that are faked after the import", async (t) => {
  const code = `
    const [holdfast, server] = await load();
    await useRealCluster(holdfast, server, () => mock.timers.enable());
    await useRealCluster(holdfast, server);`;
  assert.equal(await outputOf(t, projectWith(t, code), "main.mjs"), "done\n");
});

test("without any real timers, open and connect point to testCluster, which works", async (t) => {
  const code = `
    mock.timers.enable();
    const [holdfast, server, sim] = await load();
    const advice = { code: "HOLDFAST_CONFIG", message: /^timers: are fake.*testCluster/ };
    await assert.rejects(holdfast.open({ dir: "data" }), advice);
    await assert.rejects(holdfast.connect({ members: ["127.0.0.1:1"] }), advice);
    await useTestCluster(holdfast, sim);
    mock.timers.reset();
    await useRealCluster(holdfast, server);`;
  assert.equal(await outputOf(t, projectWith(t, code), "main.mjs"), "done\n");
});

test("neither Node nor a bundler gets the CommonJS copy", async (t) => {
  const code = `import("holdfast").then(({ open }) => console.log(open === require("holdfast").open))`;
  const dir = userProject(t, { "app.cjs": code });
  assert.equal(await outputOf(t, dir, "app.cjs"), "true\n");

  // With conditions of its own, esbuild doesn't match `module`, and so finds the loader.
  const options = { entryPoints: ["app.cjs"], absWorkingDir: dir, conditions: [], write: false };
  const { metafile } = await build({ ...options, bundle: true, platform: "node", metafile: true });
  const names = Object.keys(metafile.inputs).flatMap((file) => file.match(/\w+\.cjs$/) ?? []);
  assert.deepEqual(names.sort(), ["app.cjs", "index.cjs"]);
});
