/** Compares the calls of the library with a release. Both clusters run at once, and take turns. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildRelease, RELEASES, stage, WORKING_TREE } from "@holdfast/compatibility";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { grouped, handOver, perSecond, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import type { CallLoad } from "./cluster-user.ts";
import { compareLists, LIST_WORDS } from "./release-list.ts";
import { compareRuns, RUNS_WORDS } from "./release-runs.ts";

const RELEASE = process.env["RELEASE"] || String([...RELEASES.keys()].at(-1));
/** Only the rows that have all of these words. */
const ONLY = (process.env["ONLY"] ?? "").split(",").filter(Boolean);
/** Short, so that both clusters meet the same state of a shared machine. */
const TURN_MS = 150;
const TURNS = 16;
/** V8 needs about 100,000 calls. One caller finds the code compiled by the row with many. */
const WARM_UP_MS = { many: 8000, one: 500 };

/** A client is named after the member whose address it is given. A release stays there. */
type From = "leader" | "follower" | "client" | "leader-client";
type Case = readonly [from: From, call: CallLoad["call"], callers: number];

/** Many callers first: one makes too few calls to get the code compiled during the warm-up. */
const CASES: readonly Case[] = [
  ...(["leader", "follower", "client"] as const).flatMap((from): Case[] => [
    [from, "do", 64],
    [from, "ask", 64],
    [from, "do", 1],
    [from, "ask", 1],
  ]),
  ["leader", "record", 64],
  ["leader", "record", 1],
  ["follower", "put", 64],
  ["client", "put", 64],
  ["client", "put", 1],
  ["client", "get", 64],
  ["leader-client", "do", 64],
  ["leader-client", "ask", 64],
];

type User = Child<CallLoad | "cpu", LoadAnswer | string | number>;

/** By the role that each process has. */
type Users = readonly (readonly [role: string, user: User])[];

interface Turn {
  readonly rate: number;
  /** CPU time per call, of all processes and of the calling one. */
  readonly cpuUs: number;
  readonly callerUs: number;
}

async function startCluster(checkout: string, dir: string): Promise<Users> {
  const programs = pathToFileURL(
    `${stage(new URL("..", import.meta.url), checkout, dir)}/library/`,
  ).href;
  const start = async (id: string, members: readonly string[]) => {
    const user: User = new Child("./cluster-user.js", [id, join(dir, id), ...members], programs);
    return [String(await user.next()), user] as const;
  };
  const addresses = await freeAddresses(3);
  const members = await Promise.all(["1", "2", "3"].map((id) => start(id, addresses)));
  const clientOf = async (role: string): Promise<User> => {
    const address = addresses[members.findIndex(([one]) => one === role)] ?? "";
    return (await start("client", [address]))[1];
  };
  return [
    ...members,
    ["client", await clientOf("follower")],
    ["leader-client", await clientOf("leader")],
  ];
}

async function turnOf(
  users: Users,
  [from, call, clients]: Case,
  durationMs: number,
): Promise<Turn> {
  const cpuUs = () => Promise.all(users.map(async ([, user]) => Number(await user.ask("cpu"))));
  const caller = users.findIndex(([role]) => role === from);
  const before = await cpuUs();
  const answer = await users[caller]?.[1].ask({ call, clients, durationMs });
  if (typeof answer !== "object" || answer.failures > 0) throw new Error("A call has failed");
  const calls = answer.latenciesMs.length;
  const usedUs = (await cpuUs()).map((after, at) => (after - (before[at] ?? 0)) / calls);
  return {
    rate: perSecond(calls, answer.tookMs),
    cpuUs: usedUs.reduce((sum, one) => sum + one),
    callerUs: usedUs[caller] ?? 0,
  };
}

async function compare(both: readonly Users[], one: Case): Promise<Row> {
  const [from, call, callers] = one;
  for (const users of both) await turnOf(users, one, WARM_UP_MS[callers > 1 ? "many" : "one"]);
  const turns = new Map(both.map((users) => [users, [] as Turn[]]));
  for (let turn = 0; turn < TURNS; turn++) {
    // Neither always follows the other.
    for (const users of turn % 2 === 0 ? both : both.toReversed()) {
      turns.get(users)?.push(await turnOf(users, one, TURN_MS));
    }
  }
  const [released = [], current = []] = turns.values();
  const ratios = current.map(({ rate }, turn) => rate / (released[turn]?.rate ?? Number.NaN));
  return {
    from,
    call,
    callers,
    released: median(released.map(({ rate }) => rate)),
    current: median(current.map(({ rate }) => rate)),
    ratio: median(ratios),
    low: quantile(ratios, 0.25),
    high: quantile(ratios, 0.75),
    releasedCpuUs: median(released.map(({ cpuUs }) => cpuUs)),
    cpuUs: median(current.map(({ cpuUs }) => cpuUs)),
    callerUs: median(current.map(({ callerUs }) => callerUs)),
  };
}

function print(rows: readonly Row[]): void {
  console.log("release: calls per second on three members, and CPU time per call of all processes");
  const cpu = [`${RELEASE}, µs`, "this code, µs", "its caller, µs"];
  printTable(
    ["from", "call", "callers", RELEASE, "this code", "ratio", "quartiles", ...cpu],
    rows.map(({ from, call, callers, released, current, ratio, low, high, ...used }) => [
      ...[from, call, callers].map(String),
      ...[released, current].map((rate) => grouped(Number(rate))),
      Number(ratio).toFixed(2),
      `${Number(low).toFixed(2)} to ${Number(high).toFixed(2)}`,
      ...Object.values(used).map((us) => Number(us).toFixed(1)),
    ]),
  );
}

async function compareCalls(cases: readonly Case[], checkout: string, dir: string): Promise<Row[]> {
  const both = [
    await startCluster(checkout, join(dir, "released")),
    await startCluster(WORKING_TREE, join(dir, "current")),
  ];
  const rows: Row[] = [];
  for (const one of cases) rows.push(await compare(both, one));
  await Promise.all(both.flat().map(([, user]) => user.stop()));
  print(rows);
  return rows;
}

const isWanted = (words: readonly string[]): boolean => ONLY.every((one) => words.includes(one));
const cases = CASES.filter((one) => isWanted(one.map(String)));
if (cases.length === 0 && !isWanted(RUNS_WORDS) && !isWanted(LIST_WORDS))
  throw new Error(`No row has all of ${ONLY}: try --only client,ask,64`);
const checkout = await buildRelease(RELEASE);
await inScratchDirectory(async (dir) => {
  const calls = cases.length > 0 ? await compareCalls(cases, checkout, dir) : [];
  const runs = isWanted(RUNS_WORDS) ? await compareRuns(RELEASE, checkout, dir) : [];
  const lists = isWanted(LIST_WORDS) ? await compareLists(RELEASE, checkout, dir) : [];
  handOver([...calls, ...runs, ...lists]);
});
