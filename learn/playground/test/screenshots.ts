/**
 * Takes pictures of the first screen, and of each lesson at its questions, their answers and its
 * ends. Usage: `node learn/playground/dist/test/screenshots.js FOLDER [PATTERN-OF-NAMES]`.
 */

import path from "node:path";
import process from "node:process";
import { launch, PHONE } from "@holdfast/dashboard/test/browser";
import type { Run } from "../src/game/game.ts";
import { RULES } from "../src/game/lessons.ts";
import { openQuestion } from "../src/story/prediction.ts";
import { game, stepsAfter } from "./games.ts";
import { follow, LAPTOP, linkTo, openPage, settled } from "./visitor.ts";

interface Picture {
  readonly title: string;
  readonly run: Run;
  /** The picture shows what follows the first choice of the run's question. */
  readonly isAnswered?: boolean;
}

const [folder = "screenshots", only = ""] = process.argv.slice(2);

function picturesOf(name: string, runs: readonly Run[]): readonly Picture[] {
  const asking = runs.filter((run) => openQuestion(run, run.history.end) !== undefined);
  return asking.flatMap((run, k) => [
    { title: `${name}-${k === 0 ? "a-question" : "c-end"}`, run },
    { title: `${name}-${k === 0 ? "b-answer" : "d-replay"}`, run, isAnswered: true },
  ]);
}

const pictures: Picture[] = [{ title: "opening", run: await game.begin(0) }];
for (const [k, { otherEnding }] of RULES.entries()) {
  const run = await game.begin(k + 1);
  pictures.push(...picturesOf(`lesson-${k + 1}`, await stepsAfter(run)));
  if (otherEnding === undefined) continue;
  pictures.push(...picturesOf(`lesson-${k + 1}e`, await stepsAfter(await game.branch(run))));
}

const browser = await launch();
const page = await browser.newPage({ reducedMotion: "reduce" });
await openPage(page);
for (const viewport of [LAPTOP, PHONE]) {
  for (const colorScheme of ["light", "dark"] as const) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    for (const { title, run, isAnswered } of pictures) {
      const name = `${title}-${viewport.width}-${colorScheme}.png`;
      if (!new RegExp(only).test(name)) continue;
      await follow(page, linkTo(run));
      if (isAnswered) await page.locator("#choices button").first().press("Enter");
      await settled(page);
      await page.screenshot({ path: path.join(folder, name) });
    }
  }
}
await browser.close();
