/** What a member derives from the memory of its process. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { quotaBytesFor } from "@holdfast/member/internal";
import { tmpDir } from "@holdfast/testkit";
import { open } from "../src/index.ts";
import { quotaWarning, usableBytes } from "../src/member/memory.ts";

test("the warning of a quota says what fits, and whether more memory helps", () => {
  assert.equal(quotaWarning(64e6, 512e6), undefined);
  assert.match(
    quotaWarning(2 ** 33, 512e6) ?? "",
    /8590 MB, but only 64 MB .* 512 MB .*add memory$/,
  );
  assert.match(quotaWarning(2 ** 33, 64e9) ?? "", /only 6000 MB .* can address.*its default$/);
});

test("a member warns at its start of a quota that doesn't fit its memory", async (t) => {
  const fitting = quotaBytesFor(usableBytes());
  const counts: number[] = [];
  for (const quotaBytes of [undefined, fitting, fitting + 1e6, Number.POSITIVE_INFINITY]) {
    const lines: string[] = [];
    const warn = (_: object, line: string): void => void lines.push(line);
    const log = { debug() {}, info() {}, warn, error() {} };
    await (await open({ dir: tmpDir(t), quotaBytes, log })).close();
    counts.push(lines.filter((line) => /quota.*memory/.test(line)).length);
  }
  assert.deepEqual(counts, [0, 0, 1, 1]);
});

const PROGRAM = `
  const { machine, open } = await import(process.argv[1]);
  const grow = (state) => void state.push("x".repeat(2 ** 20).toUpperCase());
  const texts = machine({ state: () => [], commands: { grow } });
  const member = await open({ dir: process.argv[2], machine: texts });
  const events = member.events();
  console.log(member.metrics().match(/^holdfast_store_fixed_quota_bytes .*/m)[0]);
  for (let mib = 0; mib < 42; mib++) await member.do.grow();
  for await (const { kind } of events) if (kind === "heap") break;
  console.log(member.explain().join());
  process.exit();
`;

test("a member follows ulimit -d, and warns of a state near the heap limit", {
  skip: process.platform !== "linux",
}, async (t) => {
  const dir = tmpDir(t);
  const node = [process.execPath, "--max-old-space-size=64", "--input-type=module", "-e", PROGRAM];
  const args = [...node, new URL("../src/index.js", import.meta.url).href, dir];

  const { stdout } = await promisify(execFile)(
    "sh",
    ["-c", 'ulimit -d 750000 && exec "$@"', "sh", ...args],
    { timeout: 60_000 },
  );

  assert.match(stdout, /^holdfast_store_fixed_quota_bytes 128000000$/m);
  assert.match(stdout, /Member 1 uses \d+ MiB of a heap of 64 MiB, .* raise --max-old-space-size/);
});
