/** The built file in Chromium, offline. */

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { launch, PHONE, withoutBrowser } from "@holdfast/dashboard/test/browser";
import type { Browser, Page } from "playwright-core";
import { VERSION } from "../src/build/page-file.ts";
import { RULES } from "../src/game/lessons.ts";
import { RUN_MS_MAX } from "../src/stage/move.ts";
import { game, play, playLesson, playRandom, stepsAfter } from "./games.ts";
import {
  follow,
  LAPTOP,
  linkOf,
  linkTo,
  openPage,
  press,
  pressUntil,
  settled,
  textOf,
  tour,
} from "./visitor.ts";

const OPENING = "Write A is acknowledged. Now try to lose it.";

/** Whether all of each element is in the window, without scrolling. */
function isInView(page: Page, selector: string): Promise<boolean> {
  return page.$$eval(selector, (all) => {
    const boxes = all.map((one) => one.getBoundingClientRect()).filter(({ width }) => width > 0);
    return (
      boxes.length > 0 &&
      boxes.every((box) => box.bottom + scrollY <= innerHeight && box.right <= innerWidth)
    );
  });
}

/** The labels of the client's answers from left to right, and those that are cut off. */
function answersDrawn(page: Page): Promise<{ answers: string[]; clipped: string[] }> {
  return page.$eval("#lanes", (lanes) => {
    const frame = lanes.getBoundingClientRect();
    const labels = Array.from(lanes.querySelectorAll("text"), (one) => ({
      text: one.textContent ?? "",
      isAnswer: one.classList.contains("answer"),
      box: one.getBoundingClientRect(),
    })).sort((one, other) => one.box.left - other.box.left);
    const clipped = labels.filter(
      ({ box }) => box.left < frame.left - 2 || box.right > frame.right + 2,
    );
    return {
      answers: labels.filter(({ isAnswer }) => isAnswer).map(({ text }) => text),
      clipped: clipped.map(({ text }) => text),
    };
  });
}

