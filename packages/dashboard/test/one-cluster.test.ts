/** One cluster of an application, and all the ways to look inside: curl, commands and the page. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { serve } from "@holdfast/server";
import { CLI, eventually, freeAddresses, missing, startCli, tmpDir } from "@holdfast/testkit";
import { machine, open } from "holdfast";
import type { Page } from "playwright-core";
import { withoutBrowser } from "./browser.ts";
import { visit } from "./tab.ts";

const LAPTOP = { width: 1280, height: 800 };
const log = { debug() {}, info() {}, warn() {}, error() {} };
const shop = machine({
  version: 2,
  state: () => ({ stock: new Map([["<i>tea</i>", 7n]]) }),
  commands: {
    pay(): void {
      throw new TypeError("<b>no account</b>");
    },
  },
});

async function output(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout;
}

/** Three members. Only the first has an HTTP port. */
async function openApplication(t: TestContext) {
  const dir = tmpDir(t);
  const peers = await freeAddresses(3);
  const members = Object.fromEntries(peers.map((address, at) => [at + 1, address]));
  const start = (id: number) => open({ id, dir: join(dir, `${id}`), members, machine: shop, log });
  const all = await Promise.all([start(1), start(2), start(3)]);
  t.after(() => Promise.all(all.map((member) => member.close({ graceMs: 0 }))));
  const { address } = await serve(all[0], { listen: "127.0.0.1:0" });
  return { all, address, peers };
}

/** Waits for a row of the table in this tab. */
async function seesRow(page: Page, tab: string, ...cells: string[]): Promise<void> {
  await page.click(`#tab-${tab}`);
  const row = cells.map((text) => `td:has-text("${text}")`).join(" ~ ");
  await page.waitForSelector(`#lines ${row}`);
}

async function seesValue(page: Page, key: string, value: RegExp): Promise<void> {
  await page.click("#tab-keys");
  await page.click(`#keys button:has-text("${key}")`);
  await eventually(`the value of ${key}`, async () => value.test(await page.inputValue("#value")));
}

async function assertRefusals(url: string, name: string): Promise<void> {
  const post = async (call: string, request: unknown, headers = {}) => {
    const init = { method: "POST", body: JSON.stringify(request), headers };
    return (await fetch(new URL(`jobs/${call}`, url), init)).status;
  };
  for (const call of ["run", "cancel", "history", "retry", "dismiss", "pause", "resume"]) {
    assert.equal(await post(call, { name }, { origin: "http://other.example" }), 403, call);
    assert.equal(await post(call, null), 400, call);
    // A read of the history has a short time limit, which a slow machine may miss.
    await eventually(`no such ${call}`, async () => (await post(call, { name: "none" })) === 404);
  }
  const retries = [undefined, 1, 1e300, "today"].map((dueAt) => post("retry", { name, dueAt }));
  assert.deepEqual(await Promise.all(retries), [404, 404, 404, 400]);
}

