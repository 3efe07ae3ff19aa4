/**
 * Takes the README's picture of a job's history, from made-up runs:
 * `node packages/dashboard/dist/test/readme-picture.js docs`.
 */

import assert from "node:assert/strict";
import path from "node:path";
import process from "node:process";
import { launch } from "./browser.ts";
import { openScene } from "./scenes.ts";

/** This leaves out the dialog's rounded border. */
const INSET = 8;
/** The picture ends below the first failure. */
const HEIGHT = 430;

const [dir = "."] = process.argv.slice(2);
const [browser, server] = [await launch(), await openScene("runs")];
for (const colorScheme of ["dark", "light"] as const) {
  const viewport = { width: 1200, height: 800 };
  const page = await browser.newPage({ viewport, colorScheme, deviceScaleFactor: 2 });
  await page.goto(server.url);
  await page.click("#lines tr:has-text('invoices') .bars:has(i)");
  await page.waitForSelector("#job-history tbody tr");
  const { x, y, width } = (await page.locator("#job-history").boundingBox()) ?? assert.fail();
  const clip = { x: x + INSET, y: y + INSET, width: width - 2 * INSET, height: HEIGHT };
  await page.screenshot({ path: path.join(dir, `job-history-${colorScheme}.png`), clip });
  await page.close();
}
server.close();
await browser.close();
