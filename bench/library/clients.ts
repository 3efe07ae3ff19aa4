/** Measures `do` and `ask` from the members of a cluster, and from a client of it. */

import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { grouped, handOver, perSecond, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import type { CallLoad } from "./cluster-user.ts";

const DURATION_MS = 2000;
const CALLERS = [1, 64];

type User = Child<CallLoad | "cpu", LoadAnswer | string | number>;

/** The processor time that all of them have used, in µs. */
async function cpuUs(users: readonly User[]): Promise<number> {
  let sum = 0;
  for (const user of users) sum += Number(await user.ask("cpu"));
  return sum;
}

async function measure(user: User, from: string, users: readonly User[]): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const call of ["do", "ask"] as const) {
    for (const clients of CALLERS) {
      await user.ask({ call, clients, durationMs: DURATION_MS / 4 });
      const before = await cpuUs(users);
      const load = await user.ask({ call, clients, durationMs: DURATION_MS });
      if (typeof load !== "object" || load.failures > 0) throw new Error("A call has failed");
      const usedUs = (await cpuUs(users)) - before;
      const { latenciesMs, tookMs } = load;
      const rate = perSecond(latenciesMs.length, tookMs);
      const perCall = { p50Ms: median(latenciesMs), cpuUs: usedUs / latenciesMs.length };
      rows.push({ from, call, callers: clients, perSecond: rate, ...perCall });
    }
  }
  return rows;
}

await inScratchDirectory(async (dir) => {
  const addresses = await freeAddresses(3);
  const start = (id: string): User =>
    new Child("./cluster-user.js", [id, join(dir, id), ...addresses], import.meta.url);
  const members = ["1", "2", "3"].map(start);
  const roles = await Promise.all(members.map((member) => member.next()));
  const client = start("client");
  await client.next();
  const users = [client, ...members];
  const rows: Row[] = [];
  for (const role of ["leader", "follower"]) {
    const member = members[roles.indexOf(role)];
    if (member !== undefined) rows.push(...(await measure(member, role, users)));
  }
  rows.push(...(await measure(client, "client", users)));
  await Promise.all(users.map((user) => user.stop()));
  console.log("clients: calls of a counter on three members");
  printTable(
    ["from", "call", "callers", "per second", "p50, ms", "processor, µs"],
    rows.map(({ from, call, callers, perSecond: rate, p50Ms, cpuUs: usedUs }) => [
      String(from),
      String(call),
      String(callers),
      grouped(Number(rate)),
      Number(p50Ms).toFixed(2),
      grouped(Number(usedUs)),
    ]),
  );
  handOver(rows);
});
