/** Finds and starts Chromium. */

import { existsSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { type Browser, chromium } from "playwright-core";

/** The first has no user interface to draw, and needs less CPU time. */
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
const MISSING = "There is no Chromium on PATH (Debian: apt-get install chromium)";
/** Chromium makes no requests of its own. */
const OFFLINE = [
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

export const DESKTOP = { width: 1440, height: 900 };
export const PHONE = { width: 390, height: 844 };

/** For `waitForFunction`, which would otherwise have Chromium render every frame. */
export const POLL = { polling: 100 };

/** For the option `skip`. */
export const withoutBrowser: string | false = findChromium() === undefined && "no Chromium";

/** Starts a Chromium on PATH. Rejects if there is none. */
export async function launch(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error(MISSING);
  // Without a graphics card, Chromium would emulate one.
  const args = ["--disable-gpu", "--disable-software-rasterizer"];
  return await chromium.launch({ executablePath, args: [...args, ...OFFLINE] });
}

function findChromium(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(path.delimiter);
  const places = NAMES.flatMap((name) => folders.map((folder) => path.join(folder, name)));
  return places.find((place) => existsSync(place));
}
