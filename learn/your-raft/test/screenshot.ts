/**
 * Makes the README's picture from the control with a planted bug.
 * Usage: `node learn/your-raft/dist/test/screenshot.js docs/your-raft.png`.
 */

import process from "node:process";
import { launch } from "@holdfast/dashboard/test/browser";
import { pictureFile } from "../src/picture/picture-file.ts";
import { storyOf } from "../src/story/story.ts";
import { play } from "../src/world/play.ts";
import { BUGS } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { FIGURE_8 } from "./control/scripted.ts";

const subject = control(BUGS["Figure 8"]);
const run = play(subject, FIGURE_8, { isWatched: true });
const browser = await launch();
const page = await browser.newPage({
  viewport: { width: 1366, height: 768 },
  deviceScaleFactor: 1.5,
});
await page.setContent(await pictureFile(run, storyOf(subject, run)));
await page.locator("#timeline button:has-text('commitIndex')").first().click();
await page.screenshot({ path: process.argv[2] ?? "your-raft.png", fullPage: true });
await browser.close();
