/** `holdfast do` and `ask` with something on standard input. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { CLI, tmpDir } from "@holdfast/testkit";
import { machine, open } from "holdfast";

const shop = machine({
  state: () => ({ price: 3, ticks: 0 }),
  commands: {
    set: (state, price: number) => (state.price = price),
    tick: (state, _: undefined, at) => at.date && ++state.ticks,
    skip: (state, count: number = 10) => (state.ticks += count),
  },
  queries: { total: ({ price }, count: number) => price * count },
});

test("piped data is passed or refused, and left alone by a command without input", async (t) => {
  await using member = await open({ dir: tmpDir(t), machine: shop });
  const env = { ...process.env, HOLDFAST_MEMBERS: member.status().address };
  /** The script's standard input stays open. */
  const sh = (script: string, input = "") =>
    new Promise<string>((resolve) => {
      const args = ["-c", `holdfast() { "${process.execPath}" "${CLI}" "$@"; }; ${script}`];
      const options = { env, cwd: tmpDir(t) };
      execFile("sh", args, options, (_, out, error) => resolve(out + error)).stdin?.write(input);
    });

  for (const [script, input] of [
    ["echo 4 > price; holdfast do set < price"],
    ["echo 4 | holdfast ask total"],
    ["holdfast do skip", "4"],
    ["holdfast do set"],
  ] as const) {
    assert.match(await sh(`${script}; echo $?`, input), /^2\n.* standard input: add - /, script);
  }
  assert.equal(await member.ask.total(1), 3);
  assert.equal(await sh(String.raw`printf '\357\273\2774\r\n' | holdfast do set -`), "4\n");
  const loop = "(echo a; echo b) | while read line; do echo $line; holdfast do tick; done";
  assert.equal(await sh(loop), "a\n1\nb\n2\n");
  assert.equal(await sh("holdfast do skip"), "12\n");
});
