/** `holdfast do` and `ask` with something on standard input. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { type TestContext, test } from "node:test";
import { CLI, tmpDir } from "@holdfast/testkit";
import { machine, open } from "holdfast";

const needed = (value: unknown) => (value ? { value } : { issues: [{ message: "is missing" }] });
const shop = machine({
  state: () => ({ calls: 0 }),
  inputs: {
    filled: { "~standard": { validate: (value: unknown = 30) => ({ value }) } },
    checked: { "~standard": { validate: needed } },
  },
  commands: {
    set: (state, price: unknown) => `${++state.calls}: ${price}`,
    tick: (_state, _ = undefined, at) => at.date && "tick",
    stamp: (_state, _, at) => at.date && "stamp",
    skip: (_state, count: number = 10) => count,
    filled: (_state, days) => days,
    checked: (_state, days) => days,
  },
  queries: { echo: (_state, input: unknown) => `${input}` },
});

/** Opens a member, and returns a shell. Its standard input is a socket that stays open. */
async function shell(t: TestContext): Promise<(script: string, input?: string) => Promise<string>> {
  const member = await open({ dir: tmpDir(t), machine: shop });
  t.after(() => member.close());
  const env = { ...process.env, HOLDFAST_MEMBERS: member.status().address };
  return (script, input = "") =>
    new Promise((resolve) => {
      const args = ["-c", `holdfast() { "${process.execPath}" "${CLI}" "$@"; }; ${script}`];
      const options = { env, cwd: tmpDir(t) };
      execFile("sh", args, options, (_, out, error) => resolve(out + error)).stdin?.write(input);
    });
}

test("a command that requires an input refuses to ignore data", async (t) => {
  const sh = await shell(t);
  const asOnWindows = `echo 'require("fs").Stats.prototype.isFIFO = () => false' > windows.cjs
    export NODE_OPTIONS='--require ./windows.cjs'`;
  for (const [script, input] of [
    ["echo 4 > price; holdfast do set < price"],
    ["echo 4 | holdfast do set"],
    [`${asOnWindows}; echo 4 | holdfast do set`],
    ["holdfast do set", "4"],
    ["echo 4 | holdfast do stamp"],
  ] as const) {
    assert.match(await sh(`${script}; echo $?`, input), /^2\n.* standard input: add - /, script);
  }
  assert.match(await sh("echo 4 | holdfast do checked"), /is missing; .* standard input/);
  assert.equal(await sh(String.raw`printf '\357\273\2774\r\n' | holdfast do set -`), "1: 4\n");
});

test("a command that requires an input runs if no data arrives", async (t) => {
  const sh = await shell(t);
  for (const script of [
    "true | holdfast do set",
    "echo | holdfast do set",
    "holdfast do set <&-",
    "holdfast do set 0> unreadable",
    "echo a > list; while read line; do holdfast do set; done < list",
  ]) {
    assert.match(await sh(script), /^\d: undefined\n$/, script);
  }
  for (const script of ["holdfast do set", "mkfifo pipe; holdfast do set <> pipe"]) {
    assert.match(await sh(script), /^\d: undefined\n.*Nothing has arrived .*\n$/, script);
  }
});

test("queries, and commands that require no input, leave standard input alone", async (t) => {
  const sh = await shell(t);
  const calls = "holdfast ask echo; holdfast do tick; holdfast do skip; holdfast do filled";
  assert.equal(await sh(`echo rest | (${calls}; cat)`), "undefined\ntick\n10\n30\nrest\n");
  assert.equal(await sh("holdfast do skip"), "10\n");
});
