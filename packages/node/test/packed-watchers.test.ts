/** Programs that restart an application when its files change, with data among those files. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, freeAddresses, Program } from "@holdfast/testkit";
import { userProject } from "./user-project.ts";

const require = createRequire(import.meta.url);
const WATCHERS = {
  nodemon: [require.resolve("nodemon/bin/nodemon.js"), "--no-update-notifier", "app.js"],
  "tsx watch": [require.resolve("tsx/cli"), "watch", "--clear-screen=false", "app.ts"],
};

const APP = `
import { fromEnv, open } from "holdfast";
import { serve } from "holdfast/server";
import { draft } from "./draft.js";
console.log("start", draft);
const cluster = await open(fromEnv());
await serve(cluster, { listen: "127.0.0.1:0" });
const prefix = cluster.status().id + "/";
// The other members may be restarting.
const again = (call) => call().catch(() => again(call));
await again(() => cluster.kv.put(prefix + draft, ""));
console.log("drafts", (await again(() => cluster.kv.list({ prefix }))).length);
`;

for (const [name, args] of Object.entries(WATCHERS)) {
  test(`${name} restarts a cluster of one only when a file is saved`, async (t) => {
    await develop(t, args, [{}]);
  });

  test(`${name} restarts three members in one folder only when a file is saved`, async (t) => {
    const HOLDFAST_MEMBERS = (await freeAddresses(3)).join();
    const member = (id: string) => ({ HOLDFAST_MEMBERS, HOLDFAST_ID: id, HOLDFAST_DIR: `d${id}` });
    await develop(t, args, ["1", "2", "3"].map(member));
  });
}

for (const [name, args] of Object.entries({ ...WATCHERS, "node --watch": ["--watch", "app.js"] })) {
  test(`the README's counter counts on after an edit under ${name}`, async (t) => {
    const readme = readFileSync(new URL("../../../../README.md", import.meta.url), "utf8");
    // Without a pause between the commands, only `close` can save the state.
    const app = /```js\n(.*?)```/s.exec(readme)?.[1]?.replace(", 500)", ", 20)") ?? "";
    const file = args.at(-1) ?? "";
    const cwd = userProject(t, { "package.json": `{ "type": "module" }`, [file]: app });
    const watcher = watch(t, args, cwd);
    await watcher.prints(/^9$/m);

    writeFileSync(join(cwd, file), app.replace("+= n", "+= n * 1e6"));

    await watcher.prints(/^3\d{6}$/m);
    assert.doesNotMatch(watcher.output, /differs|crashed|NotDone|^3000000$/m);
  });
}

function watch(t: TestContext, args: string[], cwd: string, env = {}): Program {
  const options = { cwd, env: { ...process.env, HOME: cwd, ...env }, detached: true };
  const watcher = new Program([process.execPath, ...args], options);
  // The whole group, as the application would outlive its watcher.
  t.after(() => process.kill(-watcher.pid, "SIGKILL") && watcher.exited);
  return watcher;
}

/** Starts a member for each environment on an empty directory, and saves a file once. */
async function develop(t: TestContext, args: string[], envs: Record<string, string>[]) {
  const cwd = userProject(t, {
    "package.json": `{ "type": "module" }`,
    "app.js": APP,
    "app.ts": APP,
    "draft.js": "export const draft = 1;",
  });
  const watchers = envs.map((env) => watch(t, args, cwd, env));
  await Promise.all(watchers.map((watcher) => watcher.prints(/^drafts 1$/m)));
  for (const { HOLDFAST_DIR: dir = "data" } of envs) {
    const isSaved = () => readdirSync(join(cwd, dir)).some((name) => /^members\.\w+$/.test(name));
    await eventually("the member has written its last kind of file", isSaved);
  }

  writeFileSync(join(cwd, "draft.js"), "export const draft = 2;");
  for (const watcher of watchers) {
    await watcher.prints(/^drafts 2$/m);
    assert.deepEqual(watcher.stdout.match(/start \d/g), ["start 1", "start 2"], watcher.output);
    assert.doesNotMatch(watcher.output, /Error|crashed/);
  }
  const files = envs.flatMap(({ HOLDFAST_DIR: dir = "data" }) => readdirSync(join(cwd, dir)));
  assert.doesNotMatch(files.join("\n"), /\.(json|[cm]?[jt]s)$/m);
}
