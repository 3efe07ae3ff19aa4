/** The page on a member with more schedules than its table shows, many of which have failed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses, startCli, tmpDir } from "@holdfast/testkit";
import { open, type ScheduledRun } from "holdfast";
import { DESKTOP, PHONE, withoutBrowser } from "./browser.ts";
import { visit } from "./tab.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const LATER = { nextRun: () => new Date("2100-01-01T03:00:00Z") };

test("the page finds any schedule, counts the failing ones, and retries them after asking", {
  skip: withoutBrowser,
}, async (t) => {
  const [peer = ""] = await freeAddresses(1);
  const app = await open({ dir: tmpDir(t), members: { 1: peer }, log });
  t.after(() => app.close({ graceMs: 0 }));
  const names = Array.from({ length: 230 }, (_, nth) => `tenant ${String(nth).padStart(3, "0")}`);
  const database = { isDown: true, bills: [] as string[] };
  for (const name of names) {
    const bill = ({ dueAt }: ScheduledRun) => {
      if (database.isDown) throw new Error("The database is down");
      database.bills.push(`${name} ${+dueAt}`);
    };
    app.schedule(name, LATER, bill, { attempts: 1 });
  }
  await Promise.all(names.slice(110).map((name) => app.schedules.run(name, { timeoutMs: 60_000 })));
  await eventually("the failures", () => /_open_failures 120$/m.test(app.metrics()));
  database.isDown = false;
  const { address } = await serve(app, { listen: "127.0.0.1:0" });
  const program = startCli(t, ["page", `--members=${peer}`, "--listen=127.0.0.1:0"]);
  const [, apart = ""] = await program.prints(/(http:\S+)\s/);
  const { page, errors } = await visit(t, apart, { isStill: true });
  const sees = (id: string, text: string) => page.waitForSelector(`#${id}:has-text("${text}")`);

  await sees("headline", "120 jobs are failing.");
  for (const range of ["101–200 of 230", "201–230 of 230"]) {
    await page.click("#job-next");
    await sees("job-range", range);
  }
  await page.waitForSelector('#lines td:has-text("tenant 229"):has-text("1 open failure")');
  assert.ok(
    ((await page.locator("#table-panel").boundingBox())?.height ?? 0) > DESKTOP.height - 150,
  );
  await page.check("#job-filter");
  await sees("job-range", "1–100 of 120");
  await page.fill("#job-search", "NANT 22");
  await sees("job-range", "1–10 of 10");
  await page.click("#retry-all");
  await sees("question-title", "Retry 10 failed runs?");
  await page.keyboard.press("Escape");
  await page.click("#retry-all");
  assert.equal(database.bills.length, 0);
  await page.click("#question-yes");
  await sees("retry-status", "10 of 10 succeeded.");
  await sees("table-note", "No schedule matches.");

  await page.setViewportSize(PHONE);
  await page.goto(`http://${address}`);
  await page.click('#retry-all:has-text("(110)")');
  await page.click("#question-yes");
  await sees("retry-status", "110 of 110 succeeded.");
  await sees("headline", "The only member is running.");
  assert.equal(await page.$eval("html", (html) => html.scrollWidth), PHONE.width);
  assert.deepEqual([database.bills.length, new Set(database.bills).size, errors], [120, 120, []]);

  for (const path of ["/schedules", "/jobs/failures", "/jobs/retry-all", "/jobs/dismiss-all"]) {
    for (const body of ["null", "{", '{"search":5}']) {
      const response = await fetch(new URL(`.${path}`, apart), { method: "POST", body });
      assert.equal(response.status, 400, `${path} ${body}: ${await response.text()}`);
    }
  }
});
