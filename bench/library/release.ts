/** Compares `do` per second with a release. Both clusters run at once, and take turns. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildRelease, stage, WORKING_TREE } from "@holdfast/compatibility";
import { Child } from "../harness/child.ts";
import { freeAddresses } from "../harness/free-address.ts";
import { grouped, handOver, perSecond, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import type { CallLoad } from "./cluster-user.ts";

const RELEASE = process.env["RELEASE"] ?? "";
/** Short, so that both clusters meet the same state of a shared machine. */
const TURN_MS = 200;
const TURNS = 70;
const WARM_UP_MS = 4000;
/** Many first: one caller makes too few calls to get the code compiled during the warm-up. */
const CALLERS = [64, 1];

type User = Child<CallLoad, LoadAnswer | string>;

/** By the role that each process has. */
type Users = readonly (readonly [role: string, user: User])[];

async function startCluster(checkout: string, dir: string): Promise<Users> {
  const programs = pathToFileURL(
    `${stage(new URL("..", import.meta.url), checkout, dir)}/library/`,
  ).href;
  const addresses = await freeAddresses(3);
  const users = ["1", "2", "3", "client"].map(
    (id): User => new Child("./cluster-user.js", [id, join(dir, id), ...addresses], programs),
  );
  return await Promise.all(users.map(async (user) => [String(await user.next()), user] as const));
}

async function rateOf(users: Users, from: string, load: Omit<CallLoad, "call">): Promise<number> {
  const answer = await users.find(([role]) => role === from)?.[1].ask({ call: "do", ...load });
  if (typeof answer !== "object" || answer.failures > 0) throw new Error("A call has failed");
  return perSecond(answer.latenciesMs.length, answer.tookMs);
}

async function compare(both: readonly Users[], from: string, clients: number): Promise<Row> {
  for (const users of both) await rateOf(users, from, { clients, durationMs: WARM_UP_MS });
  const rates = new Map(both.map((users) => [users, [] as number[]]));
  for (let turn = 0; turn < TURNS; turn++) {
    // Neither always follows the other.
    for (const users of turn % 2 === 0 ? both : both.toReversed()) {
      rates.get(users)?.push(await rateOf(users, from, { clients, durationMs: TURN_MS }));
    }
  }
  const [released = [], current = []] = rates.values();
  const ratios = current.map((rate, turn) => rate / (released[turn] ?? Number.NaN));
  const ratio = {
    ratio: median(ratios),
    low: quantile(ratios, 0.25),
    high: quantile(ratios, 0.75),
  };
  return { from, callers: clients, released: median(released), current: median(current), ...ratio };
}

const checkout = await buildRelease(RELEASE);
await inScratchDirectory(async (dir) => {
  const both = [
    await startCluster(checkout, join(dir, "released")),
    await startCluster(WORKING_TREE, join(dir, "current")),
  ];
  const rows: Row[] = [];
  for (const from of ["leader", "follower", "client"]) {
    for (const callers of CALLERS) rows.push(await compare(both, from, callers));
  }
  await Promise.all(both.flat().map(([, user]) => user.stop()));
  console.log(`release: do per second on three members, beside ${RELEASE} (target: ratio 0.95)`);
  printTable(
    ["from", "callers", RELEASE, "this code", "ratio", "quartiles"],
    rows.map(({ from, callers, released, current, ratio, low, high }) => [
      String(from),
      String(callers),
      grouped(Number(released)),
      grouped(Number(current)),
      Number(ratio).toFixed(2),
      `${Number(low).toFixed(2)} to ${Number(high).toFixed(2)}`,
    ]),
  );
  handOver(rows);
});
