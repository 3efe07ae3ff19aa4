/** How long a snapshot of a large state holds commands, beside a release. The two take turns. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildRelease, stage, WORKING_TREE } from "@holdfast/compatibility";
import { Child } from "../harness/child.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { Pause } from "./pause-member.ts";

const RELEASE = process.env["RELEASE"] ?? "";
const ENTRIES = 300_000;
const SHAPES = ["Map", "plain object"];
const SNAPSHOTS = 9;

type Member = Child<"snapshot", Pause>;

async function start(checkout: string, dir: string, shape: string): Promise<Member> {
  const programs = pathToFileURL(`${stage(new URL(".", import.meta.url), checkout, dir)}/`).href;
  const args = [join(dir, "data"), shape, String(ENTRIES)];
  const member: Member = new Child("./pause-member.js", args, programs);
  // Its first snapshot is the warm-up.
  await member.next();
  return member;
}

async function compare(checkout: string, dir: string, shape: string): Promise<Row> {
  const released = await start(checkout, join(dir, "released"), shape);
  const current = await start(WORKING_TREE, join(dir, "current"), shape);
  const pairs: (readonly [released: Pause, current: Pause])[] = [];
  while (pairs.length < SNAPSHOTS) {
    pairs.push([await released.ask("snapshot"), await current.ask("snapshot")]);
  }
  await Promise.all([released.stop(), current.stop()]);
  return {
    shape,
    releasedMs: median(pairs.map(([old]) => old.commandMs)),
    currentMs: median(pairs.map(([, now]) => now.commandMs)),
    ratio: median(pairs.map(([old, now]) => now.commandMs / old.commandMs)),
    floor: median(pairs.map(([old, now]) => now.floorMs / old.commandMs)),
    releasedBlockMs: median(pairs.map(([old]) => old.blockMs)),
    currentBlockMs: median(pairs.map(([, now]) => now.blockMs)),
  };
}

const checkout = await buildRelease(RELEASE);
const rows: Row[] = [];
for (const shape of SHAPES) {
  rows.push(await inScratchDirectory((dir) => compare(checkout, dir, shape)));
}
const what = `the slowest command during a snapshot of ${grouped(ENTRIES)} records`;
console.log(`pause: ${what}, median of ${SNAPSHOTS} (target: ratio 0.33)`);
printTable(
  ["state", `${RELEASE} ms`, "this code ms", "ratio", "floor", "event loop blocked, ms"],
  rows.map(({ shape, releasedMs, currentMs, ratio, floor, releasedBlockMs, currentBlockMs }) => [
    String(shape),
    grouped(Number(releasedMs)),
    grouped(Number(currentMs)),
    Number(ratio).toFixed(2),
    Number(floor).toFixed(2),
    `${grouped(Number(releasedBlockMs))} and ${grouped(Number(currentBlockMs))}`,
  ]),
);
handOver(rows);
