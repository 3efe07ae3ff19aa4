/**
 * Measures what three members with a tenth of a core each complete for a client that asks for ten
 * times their capacity. Linux only: it limits the members by stopping and continuing them.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { usedUs } from "../harness/process-usage.ts";
import { grouped, handOver, printTable } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import {
  LOADS,
  type LoadName,
  type OverloadAnswer,
  type OverloadRequest,
} from "./overload-loads.ts";

const CORE_SHARE = 0.1;
const CHECK_MS = 10;
/** CPU time that a member may save up while it is idle, as in one period of a cgroup. */
const SAVED_US_MAX = 10_000;

type User = Child<OverloadRequest, OverloadAnswer>;

/** Returns what lifts the limit. */
function limitCpu(member: User): () => void {
  const { pid } = member;
  let [budgetUs, lastUs, lastAt] = [0, usedUs(pid), performance.now()];
  const timer = setInterval(() => {
    // Waiting for a message of a member that has ended fails the run with that member's output.
    if (!existsSync(`/proc/${pid}`)) return void member.next();
    const [nowUs, now] = [usedUs(pid), performance.now()];
    budgetUs += CORE_SHARE * 1000 * (now - lastAt) - (nowUs - lastUs);
    [budgetUs, lastUs, lastAt] = [Math.min(budgetUs, SAVED_US_MAX), nowUs, now];
    process.kill(pid, budgetUs < 0 ? "SIGSTOP" : "SIGCONT");
  }, CHECK_MS);
  return () => {
    clearInterval(timer);
    process.kill(pid, "SIGCONT");
  };
}

await inScratchDirectory(async (dir) => {
  const addresses = await freeAddresses(3);
  const start = (id: string): User =>
    new Child("./cluster-user.js", [id, join(dir, id), ...addresses], import.meta.url);
  const [client, members] = [start("client"), ["1", "2", "3"].map(start)];
  await Promise.all([client, ...members].map((user) => user.next()));
  const only = process.env["ONLY"]?.split(",").filter(Boolean) ?? [];
  const rows: (OverloadAnswer & { readonly load: LoadName })[] = [];
  for (const load of LOADS.filter((one) => only.length === 0 || only.includes(one))) {
    await client.ask({ overload: load, isWarmUp: true });
    const lifts = members.map(limitCpu);
    try {
      rows.push({ load, ...(await client.ask({ overload: load, isWarmUp: false })) });
    } finally {
      for (const lift of lifts) lift();
    }
  }
  await client.stop();
  await Promise.all(members.map((member) => member.stop()));
  console.log("overload: completed per second by three members with a tenth of a core each");
  printTable(
    ["load", "capacity", "asked for", "completed", "share", "afterwards"],
    rows.map(({ load, capacity, offered, overloaded, afterwards }) => [
      load,
      grouped(capacity),
      grouped(offered),
      grouped(overloaded),
      `${Math.round((100 * overloaded) / capacity)} %`,
      grouped(afterwards),
    ]),
  );
  handOver(rows.map((row) => ({ ...row })));
});
