/** Each code in the table of conditions is raised, and all readers must agree with the manual. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { CONDITIONS, raise } from "@holdfast/member";
import { eventually, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { RunningMember } from "../src/member/running-member.ts";
import { NodeLog } from "../src/observing/node-log.ts";

const MANUAL = new URL("../../../../docs/guide/monitoring.md", import.meta.url);
const ROW = /^\| `(\S+)` \| .* \| (yes|no) \| (\w+) \| (.*) \|$/gm;
const ROWS = Array.from(readFileSync(MANUAL, "utf8").matchAll(ROW), (row) => {
  const [, code, ready, leadership, remedy] = row;
  return { code: code as keyof typeof CONDITIONS, isReady: ready === "yes", leadership, remedy };
});
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

test("the manual has each condition, with its effects and its remedy", () => {
  assert.deepEqual(
    ROWS.map((row) => [row.code, [row.isReady ? "ready" : "unready", row.leadership, row.remedy]]),
    Object.entries(CONDITIONS),
  );
});

test("the status, explain, the page, metrics and the leader see each condition", async (context) => {
  // With this timeout, a busy machine doesn't count as paused, or its disk as slow.
  const timing = { electionTimeoutMs: 60_000, electionTimeoutMaxMs: 120_000 };
  await using member = await open({ dir: tmpDir(context), log: SILENT, timing });
  // A member that has yet to apply its first entry could fall behind during the test.
  await member.kv.put("started", "");
  await eventually("it is healthy", () => member.status().conditions === undefined);
  const { node, inspector } = RunningMember.partsOf(member) ?? assert.fail("no member");
  const { health, preferred } = node.administration;
  assert(preferred !== undefined);

  for (const { code, isReady, leadership, remedy } of ROWS) {
    const text = `has ${code}`;
    health.ofHost = () => raise(code, text);
    const raisedAt = performance.now();
    const { flaw, fitForMs } = preferred.exchange.answer({ call: "candidacy" });
    const hasRestartedWait = fitForMs <= performance.now() - raisedAt;

    const expected = [{ code, text, remedy, isTrouble: !isReady }];
    assert.deepEqual(member.status().conditions, expected);
    assert.deepEqual((await inspector.status()).conditions, expected);
    assert.equal(member.status().trouble, isReady ? undefined : text);
    const isLeftOut = code === "peer-unreachable" || code === "disk-slow";
    assert.deepEqual(member.explain(), isLeftOut ? [] : [`Member 1 ${text}.`]);
    assert.deepEqual(member.metrics().match(/^holdfast_(healthy|condition|differs)\S*(?= 1$)/gm), [
      ...(isReady ? ["holdfast_healthy"] : []),
      `holdfast_condition{code="${code}"}`,
      ...(code.startsWith("differs") ? ["holdfast_differs"] : []),
    ]);
    assert.equal(flaw === undefined, leadership === "fit" || leadership === "yields", code);
    if (leadership === "unfit" || leadership === "resigns") assert(hasRestartedWait, code);
  }

  const several = ["differs", "disk-slow", "directory-lost", "disk-silent"] as const;
  health.ofHost = () => several.flatMap((code) => raise(code, code));
  const { conditions, trouble, machineProblems } = member.status();
  assert.equal(conditions?.map(({ code }) => code).join(), "disk-silent,directory-lost,differs");
  assert.deepEqual([trouble, machineProblems], ["disk-silent", ["differs"]]);
  assert.equal(preferred.exchange.answer({ call: "candidacy" }).flaw, "differs from other members");
});

test("the log warns once of each condition, with its code, even if all are present", () => {
  const codes: string[] = [];
  let now = 0;
  const warn = (fields: object): void => void codes.push(Object(fields).code);
  const log = new NodeLog(1, { ...SILENT, warn }, () => now);
  const conditions = ROWS.flatMap(({ code }) => raise(code, `has ${code}`));
  const kinds = ["differs", "upgrade-failed", "quota", "heap", "backup-failed"] as const;

  for (const kind of kinds) log.machine({ kind, subject: "", text: kind });
  log.network({ kind: "unconnected", peer: 2, lane: "append", why: "down", repeats: 0 });
  log.network({ kind: "certificate", validTo: "May 1", problem: "expired", repeats: 0 });
  for (; now < 30_000; now += 1000) log.check({ snapshotIndex: 0, conditions });

  assert.deepEqual(codes.sort(), Object.keys(CONDITIONS).sort());
  assert.equal(log.networkConditions().length, 2);
});
