/** An operator clears up failed runs on the page, while the only member restarts. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { eventually, freeAddresses, startCli, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { withoutBrowser } from "./browser.ts";
import { disturb } from "./network.ts";
import { visit } from "./tab.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const LATER = { nextRun: () => new Date("2100-01-01T03:00:00Z") };
const NAMES = ["bill ann", "bill bob", "bill eve", "mail ann", "mail bob"];

/** A member whose schedules have failed once each, and `holdfast page` on it. */
async function openFailedJobs(t: TestContext) {
  const [peer = ""] = await freeAddresses(1);
  const dir = tmpDir(t);
  let isDown = true;
  const task = (): void => assert.ok(!isDown, "The database is down");
  const start = async () => {
    const member = await open({ dir, members: { 1: peer }, log });
    t.after(() => member.close({ graceMs: 0 }));
    for (const name of NAMES) member.schedule(name, LATER, task, { attempts: 1 });
    return member;
  };
  const app = await start();
  await Promise.all(NAMES.map((name) => app.schedules.run(name, { timeoutMs: 60_000 })));
  await eventually("the failures", () => /_open_failures 5$/m.test(app.metrics()));
  isDown = false;
  const program = startCli(t, ["page", `--members=${peer}`, "--listen=127.0.0.1:0"]);
  const [, url = ""] = await program.prints(/(http:\S+)\s/);
  return { app, start, ...(await visit(t, url, { isStill: true })) };
}

test("failures are retried and dismissed, and the page is true through a restart", {
  skip: withoutBrowser,
}, async (t) => {
  const { app, start, page, errors } = await openFailedJobs(t);
  const sees = (id: string, text: string) => page.waitForSelector(`#${id}:has-text("${text}")`);
  const isDismissed = async (name: string) =>
    (await app.schedules.history(name))[0]?.dismissedAt !== undefined;

  // The search is trimmed, and survives a reload with the filter.
  await page.check("#job-filter");
  await page.fill("#job-search", " bill ");
  await sees("job-range", "1–3 of 3");
  await page.reload();
  await sees("job-range", "1–3 of 3");
  assert.ok(await page.isChecked("#job-filter"));

  // A history stays open and current when the filter drops its schedule.
  await page.click('#lines .bars[data-job="bill ann"]');
  await page.click('#runs button:text-is("Retry")');
  await sees("job-range", "1–2 of 2");
  await page.waitForSelector('#runs:has-text("succeeded later"):not(:has(button))');
  assert.equal(await page.locator("#runs-strip .failed").count(), 0);
  await page.keyboard.press("Escape");

  await page.click('#lines .bars[data-job="bill bob"]');
  await page.click('#runs button:text-is("Dismiss")');
  await page.click("#question-no");
  await page.click('#runs button:text-is("Dismiss")');
  await sees("question-title", "Dismiss the run for");
  assert.equal(await isDismissed("bill bob"), false);
  await page.click("#question-yes");
  await sees("runs", "dismissed");
  await page.keyboard.press("Escape");

  await page.click("#dismiss-all");
  await sees("question-title", "Dismiss 1 failed run?");
  assert.equal(await isDismissed("bill eve"), false);
  await page.click("#question-yes");
  await page.waitForSelector("#dismiss-all:disabled");
  assert.deepEqual(await Promise.all(NAMES.map(isDismissed)), [false, true, true, false, false]);
  // A dismissed failure raises no alarm, so the filter drops its schedule.
  await page.waitForSelector('#lines .bars[data-job="bill eve"]', { state: "detached" });

  await page.fill("#job-search", "");
  await sees("retry-all", "(2)");
  const retries = await disturb(t, page, /retry-all$/, "stopped");
  await page.click("#retry-all");
  await page.click("#question-yes");
  await sees("retry-status", "The member has stopped, or is restarting.");
  retries.end();
  await app.close({ graceMs: 0 });
  await sees("headline", "Writes have stopped: the only member is missing.");
  await sees("stale", "Stale since");

  await start();
  await page.waitForSelector("#stale:empty", { state: "attached" });
  assert.doesNotMatch((await page.textContent("#data")) ?? "", /stopped|answers|etcdserver/i);
  await page.click("#retry-all");
  await page.click("#question-yes");
  await sees("retry-status", "2 of 2 succeeded.");
  assert.deepEqual(errors, []);
});
