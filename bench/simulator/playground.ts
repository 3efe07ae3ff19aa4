/** The playground in Chromium: the time from a click to the first frame that shows its move. */

import { DESKTOP, launch } from "@holdfast/dashboard/test/browser";
import { follow, openPage, settled } from "@holdfast/playground/test/visitor";
import type { Page } from "playwright-core";
import { grouped, handOver, printTable } from "../harness/report.ts";
import { median, quantile } from "../harness/statistics.ts";

const ROUNDS = 15;
/** A visitor takes longer than this between two clicks. */
const THINK_MS = 700;

const MINUTE = Array.from({ length: 6 }, (_, k) => {
  const [id, other] = [(k % 3) + 1, ((k + 1) % 3) + 1];
  return `2000w${id}.500k${id}.2000w${other}.500s${id}.1000c${other}.3000n${other}.900r${id}`;
}).join(".");

const linkTo = (moves: string, end: number, at: number): string =>
  `v=0.0.0&seed=1&off=0&lesson=0&moves=${moves}&end=${end}&at=${at}&hash=${"0".repeat(16)}`;

const CASES = [
  { name: "write, on the first screen", link: "", button: "#write" },
  { name: "unplug three, on the first screen", link: "", button: "#next" },
  { name: "kill, after a minute and 42 moves", link: linkTo(MINUTE, 60_000, 60_000) },
  { name: "kill, rewound to the middle of that", link: linkTo(MINUTE, 60_000, 30_000) },
];

function timeClick(page: Page, selector: string): Promise<number> {
  return page.evaluate(async (button) => {
    const moves = (): string | null | undefined => document.getElementById("moves")?.textContent;
    const before = moves();
    const begun = performance.now();
    document.querySelector<HTMLElement>(button)?.click();
    do {
      // A task that a frame schedules runs after the frame is painted.
      await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    } while (moves() === before);
    return performance.now() - begun;
  }, selector);
}

const browser = await launch();
try {
  const page = await browser.newPage({ viewport: DESKTOP });
  await openPage(page);
  const devtools = await browser.newBrowserCDPSession();
  /** Of all of Chromium's processes. Unlike the wall time, it hardly depends on the load. */
  const cpuMs = async (): Promise<number> => {
    const { processInfo } = await devtools.send("SystemInfo.getProcessInfo");
    return processInfo.reduce((sum, { cpuTime }) => sum + cpuTime * 1000, 0);
  };
  const rows: { name: string; medianMs: number; maxMs: number; cpuMs: number }[] = [];
  for (const { name, link, button = ".node button" } of CASES) {
    const times: number[] = [];
    const cpuTimes: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await follow(page, link);
      await page.waitForTimeout(THINK_MS);
      const before = await cpuMs();
      times.push(await timeClick(page, button));
      cpuTimes.push((await cpuMs()) - before);
      await settled(page);
    }
    rows.push({
      name,
      medianMs: median(times),
      maxMs: quantile(times, 1),
      cpuMs: median(cpuTimes),
    });
  }
  printTable(
    ["move", "median, ms", "max, ms", "median CPU time, ms"],
    rows.map((row) => [row.name, ...[row.medianMs, row.maxMs, row.cpuMs].map((ms) => grouped(ms))]),
  );
  handOver(rows);
} finally {
  await browser.close();
}
