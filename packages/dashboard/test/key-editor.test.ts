/** The key editor on a real member, with answers that are slow or fail. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses, startCli } from "@holdfast/testkit";
import { open } from "holdfast";
import type { Page } from "playwright-core";
import { withoutBrowser } from "./browser.ts";
import { disturb } from "./network.ts";
import { visit } from "./tab.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const READS = /\/v3\/kv\/range$/;
const WRITES = /\/v3\/kv\/(put|deleterange|txn)$/;
const LISTS = /\/keys$/;

let app: Awaited<ReturnType<typeof open>>;
let peer: string;
let httpUrl: string;

/** Leaves the member with two keys, and opens its page with `banner` in the editor. */
async function openEditor(t: TestContext, by: "http" | "peer" = "http"): Promise<Page> {
  const all = JSON.stringify({ key: btoa("\0"), range_end: btoa("\0") });
  await fetch(`${httpUrl}/v3/kv/deleterange`, { method: "POST", body: all });
  await app.kv.put("banner", "Welcome");
  await app.kv.put("config/db", "postgres://db");
  const command = ["page", `--members=${peer}`, "--listen=127.0.0.1:0"];
  const url = by === "http" ? httpUrl : (await startCli(t, command).prints(/(http:\S+)\s/))[1];
  const { page, errors } = await visit(t, url ?? "", { isStill: true });
  t.after(() => assert.deepEqual(errors, []));
  await page.click("#tab-keys");
  await shows(page, "banner", "Welcome");
  return page;
}

async function stored(key: string): Promise<string | undefined> {
  return (await app.kv.get(key))?.value;
}

async function shows(page: Page, key: string, value: string): Promise<void> {
  await page.waitForSelector(`#key-name:text-is("${key}")`);
  await page.waitForSelector("#value:enabled");
  await eventually(`the value ${value}`, async () => (await page.inputValue("#value")) === value);
}

async function says(page: Page, text: string): Promise<void> {
  await page.waitForSelector(`#key-message:has-text("${text}")`);
}

async function enter(page: Page, key: string): Promise<void> {
  await page.fill("#search", key);
  await page.press("#search", "Enter");
}

/** Waits for a question, checks its words, and answers it. */
async function answer(page: Page, words: RegExp, choice: "yes" | "no"): Promise<void> {
  assert.match((await page.textContent("dialog[open]")) ?? "", words);
  await page.click(`dialog[open] [value="${choice}"]`);
}