describe("the playground in a browser", { skip: withoutBrowser }, () => {
  let browser: Browser;
  let page: Page;
  /** Script errors, whatever the content policy refused, and requests for anything else. */
  const faults: string[] = [];

  before(async () => {
    browser = await launch();
    page = await browser.newPage({ offline: true });
    page.setDefaultTimeout(120_000);
    page.on("pageerror", (error) => faults.push(error.message));
    page.on("console", (line) => line.type() === "error" && faults.push(line.text()));
    page.on("request", (request) => {
      if (!/^(blob:|data:|file:.*\/playground\.html$)/.test(request.url()))
        faults.push(request.url());
    });
    await openPage(page);
  });
  beforeEach(async () => {
    await page.setViewportSize(LAPTOP);
    await page.emulateMedia({ reducedMotion: "reduce" });
    await follow(page, "");
  });
  afterEach(() => assert.deepEqual(faults.splice(0), []));
  after(() => browser?.close());

  test("the main button alone completes each lesson, by keyboard, with Node's hash", async () => {
    assert.equal(await textOf(page, "#headline"), OPENING);
    let ends = 0;
    for await (const { lesson, run } of tour(page)) {
      const isOff = run.off > 0;
      assert.equal(await linkOf(page), linkTo(run));
      assert.equal(await textOf(page, "#lost"), isOff ? "1" : "0");
      assert.equal(await page.locator("#why .mark.alarm").count(), isOff ? 1 : 0);
      const { text, url } = RULES[lesson - 1]?.source ?? assert.fail();
      assert.equal(await page.getByRole("link", { name: text }).getAttribute("href"), url);
      assert.ok(await isInView(page, "#rule code, .node"), `lesson ${lesson} is below the fold`);
      const { answers, clipped } = await answersDrawn(page);
      const ended = run.history.calls.filter(({ endAt }) => endAt !== undefined);
      assert.deepEqual(clipped, []);
      assert.equal(answers.length, ended.length, `lesson ${lesson}: ${answers}`);
      if (isOff) assert.match(answers.at(-1) ?? "", /is missing$|^B: OK$/, `lesson ${lesson}`);
      ends++;
    }
    assert.equal(ends, 2 * RULES.length);
    await press(page, "Enter");
    assert.equal(await textOf(page, "#headline"), "Those were the eight rules. Your turn.");
    await follow(page, await linkOf(page));
    assert.match(await textOf(page, "#place"), /^Challenge/);
  });

  test("after a move of the visitor's own, the main button leads back into the lesson", async () => {
    await follow(page, "lesson=3");
    await press(page, "n", "n");
    const before = await linkOf(page);

    await press(page, "1", "k");
    assert.equal(await textOf(page, "#next"), "Back to the steps of lesson 3");
    await press(page, "n");

    assert.equal(await linkOf(page), before);
  });

  test("a lesson has Node's hash when it is animated, and after a move in its past", async () => {
    const run = await playLesson(2);
    await page.emulateMedia({ reducedMotion: "no-preference" });
    await follow(page, "lesson=2");
    await page.focus("#next");
    await pressUntil(page, /^Replay/);
    assert.equal(await linkOf(page), linkTo(run));

    await page.getByRole("button", { name: "Cut off member 2" }).press("Enter");
    await settled(page);
    assert.equal(await textOf(page, "#lost"), "0");
    await press(page, "3", "u");

    const action = { kind: "unplug", target: 3 } as const;
    assert.equal(
      await linkOf(page),
      linkTo(await game.move(run, action, run.history.moves[0]?.at)),
    );
  });

  test("the link of a random game gives Node's hash, and another hash is reported", async () => {
    const link = linkTo(await playRandom(5, 3), 1234);

    await follow(page, link);
    assert.equal(await textOf(page, "#notice"), "");
    assert.equal(await linkOf(page), link);

    await follow(page, link.replace("seed=5", "seed=6").replace(VERSION, "0.0.1"));
    assert.match(await textOf(page, "#notice"), /another run.*made by Holdfast 0\.0\.1/);
  });

  test("a link opens although the page has put its own run into the address meanwhile", async () => {
    await page.evaluate(async () => {
      location.hash = "lesson=4";
      document.getElementById("copy")?.click();
      await new Promise((resolve) => addEventListener("hashchange", resolve));
    });
    await settled(page);

    assert.match(await textOf(page, "#place"), /^Lesson 4 of 8/);
  });

  test("a hostile link gives a message and a new run, and nothing of it gets into the page", async () => {
    const good = linkTo(await game.begin(1));
    const attack = "<img src=x onerror=document.title='evil'>";
    const links = [
      attack,
      good.replace(VERSION, attack),
      `${good}&evil`,
      "%",
      "evil".repeat(100_000),
    ];
    for (const link of links) {
      await follow(page, link);

      assert.match(await textOf(page, "#notice"), /^This link can’t be played: it is /);
      assert.equal(await textOf(page, "#headline"), OPENING);
      assert.doesNotMatch(`${await page.title()} ${await page.innerHTML("main")}`, /evil|<img/);
    }
  });

  test("a visitor loses a write with a switch and shortcuts, and can read the run as text", async () => {
    await page.getByRole("switch", { name: "Commit only with a majority" }).press("Space");
    await settled(page);
    assert.equal(await textOf(page, "#headline"), `Rule 1 is off. ${OPENING}`);

    await press(page, "1", "c", "w", "u", "2", "r");
    await page.getByText("The run as text").press("Enter");

    assert.equal(await textOf(page, "#headline"), "Write B was acknowledged, and it is lost.");
    assert.match(await textOf(page, "#why"), /Member 1 commits B with a copy on only one disk/);
    await page.getByText("Read at member 2: B is missing.").waitFor();
    const log = page.getByRole("group", { name: "Member 1" }).getByRole("img");
    assert.match((await log.getAttribute("aria-label")) ?? "", /3: write B, term 1, on disk/);
  });

  test("a shortcut applies to the member that has the focus, or else to the one that is asked", async () => {
    await page.getByRole("group", { name: "Member 3" }).getByRole("button").first().focus();
    await press(page, "w");
    await page.focus("#next");
    await press(page, "k");

    assert.match(await textOf(page, "#moves"), /Write B at member 3.*Kill member 3$/);
  });

  test("the slider steps by keyboard, and Play stops at the acknowledgment", async () => {
    await page.focus("#slider");
    await press(page, "Home", "ArrowRight");
    assert.equal(await textOf(page, "#headline"), "Write A is not acknowledged yet.");

    await press(page, "p");

    const opening = await game.begin(0);
    assert.equal(
      await linkOf(page),
      linkTo(opening, Math.ceil(opening.history.calls[0]?.endAt ?? 0)),
    );
  });

  test("a choice makes the decisive move, and the page says whether it was right and why", async () => {
    await follow(page, "lesson=1");
    await press(page, "n");
    assert.equal(await textOf(page, "#headline"), "Will member 1 acknowledge the write?");

    await page.getByRole("button", { name: "Yes, at once" }).click();
    await settled(page);
    assert.match(
      await textOf(page, "#reason"),
      /^Your prediction, “Yes, at once”, was wrong\. Member 1 waited/,
    );

    await pressUntil(page, /^Replay/);
    await page.getByRole("button", { name: "It is never acknowledged" }).press("Enter");
    await settled(page);
    assert.match(await textOf(page, "#reason"), /^You were right\. One disk of three/);
  });

  test("an arrow shows the fields of its message under the pointer, and with the focus", async () => {
    const arrows = page.locator("#lanes [data-flight]");
    const fields = page.getByRole("tooltip");

    await arrows.nth(1).hover();
    assert.match(await fields.ariaSnapshot(), /AppendEntries term 1 leaderId 1 prevLogIndex 1 /);
    await page.hover("#headline");
    assert.ok(await fields.isHidden());

    await page.getByRole("group", { name: "Member 3" }).getByRole("button").last().focus();
    await press(page, "Tab", "ArrowRight", "ArrowRight");
    assert.match(await fields.ariaSnapshot(), /AppendEntries reply term 1 success true/);
    await press(page, "Escape");
    assert.ok(await fields.isHidden());
  });

  test("the link to a rule's source opens its function, with the line marked", async () => {
    await follow(page, "lesson=8");

    await page.getByRole("button", { name: /following\.ts:\d+$/ }).click();

    assert.match(await textOf(page, "#source[open] pre"), /^function appendEntries\(/);
    assert.equal(await textOf(page, "#source mark"), "if (!log.matches(prevIndex, prevTerm)) {");
    await press(page, "Escape");
  });

  test("a grayed button and a lost election say why nothing has happened", async () => {
    const before = await linkOf(page);

    await press(page, "1", "t");
    assert.match(await textOf(page, "#notice"), /a leader has no election timer/);
    assert.equal(await linkOf(page), before);

    await press(page, "c", "2", "t");
    assert.match(await textOf(page, "#notice"), /Member 3 refused, having heard from a leader/);
  });

  test("the members run for the whole ten minutes, and then still take a write", async () => {
    const opening = await game.begin(0);
    const late = RUN_MS_MAX - 1000;

    await follow(page, linkTo({ ...opening, history: { ...opening.history, end: late } }));
    await press(page, "w", "p");

    assert.equal(await textOf(page, "#acknowledged"), "2");
    assert.doesNotMatch(await textOf(page, "#rows"), /stopped|_/);
    await press(page, "p");
    assert.match(await textOf(page, "#notice"), /Rewind, or start over/);
  });

  test("the browser's Back button undoes Start over", async () => {
    await press(page, "w", "2", "k");
    const before = await linkOf(page);

    await page.click("#restart");
    await settled(page);
    assert.match(await textOf(page, "#notice"), /To undo that, go back/);
    assert.notEqual(await linkOf(page), before);
    await page.goBack();

    await page.getByRole("button", { name: "Kill member 2" }).waitFor();
    assert.equal(await linkOf(page), before);
  });

  test("a long log says how many entries it doesn't show", async () => {
    const writes = Array.from({ length: 6 }, () => ["write", 1] as const);

    await follow(page, linkTo(await play(await game.begin(0), ["cut-off", 3], ...writes)));

    const signs = await page.$$eval(".node .cells:visible", (all) =>
      all.map((one) => getComputedStyle(one, "::before").content),
    );
    assert.deepEqual(signs, ['"+3"', '"+3"', '"+2"']);
  });

  test("on a phone a notice covers no button, and a pre-vote's answer is not a vote", async () => {
    await page.setViewportSize(PHONE);

    await press(page, "1", "c", "2", "t");

    const notice = (await page.locator("#notice").boundingBox()) ?? assert.fail();
    const buttons = (await page.locator("#stage").boundingBox()) ?? assert.fail();
    assert.ok(notice.y >= 0 && notice.y + notice.height <= buttons.y);
    await page.getByRole("button", { name: "3 → 2: would refuse" }).click();
    assert.match(await page.getByRole("tooltip").ariaSnapshot(), /wouldVote false.*not a vote/s);
  });

  test("on a phone all members are on the first screen, also the five of Figure 8", async () => {
    await page.setViewportSize(PHONE);
    for (const lesson of [6, 8]) {
      for (const run of await stepsAfter(await game.begin(lesson))) {
        await follow(page, linkTo(run));

        assert.ok(await isInView(page, ".node, .step button"), await textOf(page, "#next"));
      }
    }
  });

  test("on a phone a tap shows the fields of a message, and the buttons of a member", async () => {
    await page.setViewportSize(PHONE);

    await page.getByRole("button", { name: "1 → 2: AppendEntries A" }).click();
    assert.match(await page.getByRole("tooltip").ariaSnapshot(), /entries \[A \(term 1\)\]/);
    await page.getByText("Member 3", { exact: true }).click();
    await page.getByRole("button", { name: "Kill" }).click();

    await page.getByRole("button", { name: "Kill member 3" }).waitFor();
  });

  test("on a phone nothing is wider than the screen, and links can be cut", async () => {
    await page.setViewportSize(PHONE);
    await follow(page, linkTo(await playLesson(3)));

    await page.getByRole("button", { name: "Cut link 2–3" }).click();

    await page.getByRole("button", { name: "Cut the link between members 2 and 3" }).waitFor();
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
  });
});
