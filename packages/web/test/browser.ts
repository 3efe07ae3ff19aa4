/** Opens pages in Chromium, and notes what must not happen on them. */

import { existsSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import type { TestContext } from "node:test";
import { type Browser, type BrowserContext, chromium, type Page } from "playwright-core";

/** The first has no user interface to draw, and needs half of the CPU time. */
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
const MISSING = "There is no Chromium on PATH (Debian: apt-get install chromium)";
const WAIT_MAX_MS = 20_000;

export const DESKTOP = { width: 1440, height: 900 };
export const PHONE = { width: 390, height: 844 };

/** Why tests need no browser here. In CI they fail without one, so this is always false there. */
export const withoutBrowser: string | false =
  findChromium() === undefined && process.env["CI"] === undefined && MISSING;

/** Starts a Chromium on PATH. Rejects if there is none. */
export async function launch(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error(MISSING);
  // Without a graphics card, Chromium would emulate one.
  const args = ["--disable-gpu", "--disable-software-rasterizer"];
  return await chromium.launch({ executablePath, args });
}

function findChromium(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(path.delimiter);
  const places = NAMES.flatMap((name) => folders.map((folder) => path.join(folder, name)));
  return places.find((place) => existsSync(place));
}

export interface Visit {
  readonly page: Page;
  /** Script errors, and whatever the content policy refused. */
  readonly errors: readonly string[];
  /** Everything that has moved by itself, with its size and places. */
  readonly shifts: () => Promise<readonly string[]>;
}

/** Not yet in the types of the DOM. */
interface LayoutShift {
  readonly sources: readonly {
    readonly node: Node | null;
    readonly previousRect: DOMRectReadOnly;
    readonly currentRect: DOMRectReadOnly;
  }[];
}

/** Pages are tabs of one window, as each takes Chromium seconds. A blank tab keeps it open. */
async function windowOf(browser: Browser): Promise<BrowserContext> {
  const context = browser.contexts()[0] ?? (await browser.newContext());
  if (context.pages().length === 0) await context.newPage();
  return context;
}

/** Opens a page. The end of the test closes it. */
export async function visit(
  t: TestContext,
  browser: Browser | undefined,
  url: string,
  viewport: { readonly width: number; readonly height: number } = DESKTOP,
): Promise<Visit> {
  if (browser === undefined) throw new Error(MISSING);
  const page = await (await windowOf(browser)).newPage();
  t.after(() => page.close());
  await page.setViewportSize(viewport);
  page.setDefaultTimeout(WAIT_MAX_MS);
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (line) => {
    const isNetwork = line.text().startsWith("Failed to load resource");
    if (line.type() === "error" && !isNetwork) errors.push(line.text());
  });
  await page.addInitScript(() => {
    const shifts: string[] = [];
    Object.assign(globalThis, { shifts });
    const placeOf = ({ x, y, width, height }: DOMRectReadOnly) => [x, y, width, height].join(" ");
    new PerformanceObserver((list) => {
      for (const entry of list.getEntries() as unknown as readonly LayoutShift[]) {
        for (const { node, previousRect, currentRect } of entry.sources) {
          const what = node instanceof Element ? node.outerHTML.slice(0, 80) : node?.textContent;
          shifts.push(`${what}: ${placeOf(previousRect)} to ${placeOf(currentRect)}`);
        }
      }
    }).observe({ type: "layout-shift", buffered: true });
  });
  await page.goto(url);
  const shifts = (): Promise<readonly string[]> =>
    page.evaluate(() => (globalThis as unknown as { shifts: readonly string[] }).shifts);
  return { page, errors, shifts };
}
