/**
 * Writes two clusters of one whose schedules have open and dismissed failures. One has only a log,
 * and the other has snapshots. Ends as a crash does.
 */

import { type Member, open } from "holdfast";
import { HOURLY } from "./alarms.ts";
import { pretendDate, until } from "./surroundings.ts";

/** Declares a schedule and lets this many runs of it fail. Resolves with their due times. */
async function fail(member: Member, name: string, count: number): Promise<readonly number[]> {
  const task = (): never => {
    throw new Error("No mail server");
  };
  member.schedule(name, HOURLY, task, { attempts: 1 });
  await until(async () => (await member.schedules.list()).some((one) => one.name === name));
  for (let at = 0; at < count; at++) {
    await member.schedules.run(name);
    await until(async () => (await member.schedules.history(name)).length > at);
  }
  return (await member.schedules.history(name)).map(({ dueAt }) => dueAt);
}

async function write(name: string, everyEntries: number): Promise<void> {
  const member = await open({ dir: `failures/${name}`, snapshot: { everyEntries } });
  await fail(member, "open", 2);
  await fail(member, "dismissed", 2);
  await member.schedules.dismiss("dismissed");
  const [, middle] = await fail(member, "some dismissed", 3);
  await member.schedules.dismiss("some dismissed", { dueAt: middle });
}

pretendDate("2026-01-01T00:10Z");
await write("log", 0);
await write("snapshots", 12);
process.exit(0);
