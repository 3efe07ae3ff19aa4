/** How soon members notice that one differs while commands flow, and what comparing costs. */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { digestSlice } from "@holdfast/member";
import { freeMembers } from "@holdfast/testkit";
import { encodeChunks, machine, open } from "holdfast";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const SIZES = [30_000, 300_000];
const BATCH = 10_000;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

interface Accounts {
  calls: number;
  readonly users: Map<string, { readonly name: string; euros: number }>;
}

function grow({ users }: Accounts, count: number): void {
  for (const end = users.size + count; users.size < end; ) {
    users.set(`user ${users.size}`, { name: `name ${users.size}`, euros: users.size });
  }
}

/** `bonus` stands for something that is local to a process. */
function accountsWith(bonus: number) {
  return machine({
    state: (): Accounts => ({ calls: 0, users: new Map() }),
    commands: {
      grow,
      count: (state) => ++state.calls,
      reward({ users }, name: string) {
        const user = users.get(name);
        if (user !== undefined) user.euros += bonus;
      },
    },
  });
}

/** The times of the slices in one round through a state, in ms. */
function sliceTimes(state: Accounts): number[] {
  const times: number[] = [];
  for (let from: readonly number[] | undefined = []; from !== undefined; ) {
    const began = performance.now();
    from = digestSlice(state, from).next;
    times.push(performance.now() - began);
  }
  return times;
}

async function measure(entries: number, dir: string): Promise<Row> {
  const members = await freeMembers(3);
  const start = (id: number, bonus: number) =>
    open({
      id,
      members,
      dir: join(dir, `${entries}-${id}`),
      machine: accountsWith(bonus),
      log: SILENT,
    });
  const all = await Promise.all([start(1, 1), start(2, 1), start(3, 2)]);
  for (let size = 0; size < entries; size += BATCH) await all[0].do.grow(BATCH);
  await sleep(3000);
  const events = all[2].events();
  await all[0].do.reward(`user ${entries - 1}`);
  const began = performance.now();
  const load = setInterval(() => all[0].do.count().catch(() => {}), 5);
  for await (const { kind } of events) if (kind === "set-aside") break;
  const noticedAt = performance.now();
  await all[0].members.adopt(1);
  const [noticed, adopted] = [(noticedAt - began) / 1000, (performance.now() - noticedAt) / 1000];
  clearInterval(load);
  await Promise.all(all.map((one) => one.close()));
  const state: Accounts = { calls: 0, users: new Map() };
  grow(state, entries);
  const bytes = [...encodeChunks(state)].reduce((sum, { length }) => sum + length, 0);
  const times = [1, 2, 3].flatMap(() => sliceTimes(state));
  return { entries, bytes, noticed, adopted, slice: median(times), longest: Math.max(...times) };
}

await inScratchDirectory(async (dir) => {
  const rows: Row[] = [];
  for (const entries of SIZES) rows.push(await measure(entries, dir));
  console.log("differences: the last entry of a Map differs (targets: 10 s and 600 s, 20 ms)");
  printTable(
    ["entries", "bytes", "noticed s", "adopted s", "slice ms", "longest ms"],
    rows.map(({ entries, bytes, ...times }) => [
      grouped(Number(entries)),
      grouped(Number(bytes)),
      ...Object.values(times).map((time) => Number(time).toFixed(1)),
    ]),
  );
  handOver(rows);
});
