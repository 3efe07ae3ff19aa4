/** A command that blocks its process is named on standard error, by another thread. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, installedUrl, nodeEval, Program, tmpDir } from "@holdfast/testkit";

/** The command waits instead of spinning, to spare the CPU. */
const PROGRAM = `
import { machine, open } from ${JSON.stringify(installedUrl("holdfast"))};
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
  const dir = tmpDir(t);
  const program = new Program(nodeEval(PROGRAM, dir), { t });

  const entry = Number((await program.prints(/^(\d+)\n/))[1]);
  await eventually("it reports", () => program.stderr.includes("\n"));

  const report = program.stderr;
  const command = `command "hang" of the member in ${JSON.stringify(dir)} (entry ${entry})`;
  assert.ok(report.startsWith(`holdfast: ${command} hasn't returned`), report);
  assert.match(report, new RegExp(`recover DIR --before ${entry}\\n$`));
});
