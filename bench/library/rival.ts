/**
 * Compares the store and the locks with etcd and its npm client `etcd3`: both with three servers on
 * this machine that sync to disk, measured in turns.
 */

import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { etcdVersion, startServers } from "../harness/etcd-servers.ts";
import { installClient } from "../harness/npm-client.ts";
import { grouped, handOver, perSecond, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import type { RivalLoad } from "./rival-user.ts";

const ETCD3 = "etcd3@1.1.2";
const IDS = ["1", "2", "3"];
const ROUNDS = 3;
const DURATION_MS = 500;
const CALLERS = [1, 64];
const CALLS = ["put", "get", "watch", "lock"] as const;

type User = Child<RivalLoad | "cpu", LoadAnswer | string | number>;

/** A way to use one of the stores. */
interface Side {
  readonly user: User;
  /** The processor time of everything that runs for this store, in µs. */
  readonly cpuUs: () => Promise<number>;
}

interface Measured extends LoadAnswer {
  readonly cpuUs: number;
}

async function sumUs(users: readonly User[]): Promise<number> {
  let sum = 0;
  for (const user of users) sum += Number(await user.ask("cpu"));
  return sum;
}

async function measure(sides: Readonly<Record<string, Side>>): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const call of CALLS) {
    for (const clients of CALLERS) rows.push(...(await inTurns(sides, { call, clients })));
  }
  return rows;
}

/** Short rounds, so that disturbances affect all sides equally. */
async function inTurns(
  sides: Readonly<Record<string, Side>>,
  kind: Omit<RivalLoad, "durationMs">,
): Promise<readonly Row[]> {
  const answers = new Map(Object.keys(sides).map((name) => [name, [] as Measured[]]));
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [name, side] of Object.entries(sides)) {
      const answer = await load(side, { ...kind, durationMs: DURATION_MS });
      // The first round warms up.
      if (round > 0) answers.get(name)?.push(answer);
    }
  }
  const { call, clients: callers } = kind;
  return [...answers].map(([from, all]) => ({ call, callers, from, ...summary(all) }));
}

async function load({ user, cpuUs }: Side, request: RivalLoad): Promise<Measured> {
  const before = await cpuUs();
  const answer = await user.ask(request);
  if (typeof answer !== "object" || answer.failures > 0) throw new Error("A call has failed");
  return { ...answer, cpuUs: (await cpuUs()) - before };
}

function summary(answers: readonly Measured[]) {
  const latenciesMs = answers.flatMap((answer) => answer.latenciesMs);
  const cpuUs = answers.reduce((sum, answer) => sum + answer.cpuUs, 0) / latenciesMs.length;
  const rates = answers.map((answer) => perSecond(answer.latenciesMs.length, answer.tookMs));
  return { perSecond: median(rates), p50Ms: median(latenciesMs), cpuUs };
}

function lineOf(row: Row, rows: readonly Row[]): readonly string[] {
  const { call, callers, from } = row;
  const rival = rows.find((one) => one["call"] === call && one["callers"] === callers);
  const ratio = (name: string): string => (Number(row[name]) / Number(rival?.[name])).toFixed(2);
  return [
    `${call}, ${callers}`,
    String(from),
    grouped(Number(row["perSecond"])),
    ratio("perSecond"),
    Number(row["p50Ms"]).toFixed(2),
    grouped(Number(row["cpuUs"])),
    ratio("cpuUs"),
  ];
}

/** Starts the servers of both, and measures. */
async function run(dir: string): Promise<readonly Row[]> {
  const module = installClient(ETCD3);
  const etcd = await startServers(dir);
  const addresses = await freeAddresses(IDS.length);
  const start = (kind: string, place: string, at: readonly string[]): User =>
    new Child("./rival-user.js", [kind, place, ...at], import.meta.url);
  const etcd3 = start("etcd3", module, etcd.addresses);
  const members = IDS.map((id) => start(id, join(dir, id), addresses));
  const client = start("client", "", addresses);
  const users = [client, ...members];
  try {
    const roles = await Promise.all(members.map((member) => member.next()));
    await Promise.all([etcd3.next(), client.next()]);
    const member = members[roles.indexOf("follower")] ?? client;
    const cpuUs = (): Promise<number> => sumUs(users);
    return await measure({
      etcd3: { user: etcd3, cpuUs: async () => etcd.cpuUs() + (await sumUs([etcd3])) },
      client: { user: client, cpuUs },
      member: { user: member, cpuUs },
    });
  } finally {
    await Promise.all([etcd3, ...users].map((user) => user.stop()));
    await etcd.end();
  }
}

const version = await etcdVersion();
const rows = await inScratchDirectory(run);
const rival = `${version} and its npm client ${ETCD3}`;
console.log(`rival: the store with three servers, compared with ${rival}`);
printTable(
  ["call, callers", "from", "per second", "of etcd3", "p50, ms", "processor, µs", "of etcd3"],
  rows.map((row) => lineOf(row, rows)),
);
handOver(rows);
