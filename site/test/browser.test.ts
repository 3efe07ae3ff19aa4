/** `npm run test:site`: builds the site below a base path, and reads it in Chromium. */

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { launch, PHONE, POLL, withoutBrowser } from "@holdfast/dashboard/test/browser";
import { disturb } from "@holdfast/dashboard/test/network";
import type { Browser, Page } from "playwright-core";
import { readProject } from "../../tools/dist/src/project.js";
import { buildSite } from "../../tools/dist/src/site/build.js";
import { sectionsOf } from "../../tools/dist/src/site/contents.js";
import { serveSite } from "../../tools/dist/src/site/serve.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const BASE = "/some/path/";
const LAPTOP = { width: 1366, height: 768 };

/** Runs in the page, and returns the names in its tables that take several lines. */
function brokenNames(): string[] {
  const all = [...document.querySelectorAll("td code")];
  const broken = all.filter((one) => one.getClientRects().length > 1);
  return broken.map((one) => one.textContent ?? "").filter((text) => /^\w+$/.test(text));
}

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

  test("the address of a page that has moved leads to its section", async () => {
    for (const [from, to] of [
      ["reference/disk-format.html#snapshots", "internals/disk-format.html#snapshots"],
      ["reference/locks.html#marks", "guide/locks.html#tasks-that-run-once"],
    ] as const) {
      await page.goto(new URL(BASE + from, page.url()).href, { waitUntil: "commit" });
      await page.waitForURL(`**${BASE}${to}`);
      await page.locator(`.VPDoc #${to.split("#")[1]}`).waitFor();
    }
  });

  test("the search finds a section of the guide by its words", async () => {
    await visit("");
    await page.getByRole("button", { name: "Search" }).click();
    await page.locator("#localsearch-input").fill("fencing token");
    await page.locator(`.result[href="${BASE}guide/locks.html#fencing-tokens"]`).click();
    await page.locator(".VPDoc #fencing-tokens").waitFor();
  });

  test("the search finds a page by words that its text lacks", async () => {
    const file = path.join(ROOT, "site/.vitepress/search-words.json");
    const routes = Object.keys(JSON.parse(readFileSync(file, "utf8")));
    const guide = readdirSync(path.join(ROOT, "docs/guide")).map((name) => `guide/${name}`);
    const lacking = guide.filter((route) => !routes.includes(route));
    const gone = routes.filter(
      (route) => !existsSync(path.join(out, route.replace(/md$/, "html"))),
    );
    assert.deepEqual({ lacking, gone }, { lacking: [], gone: [] });

    await visit("");
    await page.getByRole("button", { name: "Search" }).click();
    for (const [words, name] of [
      ["mutex", "locks"],
      ["crontab", "schedules"],
      ["distributed lock", "locks"],
      ["k8s", "containers"],
      ["locking", "locks"],
    ] as const) {
      await page.locator("#localsearch-input").fill(words);
      await page.locator(`li:first-child > .result[href^="${BASE}guide/${name}.html"]`).waitFor();
    }
  });

  test("a section keeps its place when the pictures arrive, so links land on it", async (t) => {
    for (const address of ["", "guide/how-it-works.html"]) {
      const pictures = await disturb(t, page, /\.(png|svg)$/, "slow");
      await page.goto(home + address, { waitUntil: "domcontentloaded" });
      await page.waitForFunction("document.querySelector('#app').__vue_app__", undefined, POLL);
      const placeOfLastSection = (): Promise<number> =>
        page.evaluate(async () => {
          await Promise.allSettled([...document.fonts].map((font) => font.load()));
          const heading = [...document.querySelectorAll(".vp-doc h2")].at(-1);
          return Math.round((heading?.getBoundingClientRect().y ?? Number.NaN) + scrollY);
        });
      const before = await placeOfLastSection();

      pictures.end();
      await page.waitForLoadState("load");

      assert.ok(Math.abs((await placeOfLastSection()) - before) <= 2, address);
    }
  });

  test("the copy button of a console block takes only its commands", async () => {
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await visit("guide/start.html");
    const block = page.locator("div.language-console").first();
    const lines = await block.locator(".line").allTextContents();
    const commands = lines.filter((line) => line.startsWith("$ ")).map((line) => line.slice(2));
    assert.ok(commands.length > 0 && commands.length < lines.length);

    await block.hover();
    await block.locator("button.copy").click();

    await block.locator(".copied").waitFor({ state: "attached" });
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), commands.join("\n"));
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

  test("on a phone the menu opens the sidebar, no page scrolls sideways, and no table breaks a name", async () => {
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
    const broken: string[] = [];
    for (const address of [home, `${home}source/packages/raft/src/log.ts.html`, ...addresses]) {
      assert.equal((await still.goto(address))?.status(), 200, address);
      const width = await still.evaluate(() => document.documentElement.scrollWidth);
      if (width > PHONE.width) tooWide.push(`${address}: ${width}`);
      broken.push(...(await still.evaluate(brokenNames)));
    }
    assert.deepEqual({ tooWide, broken }, { tooWide: [], broken: [] });
  });

  test("the paper map leads to the source of a rule", async () => {
    await visit("paper-map.html");
    await link("election.ts").click();
    await page.getByRole("heading", { name: "packages/raft/src/election.ts" }).waitFor();
    assert.match((await page.locator("main").textContent()) ?? "", /§5\.2/);
  });

  test("the playground opens from its guide, runs, and leads back", async () => {
    await visit("learn/playground.html");
    await link("Open the playground").click();
    const acknowledged = (count: string) => page.locator(`#acknowledged:text-is("${count}")`);
    await acknowledged("1").waitFor();
    await page.locator("#write").click();
    await acknowledged("2").waitFor();

    await link("Holdfast").click();
    await page.locator(".VPHero").waitFor();
  });
});
