/** Compares a long queue for one lock with a short one, on three members. */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import type { Order, Results } from "./waiter.ts";

const FEW = 100;
const MANY = 10_000;
/** Hand-overs that are timed: those of several short queues, and the first of the long one. */
const TIMED = 1000;
/** The last of them are left out: one of several processes may have begun to give up. */
const SLACK = 20;
/** Two periods of renewal. */
const IDLE_MS = 4800;
/** Calls that each of several processes makes before it is the next one's turn. */
const SHARE = 5;

type User = Child<Order, Results | number | string>;

interface Round {
  readonly failures: readonly string[];
  readonly entriesPerSecond: number;
  /** From each grant to the next. */
  readonly gapsMs: readonly number[];
}

/** Queues `waiters` calls behind a lock of the leader, and lets them through. */
async function round(
  leader: User,
  users: readonly User[],
  waiters: number,
  idleMs = 0,
): Promise<Round> {
  const askAll = (order: Order) => Promise.all(users.map((user) => user.ask(order)));
  await leader.ask({ kind: "hold" });
  // One process makes all calls at once. Several are mixed where hand-overs are timed.
  const mixed = users.length === 1 ? 0 : Math.min(waiters, TIMED);
  for (let made = 0; made < mixed; made += SHARE * users.length) {
    await askAll({ kind: "wait", calls: SHARE });
  }
  await askAll({ kind: "wait", calls: (waiters - mixed) / users.length });
  const before = Number(await leader.ask({ kind: "index" }));
  await sleep(idleMs);
  const entries = Number(await leader.ask({ kind: "index" })) - before;
  await leader.ask({ kind: "release" });
  const results = (await askAll({ kind: "results" })) as readonly Results[];
  const grantsMs = results.flatMap((one) => one.grantsMs).sort((a, b) => a - b);
  return {
    failures: results.flatMap((one) => one.failures),
    entriesPerSecond: (entries * 1000) / idleMs,
    gapsMs: grantsMs.slice(1, TIMED - SLACK).map((at, nth) => at - (grantsMs[nth] ?? 0)),
  };
}

/** Once `grants` calls have had the lock, the others give up. That shortens the run. */
async function compare(
  leader: User,
  users: readonly User[],
  from: string,
  grants: number,
): Promise<Row[]> {
  await Promise.all(
    users.map((user) => user.ask({ kind: "limit", grants: grants / users.length })),
  );
  const short = async (idleMs: number): Promise<Round[]> => {
    const rounds = [await round(leader, users, FEW, idleMs)];
    while (rounds.length < TIMED / FEW / 2) rounds.push(await round(leader, users, FEW));
    return rounds;
  };
  // The first ones warm up. The others come before and after the long queue.
  await short(0);
  const before = await short(IDLE_MS);
  const long = await round(leader, users, MANY, IDLE_MS);
  const few = rowOf([...before, ...(await short(0))]);
  const many = rowOf([long]);
  return [
    { from, waiters: FEW, ...few, ratio: 1 },
    { from, waiters: MANY, ...many, ratio: many.handOverMs / few.handOverMs },
  ];
}

function rowOf(rounds: readonly Round[]): Row & { readonly handOverMs: number } {
  const failures = rounds.flatMap((one) => one.failures);
  if (failures.length > 0) console.error(failures[0]);
  const gapsMs = rounds.flatMap((one) => one.gapsMs);
  return {
    failures: failures.length,
    entriesPerSecond: rounds[0]?.entriesPerSecond ?? 0,
    handOverMs: gapsMs.reduce((sum, ms) => sum + ms, 0) / gapsMs.length,
  };
}

await inScratchDirectory(async (dir) => {
  const addresses = await freeAddresses(3);
  const start = (id: string): User =>
    new Child("./waiter.js", [id, join(dir, id), ...addresses], import.meta.url);
  const members = ["1", "2", "3"].map(start);
  const roles = await Promise.all(members.map((member) => member.next()));
  const clients = ["client", "client"].map(start);
  await Promise.all(clients.map((client) => client.next()));
  const leader = members[roles.indexOf("leader")];
  if (leader === undefined) throw new Error("The cluster has no leader");
  const followers = members.filter((member) => member !== leader);
  const rows = [
    ...(await compare(leader, followers.slice(0, 1), "a follower", MANY)),
    ...(await compare(leader, clients.slice(0, 1), "a client", TIMED)),
    ...(await compare(leader, [...followers, ...clients], "2 followers, 2 clients", TIMED)),
  ];
  await Promise.all([...clients, ...members].map((user) => user.stop()));
  console.log("waiters: calls that wait for one lock (target: no failure, ratio at most 2)");
  printTable(
    ["from", "waiters", "failures", "entries per second", "hand-over, ms", "ratio"],
    rows.map(({ from, waiters, failures, entriesPerSecond, handOverMs, ratio }) => [
      String(from),
      grouped(Number(waiters)),
      grouped(Number(failures)),
      Number(entriesPerSecond).toFixed(1),
      Number(handOverMs).toFixed(2),
      Number(ratio).toFixed(2),
    ]),
  );
  handOver(rows);
});
