/** An operator has only the alert, and must repeat a run that has failed some runs ago. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, freeAddresses, nodeEval, Program, tmpDir } from "@holdfast/testkit";
import type { PastRun } from "holdfast";
import { runHere } from "./in-process.ts";

const RULES = new URL("../../../../examples/prometheus/alerts.yml", import.meta.url);

/** It prints the idempotency key of each charge. Its first time fails until there is a tax rate. */
const WORKER = `
  import { share } from ${JSON.stringify(import.meta.resolve("holdfast"))};
  const cluster = await share({ dir: process.argv[1], listen: process.argv[2] });
  async function bill({ dueAt }) {
    const time = String(dueAt.getTime());
    if (!(await cluster.kv.get("first"))) await cluster.kv.put("first", time);
    const isFirst = (await cluster.kv.get("first")).value === time;
    for (const customer of [1, 2, 3]) {
      if (isFirst && customer === 3 && !(await cluster.kv.get("tax-rate")))
        throw new Error("No tax rate for customer 3");
      console.log("charge", time, customer);
    }
  }
  cluster.schedule("invoices", { everyMs: 250 }, bill, { attempts: 2, retryMs: 10 });
  const timer = setInterval(() => {
    if (!/_paused.* 1$.*_duration_seconds\\{.*_skipped_stretches_total\\{/ms.test(cluster.metrics())) return;
    console.log("has the metrics");
    clearInterval(timer);
  }, 200);
`;

test("the alert leads to a run that failed three runs ago, and nobody is billed twice", async (t) => {
  const [dir, [address = ""]] = [tmpDir(t), await freeAddresses(1)];
  const workers = [1, 2].map(() => new Program(nodeEval(WORKER, dir, address), { t }));
  const holdfast = async (line: string): Promise<string> => {
    const words = line.replace("NAME", "invoices").split(" ");
    const { code, stdout, stderr } = await runHere([
      ...words,
      `--members=${address}`,
      "--timeout-ms=60000",
    ]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const history = async (): Promise<PastRun[]> =>
    JSON.parse(await holdfast("jobs history NAME --json"));
  const bills = () => new Set(workers.flatMap(({ stdout }) => stdout.match(/^charge .*$/gm) ?? []));
  const alert = readFileSync(RULES, "utf8")
    .split("- alert: ")
    .find((one) => one.startsWith("HoldfastScheduleFailed"));
  const [find = "", repeat = ""] = alert?.match(/(?<=`holdfast )[^`]+/g) ?? [];
  await eventually("later runs", () => bills().size >= 2 + 3 * 3);
  // Otherwise new bills would keep coming.
  await holdfast("jobs pause NAME");
  await eventually(
    "the last run has ended",
    async () => JSON.parse(await holdfast("jobs --json"))[0].run === null,
  );
  for (const worker of workers) await worker.prints(/has the metrics/);
  const [before, runs] = [bills(), await history()];
  const failure = runs.find(({ outcome }) => outcome === "failed") ?? assert.fail();
  assert.ok(runs.indexOf(failure) >= 3);

  const pids = workers.map(({ pid }) => pid).join("|");
  assert.match(
    await holdfast(find),
    new RegExp(`Z +failed .* (${pids}) .*No tax rate for customer 3$`, "m"),
  );
  await holdfast("put tax-rate 19");
  await holdfast(repeat);

  await eventually("the retry", async () => (await history()).some(({ isRetry }) => isRetry));
  await eventually("the missing bill", () => bills().size > before.size);
  assert.deepEqual(
    [...bills()].filter((one) => !before.has(one)),
    [`charge ${failure.dueAt} 3`],
  );
  assert.match(await holdfast(find), /Z +retry ok .*Z +failed, later ok /s);
  await assert.rejects(holdfast(repeat), /has no failed run to retry/);
});
