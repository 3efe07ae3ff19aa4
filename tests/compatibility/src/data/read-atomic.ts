/**
 * Opens what `write-atomic` has stored, a year later, and lets its pending timers fire. The state
 * shows that failed commands were undone, and that each command draws what it drew at first.
 */

import { type Member, open } from "holdfast";
import { type BillingCommands, type BillingQueries, billing, upgradedBilling } from "./billing.ts";
import { holdfast, pretendDate, print, until } from "./surroundings.ts";

type Facts = Record<string, unknown>;

const TIMERS = ["tomorrow", "repeating", "failed", "receipt for a stranger", "of a failed command"];

async function machineFacts(member: Member<BillingCommands, BillingQueries>): Promise<Facts> {
  const { accounts, notes } = await member.ask.all();
  const timers: string[] = [];
  for (const key of TIMERS) if (await member.do.cancel(key)) timers.push(key);
  const { versions, machineProblems = [] } = member.status();
  const isAtomic = versions?.isAtomic;
  return { ...Object.fromEntries(accounts), notes, timers, isAtomic, problems: machineProblems };
}

async function read(name: string): Promise<Facts> {
  await using member = await open({ dir: `atomic/${name}`, machine: upgradedBilling() });
  await until(async () => (await member.ask.all()).notes.includes("soon"));
  // From format 8 on, this timer stays after its command has thrown, and counts as a problem.
  await member.do.cancel("fails soon");
  const history = await member.schedules.history("invoices");
  return {
    ...(await machineFacts(member)),
    keys: (await member.kv.list({ prefix: "jobs/" })).map(({ key, value }) => [key, value]),
    "the job that is remembered forever runs": await member.once("jobs/forever", () => {}),
    "the job whose mark was made to last runs": await member.once("jobs/made to last", () => {}),
    "open failures": (await member.schedules.list())[0]?.openFailures,
    "oldest failure": history.at(-1)?.dueAt,
    dismissed: (await member.schedules.dismiss("invoices")).length,
  };
}

async function readBackup(): Promise<Facts> {
  await holdfast("snapshot", "restore", "atomic/backup.snap", "atomic/backup");
  return await read("backup");
}

async function readLoose(): Promise<Facts> {
  await using member = await open({ dir: "atomic/loose", machine: billing({ atomic: false }) });
  return await machineFacts(member);
}

pretendDate("2027-01-01T00:10Z");
// All wait for their timers at the same time.
const all = await Promise.all([read("log"), read("snapshots"), readBackup(), readLoose()]);
for (const [at, name] of ["log", "snapshots", "backup", "not atomic"].entries()) {
  console.log(`# ${name}`);
  for (const [label, value] of Object.entries(all[at] ?? {})) print(label, value);
}
