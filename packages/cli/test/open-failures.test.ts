/** An operator has only the alert, after the jobs of many tenants have failed for some periods. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses, tmpDir } from "@holdfast/testkit";
import { open, type ScheduledRun } from "holdfast";
import { runHere } from "./in-process.ts";

const RULES = new URL("../../../../examples/prometheus/alerts.yml", import.meta.url);
const log = { debug() {}, info() {}, warn() {}, error() {} };

/** The job of each tenant has failed for three times, and has succeeded for the fourth and last. */
async function afterOutage(t: TestContext, tenants: number) {
  const [address = ""] = await freeAddresses(1);
  const member = await open({ dir: tmpDir(t), members: { 1: address }, log });
  t.after(() => member.close({ graceMs: 0 }));
  const nextRun = (after: Date) => new Date(times.find((at) => at > +after) ?? 4e12);
  const database = { isDown: true, bills: [] as string[] };
  // However slow the machine is, all schedules exist before their first time.
  const now = Date.now();
  t.mock.method(Date, "now", () => now);
  const times = [1, 2, 3, 4].map((nth) => now + nth);
  for (let nth = 0; nth < tenants; nth++) {
    const bill = ({ dueAt }: ScheduledRun) => {
      if (database.isDown && +dueAt !== times[3]) throw new Error("The database is down");
      database.bills.push(`${nth} ${+dueAt}`);
    };
    member.schedule(`tenant-${nth}`, { nextRun }, bill, { attempts: 1, missed: "all" });
  }
  t.mock.restoreAll();
  await eventually("all runs", async () => {
    const all = await member.schedules.list();
    return all.length === tenants && all.every(({ runs }) => runs === 4);
  });
  const holdfast = (line: string) =>
    runHere([...line.split(" "), `--members=${address}`, "--timeout-ms=60000"]);
  const gauge = () =>
    Number(/^holdfast_schedules_open_failures (.*)$/m.exec(member.metrics())?.[1]);
  return { member, address, times, database, holdfast, gauge };
}

test("the alert leads to all 450 runs of 150 tenants, and nobody is billed twice", async (t) => {
  const { member, address, times, database, holdfast, gauge } = await afterOutage(t, 150);
  const alert = readFileSync(RULES, "utf8")
    .split("- alert: ")
    .find((one) => one.startsWith("HoldfastOpenFailures"));
  const [find = "", count = "", repeat = ""] = alert?.match(/(?<=`holdfast )[^`]+/g) ?? [];
  assert.equal(gauge(), 450);
  const { stdout: table } = await holdfast(find);
  assert.equal(table.match(/^tenant-\d+ +ok .*database is down +3$/gm)?.length, 150);
  assert.doesNotMatch(table, /failed/, "scripts search for this word");
  assert.equal(table.trimEnd().split("\n").length, 1 + 150, "scripts take each line for a job");
  for (const one of [address, (await serve(member, { listen: "127.0.0.1:0" })).address]) {
    await eventually(`the status from ${one}`, async () => {
      const { code, stdout } = await runHere(["status", `--members=${one}`]);
      return code === 0 && /450 open failures: 3 in "tenant-0", .* in 147 more/.test(stdout);
    });
  }
  database.isDown = false;

  const counted = await holdfast(count);
  const oldest = new Date(times[0] ?? 0).toJSON().replace(".000Z", "Z");
  assert.match(counted.stdout, RegExp(`^Found 450 open failures in 150 schedules.* ${oldest}`));
  assert.deepEqual([counted.code, /add --yes/.test(counted.stderr), gauge()], [1, true, 450]);
  const repeated = await holdfast(repeat);

  assert.deepEqual([repeated.code, /^450 of 450 succeeded/m.test(repeated.stdout)], [0, true]);
  assert.deepEqual([database.bills.length, new Set(database.bills).size, gauge()], [600, 600, 0]);
  const stderr = "holdfast jobs retry: No schedule has an open failure\n";
  assert.deepEqual(await holdfast(repeat), { code: 1, stdout: "", stderr });
});

test("an operator retries the newer failures of one tenant, and dismisses the rest", async (t) => {
  const { times, database, holdfast, gauge } = await afterOutage(t, 3);
  const newer = `jobs retry tenant-0 --all --since ${times[1]} --yes`;
  const again = await holdfast(newer);
  assert.deepEqual([again.code, /^2 failed again/m.test(again.stdout)], [1, true]);
  database.isDown = false;
  assert.equal(JSON.parse((await holdfast(`${newer} --json`)).stdout).succeeded, 2);

  assert.match((await holdfast("jobs dismiss tenant-0")).stdout, /^Dismissed 1 failure of/);
  assert.match((await holdfast("jobs history tenant-0")).stdout, /Z +failed, dismissed /);
  const one = await holdfast(`jobs dismiss tenant-1 ${times[0]} --json`);
  assert.deepEqual(JSON.parse(one.stdout), { dismissed: "tenant-1", dueTimes: [times[0]] });
  assert.deepEqual([(await holdfast("jobs dismiss --all")).code, gauge()], [1, 5]);
  assert.match((await holdfast("jobs dismiss --all --yes")).stdout, /^Dismissed 5 failures/m);
  assert.deepEqual([gauge(), database.bills.length], [0, 5]);

  for (const [line, code, sentence] of [
    ["jobs dismiss tenant-0", 1, /has no open failure to dismiss/],
    ["jobs dismiss none", 1, /There is no schedule "none"/],
    ["jobs retry none --all --yes", 1, /There is no schedule "none"/],
    ["jobs retry", 2, /NAME is missing/],
    ["jobs retry tenant-0 --yes", 2, /--yes needs --all/],
    ["jobs retry tenant-0 5 --all", 2, /--all takes no TIME/],
    ["jobs retry --all --since friday", 2, /--since must be a due time/],
  ] as const) {
    const result = await holdfast(line);
    assert.deepEqual([result.code, result.stdout, result.stderr.split("\n").length], [code, "", 2]);
    assert.match(result.stderr, sentence);
  }
});
