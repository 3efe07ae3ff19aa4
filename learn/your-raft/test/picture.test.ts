/** The picture in Chromium, offline. */

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { launch, PHONE, withoutBrowser } from "@holdfast/dashboard/test/browser";
import type { Browser, Page } from "playwright-core";
import { pictureFile } from "../src/picture/picture-file.ts";
import { storyOf } from "../src/story/story.ts";
import type { Subject } from "../src/subject.ts";
import type { Plan } from "../src/world/plan.ts";
import { play } from "../src/world/play.ts";
import { BUGS } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { planOf, scripted } from "./control/scripted.ts";

describe("the picture", { skip: withoutBrowser }, () => {
  let browser: Browser;
  let page: Page;
  let problems: string[];

  before(async () => {
    browser = await launch();
  });
  after(() => browser.close());
  beforeEach(async () => {
    problems = [];
    page = await browser.newPage({ offline: true });
    page.on("pageerror", ({ message }) => problems.push(message));
    page.on("console", (message) => problems.push(message.text()));
    page.on("request", (request) => problems.push(request.url()));
  });
  afterEach(async () => {
    await page.close();
    assert.deepEqual(problems, []);
  });

  async function show(subject: Subject, plan: Plan): Promise<void> {
    const run = play(subject, plan, { isWatched: true });
    await page.setContent(await pictureFile(run, storyOf(subject, run)));
  }
  const showLostVote = () =>
    show(
      control(BUGS["vote not saved"]),
      planOf(["elect", [0, 1]], ["restart", [1]], ["elect", [2, 1]]),
    );
  const texts = (selector: string) => page.locator(selector).allTextContents();
  const votes = () => texts("tr:has-text('votedFor') td");

  test("shows lanes, messages, crashes and partitions, light and dark, and fits a phone", async () => {
    await showLostVote();
    assert.deepEqual(await texts("#names b"), ["S0", "S1", "S2"]);
    const labels = await texts("#lanes text");
    for (const label of ["crash", "cut off", "RequestVote", "leads term 1"])
      assert.ok(labels.includes(label), label);
    for (const [colorScheme, ink] of [
      ["light", "rgb(26, 27, 28)"],
      ["dark", "rgb(236, 235, 232)"],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      assert.equal(await page.$eval(".cursor", (line) => getComputedStyle(line).stroke), ink);
    }
    await page.setViewportSize(PHONE);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
  });

  test("the keyboard moves the cursor, and the fields follow it", async () => {
    await showLostVote();
    assert.deepEqual(await votes(), ["0", "2", "2"]);
    await page.locator("#timeline button:has-text('crashes')").press("Enter");
    for (const [key, vote] of [
      ["ArrowLeft", "0"],
      ["ArrowRight", "-1"],
      ["p", "0"],
      ["n", "-1"],
      ["End", "2"],
      ["Home", "-1"],
    ] as const) {
      const before = await page.getAttribute(".cursor", "transform");
      await page.keyboard.press(key);
      assert.equal((await votes())[1], vote, key);
      assert.notEqual(await page.getAttribute(".cursor", "transform"), before, key);
    }
  });

  test("prints, fields and panics that look like HTML stay text", async () => {
    const html = "</script><!-- programs --><i>$&</i>&amp;";
    await show(
      scripted([
        [
          [{ kind: "print", text: "first" }],
          [
            { kind: "print", text: html },
            { kind: "fields", changed: { log: html } },
            { kind: "panic", message: html, stack: [] },
          ],
        ],
      ]),
      planOf(),
    );
    for (const id of ["#prints", "#state", "#headline"])
      assert.ok((await page.textContent(id))?.includes(html), id);
    assert.equal(await page.locator("i").count(), 0);
    await page.keyboard.press("ArrowLeft");
    assert.equal(await page.textContent("#prints"), "    1 ms  S0  first");
  });

  test("a run in which nothing happens still has its headline", async () => {
    await show(scripted([]), planOf());
    assert.match(await page.title(), /^No progress/);
  });
});
