/** The page on a real cluster, used like a person would: break it, and watch it recover. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ClusterView, ServerView } from "@holdfast/server";
import { eventually, firstEvent, freeBasePort, startCli, tmpDir } from "@holdfast/testkit";
import type { Page } from "playwright-core";
import { POLL, withoutBrowser } from "./browser.ts";
import { setStill, visit } from "./tab.ts";

/** For each step. Machines in CI may be slow. */
const STEP_MS = 60_000;

async function openCluster(t: TestContext) {
  const flags = ["--write-test", `--port=${await freeBasePort(3)}`, `--dir=${tmpDir(t)}`];
  // Killed, it would leave its servers to end by themselves, while their directory is removed.
  t.after(() => cluster.kill("SIGINT"));
  const cluster = startCli(t, ["cluster", ...flags]);
  const [, url = ""] = await cluster.prints(/open (http:\S+) in a browser/);
  const one = await visit(t, url);
  one.page.setDefaultTimeout(STEP_MS);
  return { ...one, cluster, url };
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
  await page.waitForFunction(
    (count) => {
      const text = document.querySelector("#acknowledged")?.textContent ?? "";
      return Number(text.replaceAll(",", "")) >= count;
    },
    goal,
    POLL,
  );
}

test("a real cluster survives what the page does to it", { skip: withoutBrowser }, async (t) => {
  const { page, errors, shifts, cluster, url } = await openCluster(t);
  await waitForHeadline(page, "All three members agree.");
  await waitForWrites(page);

  await page.click("text=Kill the leader");
  const view = () => firstEvent<ClusterView>(`${url}/live`, "view");
  let killed: ServerView | undefined;
  await eventually("it is killed", async () => {
    killed = (await view()).servers.find(({ process }) => process === "killed");
    return killed !== undefined;
  });
  assert.ok(killed !== undefined);
  // Not looked up before the click: a busy machine may elect another leader in between.
  const victim = `${killed.id}`;
  const victimIn = ({ servers }: ClusterView) => servers.find(({ id }) => `${id}` === victim);
  assert.ok((killed.startsInMs ?? 20_000) <= 10_000, `starts in ${killed.startsInMs} ms`);
  assert.equal(`${killed.status?.id}`, victim, "its last status is still known");
  await page.waitForSelector(`.leader:not([data-id="${victim}"])`);
  const goal = (await acknowledged(page)) + 100;
  await waitForWrites(page);
  assert.match((await page.textContent("#events")) ?? "", /Member \d took over in [\d.]+ s/);
  // It starts again by itself. Drawing would be most of the work until then.
  await setStill(page, true);
  await waitForHeadline(page, "All three members agree.");
  await setStill(page, false);
  assert.match((await page.textContent(`[data-id="${victim}"]`)) ?? "", /follows.*in step/);
  await eventually("writes go on, and the killed server applies them", async () => {
    const now = await view();
    const { process, status } = victimIn(now) ?? {};
    return (
      process === "running" && Math.min(status?.applied ?? 0, now.test?.acknowledged ?? 0) > goal
    );
  });

  // Both at once: each starts again after 10 seconds.
  await page.evaluate(() => {
    for (const id of [1, 2]) {
      document.querySelector<HTMLElement>(`[data-id="${id}"] [data-action="kill"]`)?.click();
    }
  });
  await waitForHeadline(page, "Writes have stopped: two of three members are missing.");
  const stopped = await acknowledged(page);
  // On a slow machine, both may have started by now.
  await page.click('#next:has-text("Start node")', { timeout: 5000 }).catch(() => {});
  await page.waitForSelector(".leader");
  await waitForWrites(page);
  assert.ok((await acknowledged(page)) > stopped);
  await page.evaluate(() => {
    for (const button of document.querySelectorAll<HTMLElement>('[data-action="start"]'))
      button.click();
  });
  await waitForHeadline(page, "All three members agree.");

  assert.equal(await page.textContent("#lost"), "0");
  assert.equal(await page.textContent("#key-count"), "0 keys", "the test's keys aren't counted");
  assert.match((await page.textContent("#keys")) ?? "", /The write test's keys aren't counted/);
  assert.deepEqual(await shifts(), []);
  const { test: writes } = await view();
  assert.deepEqual([writes?.lost, writes?.isRunning], [0, true]);
  assert.deepEqual(await cluster.kill("SIGINT"), { code: 0, signal: null });
  await waitForHeadline(page, "This page reaches no member.");
  assert.deepEqual(errors, []);
});
