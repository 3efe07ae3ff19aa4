/** The row of `release.ts` for `schedules.list()` of 500 schedules that have failed three times. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { stage, WORKING_TREE } from "@holdfast/compatibility";
import { Child } from "../harness/child.ts";
import { printComparison, type Row } from "../harness/report.ts";
import { median } from "../harness/statistics.ts";
import type { ListSetup } from "./list-user.ts";

const SCHEDULES = 500;
const WARM_UP_TURNS = 5;
const TURNS = 15;

/** The words by which `--only` selects the row. */
export const LIST_WORDS: readonly string[] = ["member", "failed", String(SCHEDULES)];

/** Prints the row. Both sides run at once, and take turns. */
export async function compareLists(name: string, checkout: string, dir: string): Promise<Row[]> {
  const sides: { user: Child<ListSetup | "list", number>; cpuUs: number[] }[] = [];
  for (const [nth, code] of [checkout, WORKING_TREE].entries()) {
    const own = join(dir, `list-${nth}`);
    const programs = pathToFileURL(`${stage(new URL("..", import.meta.url), code, own)}/library/`);
    const user = new Child<ListSetup | "list", number>("./list-user.js", [], programs.href);
    await user.ask({ dir: join(own, "data"), schedules: SCHEDULES });
    sides.push({ user, cpuUs: [] });
  }
  for (let turn = 0; turn < WARM_UP_TURNS + TURNS; turn++)
    for (const { user, cpuUs } of sides) cpuUs.push(await user.ask("list"));
  await Promise.all(sides.map(({ user }) => user.stop()));
  const [releasedCpuUs = 0, cpuUs = 0] = sides.map((one) => median(one.cpuUs.slice(WARM_UP_TURNS)));
  const title = `a list of ${SCHEDULES} failed schedules, µs of CPU time`;
  printComparison("target: 1 times 0.9", ["this code", name], [[title, [cpuUs, releasedCpuUs]]]);
  return [{ from: "member", call: "schedules.list", callers: 1, releasedCpuUs, cpuUs }];
}
