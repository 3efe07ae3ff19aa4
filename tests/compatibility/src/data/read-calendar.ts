/**
 * Opens what `write-calendar` has stored, two hours later. Schedules catch up, a timer fires, and a
 * new backup replaces those that the member has listed.
 */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { type Member, open, type ScheduledRun } from "holdfast";
import { ALARMS, type AlarmCommands, type AlarmQueries, CATCHING_UP, HOURLY } from "./alarms.ts";
import { freeAddresses } from "./free-addresses.ts";
import { holdfast, pretendDate, print, until } from "./surroundings.ts";

type AlarmMember = Member<AlarmCommands, AlarmQueries>;
type Facts = Record<string, unknown>;

const BACKUPS = "calendar/backups";
const NOW = "2026-01-01T02:10Z";
/** The runs that are due: those of two hours, and an unfinished one. */
const RUNS = { succeeded: 2, failed: 2, retrying: 3, interrupted: 3 };
const STORED_FIELDS = ["name", "nextAt", "run", "last", "error", "runs", "failedRuns"];

async function openThree(name: string): Promise<AlarmMember[]> {
  const members = await freeAddresses(3);
  const backup = { dir: BACKUPS, everyMs: 1000, keep: 1 };
  const one = (id: number): Promise<AlarmMember> =>
    open({
      id,
      dir: `calendar/${name}/${id}`,
      members,
      machine: ALARMS,
      priority: 10 + id,
      ...(name === "snapshots" && id === 1 && { backup }),
    });
  return await Promise.all([one(1), one(2), one(3)]);
}

/** Dates of this process differ between runs, and stored ones don't. */
function shown(date: Date): string {
  return date.getTime() > Date.parse(NOW) ? "now" : date.toISOString();
}

async function catchUp(member: AlarmMember, name: string, count: number): Promise<string[]> {
  const runs: string[] = [];
  const task = ({ dueAt, attempt }: ScheduledRun): number =>
    runs.push(`${shown(dueAt)}, attempt ${attempt}`);
  // Only the stored lease has to be short. On a slow machine, a lost one would add an attempt.
  member.schedule(name, HOURLY, task, { ...CATCHING_UP, ttlMs: 120_000 });
  await until(() => runs.length >= count);
  return runs;
}

async function read(members: readonly AlarmMember[]): Promise<Facts> {
  const [member] = members;
  assert(member !== undefined);
  await until(async () => (await member.ask.rung()).has("pending"));
  const [rung = [], ...others] = await Promise.all(members.map((one) => one.ask.rung()));
  for (const other of others) assert.deepEqual(other, rung);
  const jobs = await holdfast("jobs", "--json", `--members=${member.status().address}`);
  const runs = Object.entries(RUNS).map(
    async ([name, count]) => [`runs of ${name}`, await catchUp(member, name, count)] as const,
  );
  return {
    timers: [...rung].map(([name, date]) => [name, shown(date)]),
    // The options count again, and not what `setPriority` has set.
    priorities: members.map((one) => one.status().priority),
    // The other fields depend on the clock of the command.
    jobs: JSON.parse(jobs).map((job: Facts) => STORED_FIELDS.map((field) => job[field])),
    ...Object.fromEntries(await Promise.all(runs)),
    problems: members.flatMap((one) => one.status().machineProblems ?? []),
  };
}

pretendDate(NOW);
const listed = readdirSync(BACKUPS).filter((name) => name !== "copy.snap");
await holdfast("snapshot", "restore", `${BACKUPS}/${listed.sort().at(-1)}`, "calendar/backup");
const clusters = {
  log: await openThree("log"),
  snapshots: await openThree("snapshots"),
  backup: [await open({ dir: "calendar/backup", machine: ALARMS })],
};
// All wait for their timers and leases at the same time.
const all = await Promise.all(Object.values(clusters).map(read));
for (const [at, name] of Object.keys(clusters).entries()) {
  console.log(`# ${name}`);
  for (const [label, value] of Object.entries(all[at] ?? {})) print(label, value);
}

console.log("# scheduled backups");
await until(() => !readdirSync(BACKUPS).some((name) => listed.includes(name)));
print("replaced", listed);
print("the copy stays", readdirSync(BACKUPS).includes("copy.snap"));
await Promise.all(Object.values(clusters).flatMap((members) => members.map((one) => one.close())));
