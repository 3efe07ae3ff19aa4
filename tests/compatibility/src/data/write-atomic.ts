/**
 * Writes what cluster format 7 stores: atomic commands, marks that last forever, writes that spare
 * locks and marks, and more open failures than a history has rows. One cluster has only a log, and
 * one has snapshots and a backup. The machine of a third isn't atomic. Ends as a crash does.
 */

import assert from "node:assert/strict";
import { CommandFailed, type Member, open, Refused } from "holdfast";
import { HOURLY } from "./alarms.ts";
import { type BillingCommands, type BillingQueries, billing, upgradedBilling } from "./billing.ts";
import { saveBackup } from "./save-backup.ts";
import { pretendDate, until } from "./surroundings.ts";

type BillingMember = Member<BillingCommands, BillingQueries>;

const DAY_MS = 86_400_000;
/** Outlasts the writer, and is short enough for the reader to wait. */
const SOON_MS = 2500;
/** A history has 40 rows for failures. */
const FAILURES = 43;

/** All three accounts share the list of the constant, so each gets the feature. */
async function openAccounts(member: BillingMember): Promise<void> {
  for (const name of ["ann", "bob"]) await member.do.open(name);
  await member.do.enable({ name: "ann", feature: "exports" });
  await member.do.open("cy");
}

async function failHalfway(member: BillingMember): Promise<void> {
  await member.do.set({ key: "tomorrow", afterMs: DAY_MS, command: "note" });
  await member.do.pay({ from: "ann", to: "bob", cents: 30 });
  await assert.rejects(member.do.pay({ from: "bob", to: "a stranger", cents: 7 }), Refused);
  await assert.rejects(member.do.fail("a call"), CommandFailed);
  await member.do.set({ key: "failed", afterMs: 1, command: "fail" });
  await member.do.set({ key: "repeating", afterMs: 1, command: "dun" });
  await member.do.set({ key: "fired", afterMs: 2, command: "note" });
  await until(async () => (await member.ask.all()).notes.includes("fired"));
  await member.do.pay({ from: "cy", to: "bob", cents: 5 });
}

async function useKeys(member: BillingMember): Promise<void> {
  await member.once("jobs/forever", () => {});
  await member.once("jobs/for a minute", () => {}, { rememberMs: 60_000 });
  await member.once("jobs/made to last", () => {}, { rememberMs: 60_000 });
  await member.once("jobs/made to last", () => assert.fail("the job has run again"));
  await member.kv.put("jobs/deleted", "1");
  await member.lock("jobs/lock", async (lease) => {
    await member.kv.delete({ prefix: "jobs/" });
    // This command fails if the delete has taken the lock's key, in a replay too.
    await member.with({ lease }).do.note("under a lock");
  });
  await member.kv.put("jobs/forever", "an ordinary key");
}

async function failRuns(member: BillingMember): Promise<void> {
  const fail = (): Promise<never> => Promise.reject(new Error("No mail server"));
  member.schedule("invoices", HOURLY, fail, { attempts: 1 });
  await until(async () => (await member.schedules.list()).length === 1);
  for (let count = 1; count <= FAILURES; count++) {
    await member.schedules.run("invoices");
    await until(async () => (await member.schedules.list())[0]?.failedRuns === count);
  }
}

async function write(name: string, everyEntries: number): Promise<BillingMember> {
  const options = { dir: `atomic/${name}`, snapshot: { everyEntries } };
  const first = await open({ ...options, machine: billing() });
  await first.do.note("of the first version");
  await assert.rejects(first.do.fail("the first version"), CommandFailed);
  await first.close();

  const member = await open({ ...options, machine: upgradedBilling() });
  await openAccounts(member);
  await failHalfway(member);
  await useKeys(member);
  await failRuns(member);
  assert.equal(member.status().versions?.isAtomic, true);
  return member;
}

pretendDate("2026-01-01T00:10Z");
const loose = await open({ dir: "atomic/loose", machine: billing({ atomic: false }) });
await openAccounts(loose);
await assert.rejects(loose.do.pay({ from: "bob", to: "a stranger", cents: 7 }), Refused);
await assert.rejects(loose.do.fail("a call"), CommandFailed);

const both = await Promise.all([write("log", 0), write("snapshots", 20)]);
for (const member of both) {
  await member.do.set({ key: "fails soon", afterMs: SOON_MS, command: "fail" });
  await member.do.set({ key: "soon", afterMs: SOON_MS, command: "note" });
}
await saveBackup("atomic/backup.snap", "--dir=atomic/snapshots");
for (const member of both) {
  // The backup has taken a snapshot, so these commands are replayed on a restored state.
  await assert.rejects(member.do.pay({ from: "ann", to: "a stranger", cents: 1 }), Refused);
  await member.do.pay({ from: "bob", to: "cy", cents: 2 });
  assert(!member.peek.all().notes.includes("soon"), "the timer has fired too early");
}
process.exit(0);