test("curl, the commands and the page see the key and the lock of an application", {
  skip: withoutBrowser || missing("curl"),
}, async (t) => {
  const { all, address, peers } = await openApplication(t);
  const [, app, other] = all;
  await app.kv.put("greeting", "hello");
  await app.kv.put("logo", new Uint8Array(400).fill(0xf0));
  await (await app.map("flags")).set("checkout", true);
  await assert.rejects(app.do.pay(), { code: "COMMAND_FAILED" });
  await app.once("backup", () => {});
  const mail = (): Promise<void> => Promise.reject(new Error("<b>no mail</b>"));
  app.schedule("<i>mail</i>", { everyMs: 1000 }, mail, { retryMs: 3_600_000 });
  await app.lead("cron")[Symbol.asyncIterator]().next();
  const { token } = await app.lock("order:42", { ttlMs: 600_000 });
  other.lock("order:42", { ttlMs: 600_000 }).catch(() => {});
  const holder = (await app.holder("order:42"))?.holder ?? "";

  const curl = async (request: object) => {
    const args = ["-sS", "--noproxy", "*", "-d", JSON.stringify(request)];
    return JSON.parse(await output("curl", ...args, `http://${address}/v3/kv/range`)).kvs;
  };
  assert.equal(atob((await curl({ key: btoa("greeting") }))[0].value), "hello");
  const queue = { key: btoa("order:42/"), range_end: btoa("order:420"), sort_target: "CREATE" };
  await eventually("the waiter", async () => (await curl(queue)).length === 2);
  const [first] = await curl(queue);
  assert.deepEqual([atob(first.value), first.create_revision], [holder, `${token}`]);

  const holdfast = (...args: string[]) => output(process.execPath, CLI, ...args);
  assert.equal(await holdfast("get", "greeting", `--members=${address}`), "hello");
  const [lock] = JSON.parse(await holdfast("locks", "order", "--json", `--members=${peers[1]}`));
  const [held] = lock.holders;
  assert.deepEqual([held.holder, held.token, lock.waiters.length], [holder, token, 1]);
  assert.ok(held.ageMs >= 0);
  await eventually(
    "the failure",
    async () => (await app.schedules.list())[0]?.state === "retrying",
  );
  for (const one of [address, peers[1]]) {
    const failure = new RegExp(
      `"<i>mail</i>" failed .* on ${holder}: .*no mail.*\\n.*may fail.*\\n$`,
    );
    await eventually("the status", async () =>
      failure.test(await holdfast("status", `--members=${one}`)),
    );
  }

  // This one is given a single peer address, and uses no HTTP port.
  const program = startCli(t, ["page", `--members=${peers[2]}`, "--listen=127.0.0.1:0"]);
  const [, apart = ""] = await program.prints(/(http:\S+)\s/);
  const { page, errors } = await visit(t, "about:blank", { viewport: LAPTOP, isStill: true });
  for (const url of [`http://${address}`, apart]) {
    await page.goto(url);
    await page.waitForSelector('#headline:has-text("The job <i>mail</i> is failing.")');
    await seesValue(page, "greeting", /^hello$/);
    assert.doesNotMatch((await page.textContent("#keys")) ?? "", /backup|once|order|cron/);
    await page.waitForSelector('#history button:has-text("hello")');
    await seesRow(page, "locks", "order:42", holder, "holds", `${token}`);
    await seesRow(page, "locks", holder, "waits");
    await seesRow(page, "locks", "cron", holder, "leads");
    await seesRow(page, "jobs", "<i>mail</i>", "retrying");
    await seesRow(page, "jobs", "<b>no mail</b>");
    await seesRow(page, "maps", "flags", "1");
    await seesRow(page, "machine", "pay", "1", "<b>no account</b>");
    await page.waitForSelector('#state li:has-text("<i>tea</i>"):has-text("7n")');
    await page.waitForSelector(
      "text=Version 2 runs. Members 1, 2 and 3 have the code of version 2.",
    );
  }

  await seesValue(page, "logo", /^f0 f0/);
  const [width, needed, lines] = await page.$eval("#value", (field) => [
    field.clientWidth,
    field.scrollWidth,
    Math.floor(field.scrollHeight / 20),
  ]);
  assert.deepEqual([needed, lines], [width, 400 / 8], "a row of the hex view takes one line");
  await seesValue(page, "greeting", /^hello$/);
  await page.fill("#value", "hi");
  await page.click("#save:enabled");
  await page.waitForSelector("text=Saved on a majority.");
  assert.equal((await app.kv.get("greeting"))?.value, "hi");
  assert.deepEqual(errors, []);
});

test("the page opens on the schedules, and makes every call on one with a hostile name", {
  skip: withoutBrowser,
}, async (t) => {
  const {
    all: [, app],
    address,
    peers,
  } = await openApplication(t);
  const name = `"><img src=x onerror=alert(1)>\u202e\0\r\n${"ü".repeat(300)}`;
  const signals: { aborted: boolean }[] = [];
  const dueTimes = new Set<number>();
  const repeated: number[] = [];
  app.schedule(name, { everyMs: 1e10 }, ({ signal, dueAt }) => {
    if (dueTimes.has(dueAt.getTime())) return repeated.push(dueAt.getTime());
    dueTimes.add(dueAt.getTime());
    signals.push(signal);
    return new Promise((resolve) => signal.addEventListener("abort", () => resolve(0)));
  });
  await eventually("the record", async () => (await app.schedules.list()).length === 1);
  const program = startCli(t, ["page", `--members=${peers[2]}`, "--listen=127.0.0.1:0"]);
  const [, apart = ""] = await program.prints(/(http:\S+)\s/);
  const { page, errors } = await visit(t, "about:blank", { viewport: LAPTOP, isStill: true });

  for (const [nth, url] of [`http://${address}`, apart].entries()) {
    await assertRefusals(url, name);
    await page.goto(url);
    await page.click('#lines button:text-is("Pause")');
    await page.waitForSelector('#lines .marked:text-is("paused")');
    await page.click('#lines button:text-is("Run now")');
    await eventually("the run", () => signals.length === nth + 1);
    await page.waitForSelector('#lines td:has-text("its run stays open")');
    await page.click('#lines button:text-is("Cancel")');
    await page.waitForSelector('#question:has-text("may overlap")');
    await page.keyboard.press("Escape");
    assert.equal((await app.schedules.list())[0]?.state, "running");
    await page.click('#lines button:text-is("Cancel")');
    await page.click("#question-yes");
    await page.waitForSelector('#notice:has-text("is canceled")');
    await eventually("the signal", () => signals[nth]?.aborted === true);
    await page.click("#lines .bars:has(.failed)");
    await page.waitForSelector('#runs:has-text("canceled by an operator")');
    await page.click('#runs button:text-is("Retry")');
    await eventually("the retry", () => repeated.length === nth + 1);
    await page.waitForSelector('#runs:has-text("succeeded later"):not(:has(button))');
    await page.keyboard.press("Escape");
    await page.click('#lines button:text-is("Resume")');
    await page.waitForSelector('#lines button:text-is("Pause")');
    assert.equal(await page.locator("img").count(), 0);
    assert.equal(await page.$eval("html", (html) => html.scrollWidth), LAPTOP.width);
  }
  assert.deepEqual([errors, signals.length], [[], 2]);
  assert.deepEqual(repeated, [...dueTimes]);
});