describe("the key editor", { skip: withoutBrowser }, () => {
  let dir: string;
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "holdfast-"));
    [peer = ""] = await freeAddresses(1);
    app = await open({ dir, members: { 1: peer }, log });
    httpUrl = `http://${(await serve(app, { listen: "127.0.0.1:0" })).address}`;
  });
  after(async () => {
    await app?.close({ graceMs: 0 });
    rmSync(dir, { recursive: true, force: true });
  });

  for (const trouble of ["slow", "down"] as const) {
    test(`the editor is disabled until the key has loaded from a member that is ${trouble}`, async (t) => {
      const page = await openEditor(t);
      const reads = await disturb(t, page, READS, trouble);

      await page.click('#keys button:has-text("config/db")');
      await reads.met;

      if (trouble === "down") await page.waitForSelector("#key-message:not(:empty)");
      assert.equal(await page.textContent("#key-name"), "config/db");
      assert.equal(await page.inputValue("#value"), "");
      assert.equal(await page.locator("#value:enabled, #save:enabled, #delete:enabled").count(), 0);
      reads.end();
      await shows(page, "config/db", "postgres://db");
      await page.fill("#value", "postgres://new");
      await page.click("#save");
      await says(page, "Saved on a majority.");
      assert.equal(await stored("banner"), "Welcome");
      assert.equal(await stored("config/db"), "postgres://new");
    });
  }

  for (const by of ["http", "peer"] as const) {
    test(`Save and Delete leave a revision alone that they haven't shown, by the ${by} port`, async (t) => {
      const page = await openEditor(t, by);
      await page.fill("#value", "Mine");

      for (const [button, outcome] of [
        ["#save", "Not saved"],
        ["#delete", "Not deleted"],
      ] as const) {
        const writes = await disturb(t, page, WRITES, "slow");
        await page.click(button);
        await writes.met;
        await app.kv.put("banner", `Theirs before ${button}`);
        writes.end();

        await page.waitForSelector("#delete:enabled");
        assert.equal(await stored("banner"), `Theirs before ${button}`);
        await says(page, `${outcome}, because the key has changed meanwhile.`);
        assert.equal(await page.inputValue("#value"), "Mine");
      }
      for (const value of ["Mine", "Mine again"]) {
        await page.fill("#value", value);
        await page.click("#save");
        await says(page, "Saved on a majority.");
        assert.equal(await stored("banner"), value);
      }
    });
  }

  test("Enter opens the typed key, whatever the list shows", async (t) => {
    const page = await openEditor(t);
    for (const trouble of ["slow", "down"] as const) {
      const lists = await disturb(t, page, LISTS, trouble);

      await enter(page, `new/${trouble}`);
      await page.fill("#value", "fresh");
      await page.click("#save");
      await says(page, "Saved on a majority.");

      assert.deepEqual(
        [await stored("banner"), await stored(`new/${trouble}`)],
        ["Welcome", "fresh"],
      );
      lists.end();
    }
    await page.fill("#search", "anner");
    await page.waitForSelector('#keys:has-text("No key begins with this text.")');
  });

  test("a lease is shown and kept, also if the first try fails", async (t) => {
    const page = await openEditor(t);
    await app.kv.put("session", "ann", { ttlMs: 3_600_000 });
    await page.fill("#search", "sess");
    await page.click('#keys button:has-text("session")');
    await shows(page, "session", "ann");
    const writes = await disturb(t, page, WRITES, "stopped");

    await page.fill("#value", "bob");
    await page.click("#save");
    await writes.met;
    await page.waitForSelector("#save:enabled");
    const refusal = await page.textContent("#key-message");
    writes.end();
    await page.click("#save");
    await says(page, "Saved on a majority.");

    const body = JSON.stringify({ key: btoa("session") });
    const response = await fetch(new URL("v3/kv/range", page.url()), { method: "POST", body });
    const [{ value, lease }] = JSON.parse(await response.text()).kvs;
    assert.deepEqual([atob(value), typeof lease], ["bob", "string"]);
    const facts = `version 2, 3 bytes, expires with lease ${BigInt(lease).toString(16)}`;
    assert.equal(await page.textContent("#key-facts"), facts);
    assert.equal(refusal, "The member has stopped, or is restarting. Try again in a moment.");
  });

  test("a lock's key can't be edited, and taking the lock away asks first", async (t) => {
    const page = await openEditor(t);
    await app.lock("order:42", { ttlMs: 600_000 });
    await page.click("#tab-locks");
    // The page asks the member whether a lock uses the key, and that answer fails at first.
    const lists = await disturb(t, page, LISTS, "down");
    await page.click('#lines button:has-text("order:42")');
    await page.waitForSelector('#key-name:has-text("order:42/")');

    assert.equal(await page.isEditable("#value"), false);
    await says(page, "The page keeps trying.");
    lists.end();
    await says(page, "can't be edited");
    assert.deepEqual(
      [await page.isEditable("#value"), await page.isEnabled("#save")],
      [false, false],
    );
    await page.click("#delete");
    await answer(page, /Take the lock away\?/, "no");
    assert.notEqual(await app.holder("order:42"), undefined);
    await page.click("#delete");
    await answer(page, /Take the lock away\?/, "yes");
    await says(page, "Deleted.");
    assert.deepEqual(
      [await app.holder("order:42"), await page.isEnabled("#save")],
      [undefined, false],
    );
  });

  test("after a lost answer, the editor blames no other client and takes no save for failed", async (t) => {
    const page = await openEditor(t);
    const reads = await disturb(t, page, READS, "slow");
    const saves = await disturb(t, page, WRITES, "lost");
    await page.fill("#value", "Hello");
    await page.click("#save");
    await saves.met;
    saves.end();
    await page.click("#save:enabled");
    reads.end();
    await says(page, "Saved on a majority");

    await disturb(t, page, WRITES, "lost");
    await page.click("#delete");
    await says(page, "The key is gone");
    assert.equal(await stored("banner"), undefined);
  });

  test("no typed text is lost without a question", async (t) => {
    const page = await openEditor(t);
    const writes = await disturb(t, page, WRITES, "down");
    await page.fill("#value", "Typed");
    await page.click("#save");
    await writes.met;

    for (const leave of [
      () => page.click('#keys button:has-text("config/db")'),
      () => page.click('#history button:has-text("Welcome")'),
      () => enter(page, "config/db"),
    ]) {
      await leave();
      await answer(page, /Discard your changes to banner\?/, "no");
      await shows(page, "banner", "Typed");
    }
    const asked = page.waitForEvent("dialog");
    await page.evaluate(() => void setTimeout(() => location.reload()));
    await (await asked).dismiss();
    await page.click('#keys button:has-text("config/db")');
    await answer(page, /Discard/, "yes");
    await shows(page, "config/db", "postgres://db");
  });

  test("text that is typed during a save stays, and isn't called saved", async (t) => {
    const page = await openEditor(t);
    const slow = await disturb(t, page, WRITES, "slow");
    await page.fill("#value", "One");
    await page.click("#save");
    await slow.met;

    await page.fill("#value", "One, two");
    slow.end();

    await page.waitForSelector('#key-facts:has-text("version 2")');
    assert.deepEqual(
      [await page.inputValue("#value"), await stored("banner")],
      ["One, two", "One"],
    );
    assert.equal(await page.textContent("#key-message"), "Your latest changes aren't saved.");

    // If the answer is lost, the page finds out by itself that the text is stored.
    const reads = await disturb(t, page, READS, "down");
    await disturb(t, page, WRITES, "lost");
    await page.click("#save");
    await says(page, "may or may not be made");
    reads.end();
    await page.waitForSelector('#key-facts:has-text("version 3")');
    assert.deepEqual(
      [await page.textContent("#key-message"), await page.isEnabled("#save")],
      ["", false],
    );
  });

  test("Save names the mistake and asks before it replaces JSON by other text", async (t) => {
    const page = await openEditor(t);
    const flags = await app.map("flags");
    await flags.set("checkout", { on: true });
    await page.fill("#search", "flags/");
    await page.click('#keys button:has-text("flags/checkout")');
    await shows(page, "flags/checkout", '{"on":true}');

    await page.fill("#value", "{on:false}");
    await page.click("#save");
    await answer(page, /“on” at line 1, column 2\./, "no");
    assert.equal(await stored("flags/checkout"), '{"on":true}');

    // A write that has failed leaves the stored JSON, so the next try asks again.
    const writes = await disturb(t, page, WRITES, "down");
    await page.click("#save");
    await answer(page, /isn't JSON/, "yes");
    await writes.met;
    writes.end();
    await page.click("#save");
    await answer(page, /isn't JSON/, "yes");
    await says(page, "Saved on a majority.");
    assert.equal(await stored("flags/checkout"), "{on:false}");
  });
});
