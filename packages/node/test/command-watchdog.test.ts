/** A command that blocks its process is named on standard error, by another thread. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

/** The command waits instead of spinning, to spare the CPU. */
const PROGRAM = `
import { machine, open } from ${JSON.stringify(new URL("../src/index.js", import.meta.url))};
const hang = (_state, _input, at) => {
  console.log(at.index);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
};
const log = { debug() {}, info() {}, warn() {}, error() {} };
const commands = { aLongerName() {}, hang };
const member = await open({ dir: process.argv[1], log, machine: machine({ state: () => ({}), commands }) });
await member.do.aLongerName();
await member.do.hang();
`;

test("a command that never returns is named, with its entry", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-watchdog-"));
  const child = spawn(process.execPath, ["--input-type=module", "--eval", PROGRAM, dir]);
  const exited = once(child, "exit");
  t.after(async () => {
    child.kill("SIGKILL");
    await exited;
    rmSync(dir, { recursive: true, force: true });
  });

  const [index, report] = await Promise.all([
    once(child.stdout, "data"),
    once(child.stderr, "data"),
  ]);

  const entry = Number(String(index));
  const command = `command "hang" of the member in ${JSON.stringify(dir)} (entry ${entry})`;
  assert.ok(String(report).startsWith(`holdfast: ${command} hasn't returned`), String(report));
  assert.match(String(report), new RegExp(`recover DIR --before ${entry}\\n$`));
});
