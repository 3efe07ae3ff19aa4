/** Measures `do` and `ask` after a warm-up, from the members of a cluster and from a client. */

import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { grouped, handOver, perSecond, printTable, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { LoadAnswer } from "../replicas/cluster-talk.ts";
import type { CallLoad } from "./cluster-user.ts";

const TURN_MS = scaled(250);
const TURNS = 8;
const WARM_UP_TURNS = 8;
/** Many callers first: one makes too few calls to get the code compiled during the warm-up. */
const CALLERS = [64, 1];

type User = Child<CallLoad | "cpu", LoadAnswer | string | number>;

/** The processor time that all of them have used, in µs. */
async function cpuUs(users: readonly User[]): Promise<number> {
  let sum = 0;
  for (const user of users) sum += Number(await user.ask("cpu"));
  return sum;
}

type Callers = readonly (readonly [from: string, user: User])[];

async function turnOf(user: User, users: readonly User[], load: Omit<CallLoad, "durationMs">) {
  const before = await cpuUs(users);
  const answer = await user.ask({ ...load, durationMs: TURN_MS });
  if (typeof answer !== "object" || answer.failures > 0) throw new Error("A call has failed");
  return { ...answer, usedUs: (await cpuUs(users)) - before };
}

/** In turns, also the warm-up: otherwise the first caller would meet members that are cold. */
async function measure(
  callers: Callers,
  users: readonly User[],
  load: Omit<CallLoad, "durationMs">,
): Promise<readonly Row[]> {
  const turns = callers.map((): Awaited<ReturnType<typeof turnOf>>[] => []);
  for (let turn = -WARM_UP_TURNS; turn < TURNS; turn++) {
    for (const [at, [, user]] of callers.entries()) {
      const measured = await turnOf(user, users, load);
      if (turn >= 0) turns[at]?.push(measured);
    }
  }
  return callers.map(([from], at) => {
    const all = turns[at] ?? [];
    const latenciesMs = all.flatMap((turn) => turn.latenciesMs);
    const total = (of: "tookMs" | "usedUs"): number => all.reduce((sum, one) => sum + one[of], 0);
    const rate = perSecond(latenciesMs.length, total("tookMs"));
    const perCall = { p50Ms: median(latenciesMs), cpuUs: total("usedUs") / latenciesMs.length };
    return { from, call: load.call, callers: load.clients, perSecond: rate, ...perCall };
  });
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
  const callers: Callers = [
    ["leader", members[roles.indexOf("leader")] as User],
    ["follower", members[roles.indexOf("follower")] as User],
    ["client", client],
  ];
  for (const call of ["do", "ask"] as const) {
    for (const clients of CALLERS) rows.push(...(await measure(callers, users, { call, clients })));
  }
  await Promise.all(users.map((user) => user.stop()));
  console.log("warm: calls of a counter on three members");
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
