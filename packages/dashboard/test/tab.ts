/**
 * Opens pages in Chromium, and notes what must not happen on them. All tests of a process use one
 * tab, as a new one costs more than most of them do.
 */

import { after, type TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import { DESKTOP, launch } from "./browser.ts";

const WAIT_MAX_MS = 120_000;

export interface VisitOptions {
  readonly viewport?: { readonly width: number; readonly height: number };
  /** Reduced motion: the page draws once a second. Not for tests of drawing or of layout shifts. */
  readonly isStill?: boolean;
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

let browser: Browser | undefined;
let tab: Page | undefined;
let errors: string[] = [];
after(() => browser?.close());

/** Opens a page in place of the one before. */
export async function visit(
  t: TestContext,
  url: string,
  { viewport = DESKTOP, isStill = false }: VisitOptions = {},
): Promise<Visit> {
  tab ??= await openTab();
  const page = tab;
  // It stays open while the next test starts its servers.
  t.after(() => setStill(page, true));
  page.setDefaultTimeout(WAIT_MAX_MS);
  await Promise.all([
    page.setViewportSize(viewport),
    setStill(page, isStill),
    page.mouse.move(0, 0),
  ]);
  errors = [];
  await page.goto(url);
  const shifts = (): Promise<readonly string[]> =>
    page.evaluate(() => (globalThis as unknown as { shifts: readonly string[] }).shifts);
  return { page, errors, shifts };
}

export async function setStill(page: Page, isStill: boolean): Promise<void> {
  await page.emulateMedia({ reducedMotion: isStill ? "reduce" : "no-preference" });
}

async function openTab(): Promise<Page> {
  browser ??= await launch();
  const page = await browser.newPage();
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
  return page;
}
