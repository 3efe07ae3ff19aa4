/**
 * Writes two clusters of one whose schedules have histories, a pause and a retry that waits. One
 * has only a log, and the other has snapshots. Ends as a crash does.
 */

import { type Member, open } from "holdfast";
import { HOURLY } from "./alarms.ts";
import { pretendDate, until } from "./surroundings.ts";

/** Declares a schedule and runs it once for each outcome. The result withdraws the declaration. */
async function play(
  member: Member,
  name: string,
  outcomes: readonly ("ok" | "failed" | "retried")[],
): Promise<AbortController> {
  const declared = new AbortController();
  const left = [...outcomes];
  const task = (): void => {
    if (left.shift() === "failed") throw new Error("No mail server");
  };
  member.schedule(name, HOURLY, task, { missed: "all", attempts: 1, signal: declared.signal });
  await until(async () => (await member.schedules.list()).some((one) => one.name === name));
  for (const [at, outcome] of outcomes.entries()) {
    await (outcome === "retried" ? member.schedules.retry(name) : member.schedules.run(name));
    await until(async () => (await member.schedules.history(name)).length > at);
  }
  return declared;
}

async function write(name: string, everyEntries: number): Promise<void> {
  const member = await open({ dir: `histories/${name}`, snapshot: { everyEntries } });
  await play(member, "mixed", ["failed", "ok", "failed", "retried", "ok"]);
  await play(member, "paused", ["ok"]);
  await member.schedules.pause("paused");
  (await play(member, "waiting", ["failed"])).abort();
  await member.schedules.retry("waiting");
}

pretendDate("2026-01-01T00:10Z");
await write("log", 0);
await write("snapshots", 12);
process.exit(0);
