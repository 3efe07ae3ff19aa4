/** What a member derives from the memory of its process. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { quotaBytesFor } from "@holdfast/member";
import { codeKib, freeAddresses, installedUrl, tmpDir } from "@holdfast/testkit";
import { open } from "../src/index.ts";
import { EventLog } from "../src/observing/event-log.ts";
import { quotaWarning, usableBytes } from "../src/system/memory.ts";

test("the warning of a quota says what fits, and whether more memory helps", () => {
  assert.equal(quotaWarning(64e6, 512e6), undefined);
  assert.match(
    quotaWarning(2 ** 33, 512e6) ?? "",
    /8590 MB, but only 64 MB .* 512 MB .*add memory$/,
  );
  assert.match(quotaWarning(2 ** 33, 64e9) ?? "", /only 6000 MB .* can address.*its default$/);
});

test("each member, up to number 4095, warns at its start of a quota that doesn't fit", async (t) => {
  const fitting = quotaBytesFor(usableBytes());
  const quotas = { 1: undefined, 2: fitting, 3: fitting + 1e6, 4095: Number.POSITIVE_INFINITY };
  const addresses = await freeAddresses(4);
  const members = Object.fromEntries(
    Object.keys(quotas).map((id, nth) => [id, addresses[nth] ?? ""]),
  );
  const warned: string[] = [];
  const all = await Promise.all(
    Object.entries(quotas).map(([id, quotaBytes]) => {
      const warn = (_: object, line: string): void =>
        void (/quota.*memory/.test(line) && warned.push(id));
      const log = { debug() {}, info() {}, warn, error() {} };
      return open({ id: Number(id), members, dir: tmpDir(t), quotaBytes, log });
    }),
  );

  try {
    for (const { kv } of all) await kv.put("key", "", { timeoutMs: 60_000 });
  } finally {
    await Promise.all(all.map((member) => member.close()));
  }

  assert.deepEqual(warned.sort(), ["3", "4095"]);
  await assert.rejects(open({ id: 4096, dir: tmpDir(t) }), { name: "NodeConfigError" });
});

test("a reader of events that is more than 1000 behind gets one event for those it missed", async () => {
  const log = new EventLog(1);
  const events = log.follow(undefined);
  for (let nth = 0; nth < 1005; nth++) log.add({ at: 0, node: 1, kind: "test", text: "" });
  log.end();

  const kinds: string[] = [];
  for await (const { kind } of events) kinds.push(kind);

  assert.deepEqual(kinds, ["missed", ...Array(1000).fill("test")]);
});

const PROGRAM = `
  const { machine, open } = await import(process.argv[1]);
  const grow = (state) => void state.push("x".repeat(2 ** 20).toUpperCase());
  const texts = machine({ state: () => [], commands: { grow } });
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, process.argv[2 + id]]));
  const start = (id) => open({ id, members, dir: process.argv[2] + "/" + id, machine: texts });
  const [member] = await Promise.all([1, 2, 3].map(start));
  const events = member.events();
  console.log(member.metrics().match(/^holdfast_store_fixed_quota_bytes .*/m)[0]);
  for (let mib = 0; mib < 12; mib++) await member.with({ timeoutMs: 60_000 }).do.grow();
  for await (const { kind } of events) if (kind === "heap") break;
  console.log(member.explain().join());
  process.exit();
`;

test("members follow ulimit -d, and warn of a state near the heap limit", {
  skip: process.platform !== "linux",
}, async (t) => {
  const dir = tmpDir(t);
  const node = [process.execPath, "--max-old-space-size=64", "--input-type=module", "-e", PROGRAM];
  const args = [...node, installedUrl("holdfast"), dir, ...(await freeAddresses(3))];

  const { stdout } = await promisify(execFile)(
    "sh",
    ["-c", `ulimit -d ${750_000 + codeKib()} && exec "$@"`, "sh", ...args],
    { timeout: 60_000 },
  );

  assert.match(stdout, /^holdfast_store_fixed_quota_bytes 128000000$/m);
  assert.match(stdout, /Member 1 uses \d+ MiB of a heap of 64 MiB, .* raise --max-old-space-size/);
});
