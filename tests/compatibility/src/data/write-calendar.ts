/**
 * Writes two clusters with priorities, schedules in each state, and timers with dates. One has only
 * a log, and the other has snapshots and scheduled backups. Ends as a crash does.
 */

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type Member, open } from "holdfast";
import { ALARMS, type AlarmCommands, type AlarmQueries, CATCHING_UP, HOURLY } from "./alarms.ts";
import { pretendDate, until } from "./surroundings.ts";

type AlarmMember = Member<AlarmCommands, AlarmQueries>;

const BACKUPS = "calendar/backups";
/** Outlasts the writer, and is short enough for the reader to wait. */
const SOON_MS = 5000;
/** The records of the schedules have been written by then. */
const STORED_MS = 1000;

/** Resolves with member 1, which has the highest priority. */
async function start(name: string, port: number): Promise<AlarmMember> {
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
  const backup = { dir: BACKUPS, everyMs: 1000, keep: 2 };
  const one = (id: number): Promise<AlarmMember> =>
    open({
      id,
      dir: `calendar/${name}/${id}`,
      members,
      machine: ALARMS,
      priority: 3 - id,
      snapshot: { everyEntries: name === "log" ? 0 : 12 },
      ...(name === "snapshots" && id === 1 && { backup }),
    });
  const [first] = await Promise.all([one(1), one(2), one(3)]);
  await first.ask.rung();
  await first.members.setPriority(1, 50);
  return first;
}

/** Leaves a run that has succeeded, one that has failed, one to retry, and one that hangs. */
async function runSchedules(member: AlarmMember): Promise<void> {
  const begun = new Set<string>();
  const add = (name: string, attempts: number, task: () => unknown): void =>
    member.schedule(
      name,
      HOURLY,
      async () => {
        begun.add(name);
        await task();
      },
      { ...CATCHING_UP, attempts },
    );
  const fail = (): Promise<never> => Promise.reject(new Error("No mail server"));
  add("succeeded", 1, () => {});
  add("failed", 1, fail);
  add("retrying", 5, fail);
  add("interrupted", 5, () => new Promise(() => {}));
  await until(() => begun.size === 4);
  await sleep(STORED_MS);
}

async function use(member: AlarmMember): Promise<void> {
  await member.do.set({ name: "before midnight", afterMs: 1 });
  await runSchedules(member);
  await member.do.set({ name: "after midnight", afterMs: 1 });
  await until(async () => (await member.ask.rung()).size === 2);
}

/** Resolves with the name of a backup that has everything so far. */
async function nextBackup(member: AlarmMember): Promise<string> {
  const before = readdirSync(BACKUPS);
  await member.kv.put("backed up", "yes");
  const isNew = (name: string): boolean => name.endsWith(".snap") && !before.includes(name);
  await until(() => readdirSync(BACKUPS).some(isNew));
  return readdirSync(BACKUPS).find(isNew) ?? assert.fail("the backup is gone");
}

pretendDate("2025-12-31T23:59Z");
mkdirSync(BACKUPS, { recursive: true });
const both = await Promise.all([start("log", 10_950), start("snapshots", 10_960)]);
pretendDate("2025-12-31T23:59:58Z");
await Promise.all(both.map(use));
await nextBackup(both[1]);
// A backup waits for a comparison of the states, so only one fits before this timer fires.
await Promise.all(both.map((member) => member.do.set({ name: "pending", afterMs: SOON_MS })));
// No list has this copy, so no member may ever remove it.
copyFileSync(`${BACKUPS}/${await nextBackup(both[1])}`, `${BACKUPS}/copy.snap`);
await until(() => readdirSync(BACKUPS).length === 3);
for (const member of both) assert(!member.peek.rung().has("pending"), "the timer fired too early");
process.exit(0);
