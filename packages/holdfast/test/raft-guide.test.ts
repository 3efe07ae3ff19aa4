/** The program of docs/guide/raft.md prints what the page shows, in Node and in a browser. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { launch, withoutBrowser } from "@holdfast/dashboard/test/browser";
import { INSTALLED, ReaderFolder, stepsOf } from "@holdfast/testkit";

const [program, session] = stepsOf("raft.md", "Three members");
assert.ok(program?.kind === "file" && session?.kind === "commands");
const command = session.commands[0] ?? assert.fail("The page shows no command");

test("three members elect a leader and commit, as the page shows", async (t) => {
  const folder = await ReaderFolder.create(t);
  folder.save(program.name, program.code);
  await folder.run(command);
});

test("a browser runs it from the installed files", { skip: withoutBrowser }, async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  const imports = { "holdfast/raft": "/node_modules/holdfast/dist/src/raft.js" };
  const body = `<script type="importmap">${JSON.stringify({ imports })}</script>
    <script type="module">${program.code}</script>`;
  // The test answers every request itself, so the browser opens no connection.
  await page.route("**", (route) => {
    const { pathname } = new URL(route.request().url());
    if (pathname === "/") return route.fulfill({ contentType: "text/html", body });
    return route.fulfill({ path: join(INSTALLED, pathname) });
  });
  let printed = "";
  page.on("console", (line) => (printed += `${line.text()}\n`));
  page.on("pageerror", (error) => (printed += `${error.message}\n`));

  // Modules have run when the page has loaded.
  await page.goto("http://localhost/");
  assert.equal(printed, command.shown);
});
