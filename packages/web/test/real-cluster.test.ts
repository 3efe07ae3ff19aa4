/** The page on a real cluster, used like a person would: break it, and watch it recover. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { launch, visit, withoutBrowser } from "./browser.ts";
import { LocalCluster } from "./local-cluster.ts";

/** For each step. Machines in CI may be slow. */
const STEP_MS = 60_000;

async function openCluster(t: TestContext) {
  const browser = await launch();
  t.after(() => browser.close());
  const cluster = await LocalCluster.start();
  t.after(() => cluster.stop());
  const one = await visit(t, browser, cluster.url);
  one.page.setDefaultTimeout(STEP_MS);
  return { ...one, cluster };
}

/** Waits until the headline contains `text`. */
async function waitForHeadline(page: Page, text: string): Promise<void> {
  await page.waitForSelector(`#headline:has-text("${text}")`);
}

async function acknowledged(page: Page): Promise<number> {
  return Number((await page.textContent("#acknowledged"))?.replaceAll(",", ""));
}

/** Waits for 50 more acknowledged writes. */
async function waitForWrites(page: Page): Promise<void> {
  const goal = (await acknowledged(page)) + 50;
  await page.waitForFunction((count) => {
    const text = document.querySelector("#acknowledged")?.textContent ?? "";
    return Number(text.replaceAll(",", "")) >= count;
  }, goal);
}

test("a real cluster survives what the page does to it", { skip: withoutBrowser }, async (t) => {
  const { page, errors, shifts, cluster } = await openCluster(t);
  await waitForHeadline(page, "All three servers agree.");
  await waitForWrites(page);

  const victim = await page.getAttribute(".leader", "data-id");
  await page.click("text=Kill the leader");
  await page.waitForSelector(`.leader:not([data-id="${victim}"])`);
  await waitForWrites(page);
  assert.match((await page.textContent("#events")) ?? "", /Node \d took over in [\d.]+ s/);
  // It starts again by itself.
  await waitForHeadline(page, "All three servers agree.");
  assert.match((await page.textContent(`[data-id="${victim}"]`)) ?? "", /follows.*in step/);

  // Both at once: each starts again after 10 seconds.
  await page.evaluate(() => {
    for (const id of [1, 2]) {
      document.querySelector<HTMLElement>(`[data-id="${id}"] [data-action="kill"]`)?.click();
    }
  });
  await waitForHeadline(page, "Writes have stopped: two of three servers are missing.");
  const stopped = await acknowledged(page);
  // On a slow machine, both may have started by now.
  await page.click('#next:has-text("Start node")', { timeout: 5000 }).catch(() => {});
  await page.waitForSelector(".leader");
  await waitForWrites(page);
  assert.ok((await acknowledged(page)) > stopped);
  await waitForHeadline(page, "All three servers agree.");

  assert.equal(await page.textContent("#lost"), "0");
  assert.equal(await page.textContent("#key-count"), "0 keys", "the test's keys aren't counted");
  assert.deepEqual(await shifts(), []);
  await cluster.stop();
  await waitForHeadline(page, "This page reaches no server.");
  assert.deepEqual(errors, []);
});
