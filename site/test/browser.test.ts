/** `npm run test:site`: builds the site below a base path, and reads it in Chromium. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launch, PHONE, POLL, withoutBrowser } from "@holdfast/web/test/browser";
import type { Browser, Page } from "playwright-core";
import { readProject } from "../../tools/dist/src/project.js";
import { buildSite } from "../../tools/dist/src/site/build.js";
import { sectionsOf } from "../../tools/dist/src/site/contents.js";
import { serveSite } from "../../tools/dist/src/site/serve.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const BASE = "/some/path/";
const LAPTOP = { width: 1366, height: 768 };

describe("the site in a browser", { skip: withoutBrowser }, () => {
  let out: string;
  let server: Server;
  let home: string;
  let browser: Browser;
  let page: Page;
  /** Script errors, missing files, and requests to other hosts. */
  const faults: string[] = [];

  before(async () => {
    out = mkdtempSync(path.join(tmpdir(), "holdfast-site-"));
    await buildSite({ root: ROOT, out, base: BASE, repository: undefined });
    ({ server, url: home } = await serveSite(out, BASE, 0));
    browser = await launch();
    page = await browser.newPage({ reducedMotion: "reduce" });
    page.setDefaultTimeout(120_000);
    page.on("pageerror", (error) => faults.push(error.message));
    page.on("console", (line) => line.type() === "error" && faults.push(line.text()));
    page.on("request", (request) => {
      const url = request.url();
      if (!url.startsWith(home) && !/^(blob|data):/.test(url)) faults.push(url);
    });
  });
  beforeEach(() => page.setViewportSize(LAPTOP));
  afterEach(() => assert.deepEqual(faults.splice(0), []));
  after(async () => {
    await browser?.close();
    server?.close();
    rmSync(out, { recursive: true, force: true });
  });

  /** Waits until the scripts have taken over the page: only then do its buttons work. */
  async function visit(address: string): Promise<void> {
    await page.goto(home + address);
    await page.waitForFunction("document.querySelector('#app').__vue_app__", undefined, POLL);
  }

  /** The router changes the address first, and the content once it has loaded it. */
  async function arrivalAt(address: string): Promise<void> {
    await page.locator(`.vp-doc[class*="${address.replaceAll("/", "_")}"]`).waitFor();
  }

  const link = (name: string) => page.getByRole("link", { name, exact: true }).first();

  test("the home page leads to the guide, whose sidebar and next page follow the index", async () => {
    await visit("");
    await link("Get started").click();
    await arrivalAt("guide/start");
    const sections = sectionsOf(readProject(ROOT));
    assert.deepEqual(
      await page.locator(".VPSidebar .text").allTextContents(),
      sections.flatMap(({ title, pages }) => [title, ...pages.map((one) => one.title)]),
    );

    await page.locator(".pager-link.next").click();
    await arrivalAt("guide/how-it-works");
    assert.equal(await page.locator(".VPSidebar .is-active").textContent(), "How it works");
  });

  test("the first screen has the README's command to install", async () => {
    await visit("");
    const command = page.locator(".install code");
    const { y, height } = (await command.boundingBox()) ?? assert.fail();
    assert.ok(y + height < LAPTOP.height);
    const readme = readFileSync(path.join(ROOT, "README.md"), "utf8");
    assert.equal(await command.textContent(), /^npm install \S+/m.exec(readme)?.[0]);
  });

  test("the search finds a section of the guide by its words", async () => {
    await visit("");
    await page.getByRole("button", { name: "Search" }).click();
    await page.locator("#localsearch-input").fill("fencing token");
    await page.locator(`.result[href="${BASE}guide/locks.html#fencing-tokens"]`).click();
    await page.locator(".VPDoc #fencing-tokens").waitFor();
  });

  test("the switch turns the site dark, with its pictures, and the choice is kept", async () => {
    const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    await visit("");
    assert.equal(await background(), "rgb(255, 255, 255)");

    await page.getByRole("switch").first().click();
    await page.locator("html.dark").waitFor();
    assert.equal(await page.locator("img.dark-only:visible").count(), 2);
    assert.equal(await page.locator("img.light-only:visible").count(), 0);
    await visit("changelog.html");
    assert.equal(await background(), "rgb(18, 19, 20)");
  });

  test("on a phone the menu opens the sidebar, and no page scrolls sideways", async () => {
    await page.setViewportSize(PHONE);
    await visit("guide/start.html");
    await page.getByRole("button", { name: "Menu" }).click();
    await page.locator(".VPSidebar").getByText("How it works").click();
    await arrivalAt("guide/how-it-works");

    const addresses = await page
      .locator(".VPSidebar a.link")
      .evaluateAll((links) => links.map((one) => (one as HTMLAnchorElement).href));
    assert.ok(addresses.length > 50, `only ${addresses.length} pages`);
    // Without scripts the pages have the same layout, and load much faster.
    const still = await browser.newPage({ viewport: PHONE, javaScriptEnabled: false });
    const tooWide: string[] = [];
    for (const address of [home, `${home}source/packages/raft/src/log.ts.html`, ...addresses]) {
      assert.equal((await still.goto(address))?.status(), 200, address);
      const width = await still.evaluate(() => document.documentElement.scrollWidth);
      if (width > PHONE.width) tooWide.push(`${address}: ${width}`);
    }
    assert.deepEqual(tooWide, []);
  });

  test("the paper map leads to the source of a rule", async () => {
    await visit("paper-map.html");
    await link("election.ts").click();
    await page.getByRole("heading", { name: "packages/raft/src/election.ts" }).waitFor();
    assert.match((await page.locator("main").textContent()) ?? "", /§5\.2/);
  });

  test("the playground opens from its guide, runs, and leads back", async () => {
    await visit("guide/playground.html");
    await link("Open the playground").click();
    const acknowledged = (count: string) => page.locator(`#acknowledged:text-is("${count}")`);
    await acknowledged("1").waitFor();
    await page.locator("#write").click();
    await acknowledged("2").waitFor();

    await link("Holdfast").click();
    await page.locator(".VPHero").waitFor();
  });
});
