/** Uses the page in a browser as a visitor does, by keyboard. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { pageFile, VERSION } from "../src/build/page-file.ts";
import type { Run } from "../src/game/game.ts";
import { RULES } from "../src/game/lessons.ts";
import { formatLink } from "../src/game/link.ts";
import { game, playLesson, workers } from "./games.ts";

/** The part of Playwright's `Page` that is used here, which Firefox gets by another driver. */
export interface Tab {
  goto(url: string): Promise<unknown>;
  evaluate<R>(run: (text: string) => R | Promise<R>, text: string): Promise<R>;
  readonly keyboard: { press(key: string): Promise<void> };
}

/** The smallest screen of a common laptop. */
export const LAPTOP = { width: 1366, height: 768 };

export const html = await pageFile(workers);

/** Opens the page from a file, which lasts as long as this process. */
export async function openPage(page: Tab): Promise<void> {
  const folder = mkdtempSync(path.join(tmpdir(), "holdfast-playground-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const file = path.join(folder, "playground.html");
  writeFileSync(file, html);
  await page.goto(pathToFileURL(file).href);
  await settled(page);
}

/** Waits until the page has drawn all that it was asked for. */
export async function settled(page: Tab): Promise<void> {
  await page.evaluate(async (id) => {
    while (document.getElementById(id)?.getAttribute("aria-busy") !== "false") {
      await new Promise((resolve) => window.requestAnimationFrame(resolve));
    }
  }, "words");
}

export async function press(page: Tab, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    await page.keyboard.press(key);
    await settled(page);
  }
}

/** Presses the main button, which has the focus, until its label matches. */
export async function pressUntil(page: Tab, label: RegExp): Promise<void> {
  for (let presses = 0; presses < 20; presses++) {
    if (label.test(await textOf(page, "#next"))) return;
    await press(page, "Enter");
  }
  throw new Error(`The main button never says ${label}: ${await textOf(page, "#words")}`);
}

export async function textOf(page: Tab, selector: string): Promise<string> {
  return await page.evaluate(
    (one) => document.querySelector(one)?.textContent?.trim() ?? "",
    selector,
  );
}

/** Goes to a link of the page that is open. */
export async function follow(page: Tab, link: string): Promise<void> {
  await page.evaluate(
    (hash) =>
      new Promise<void>((resolve) => {
        history.replaceState(null, "", "#elsewhere");
        addEventListener("hashchange", () => resolve(), { once: true });
        location.hash = hash;
      }),
    link,
  );
  await settled(page);
}

export function linkTo(run: Run, at: number = run.history.end): string {
  return formatLink(VERSION, run, at);
}

/** The link of what the page shows, which it puts into its address when it is copied. */
export async function linkOf(page: Tab): Promise<string> {
  return await page.evaluate((id) => {
    document.getElementById(id)?.click();
    return location.hash.slice(1);
  }, "copy");
}

/**
 * Plays from the first screen through all lessons with the main button alone. Yields when a lesson
 * has ended with its rule off, and again after its replay.
 */
export async function* tour(page: Tab): AsyncGenerator<{ lesson: number; run: Run }> {
  await page.evaluate((id) => document.getElementById(id)?.focus(), "next");
  for (let lesson = 1; lesson <= RULES.length; lesson++) {
    const run = await playLesson(lesson);
    await pressUntil(page, new RegExp(`lesson ${lesson}$`));
    await press(page, "Enter");
    await pressUntil(page, /^Replay/);
    yield { lesson, run };
    await press(page, "Enter");
    yield { lesson, run: await game.switchOff(run, 0) };
  }
}
