/**
 * Takes pictures of the page in all states:
 * `node packages/dashboard/dist/test/screenshots.js DIR [WORD]`.
 * WORD selects pictures by a part of their name, such as `healthy` or `-390`.
 */

import { mkdirSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import type { Browser } from "playwright-core";
import { launch } from "./browser.ts";
import { openScene, SCENES } from "./scenes.ts";

const SIZES = [
  { width: 1440, height: 900 },
  { width: 1024, height: 768 },
  { width: 390, height: 844 },
];
const SCHEMES = ["dark", "light"] as const;
const SETTLE_MS = 700;
/** Until the page notices trouble that begins while it's open. */
const NOTICE_MS = 3500;

const [dir = "screenshots", word = ""] = process.argv.slice(2);
mkdirSync(dir, { recursive: true });
const browser = await launch();
for (const name of Object.keys(SCENES)) {
  for (const size of SIZES) {
    for (const scheme of SCHEMES) {
      const file = `${name}-${size.width}-${scheme}.png`;
      if (file.includes(word)) await take(browser, { name, size, scheme, file });
    }
  }
}
await browser.close();

interface Picture {
  readonly name: string;
  readonly size: { readonly width: number; readonly height: number };
  readonly scheme: "dark" | "light";
  readonly file: string;
}

async function take(from: Browser, { name, size, scheme, file }: Picture): Promise<void> {
  const server = await openScene(name);
  const isPhone = size.width < 720;
  const page = await from.newPage({
    viewport: size,
    colorScheme: scheme,
    deviceScaleFactor: isPhone ? 2 : 1,
  });
  page.on("pageerror", (error) => console.error(`${file}: ${error.message}`));
  page.on("console", (line) => line.type() === "error" && console.error(`${file}: ${line.text()}`));
  await page.goto(server.url);
  await page.waitForTimeout(SETTLE_MS);
  const scene = SCENES[name];
  scene?.whenShown?.(server);
  if (scene?.click !== undefined) {
    await page.click(scene.click);
    await page.waitForTimeout(SETTLE_MS);
  }
  if (scene?.isSlow) await page.waitForTimeout(NOTICE_MS);
  await page.screenshot({ path: path.join(dir, file), fullPage: isPhone });
  await page.close();
  server.close();
  console.log(file);
}
