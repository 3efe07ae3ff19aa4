/** Follows docs/guide/differences.md: an operator wants a replaced state back. */

import assert from "node:assert/strict";
import { createReadStream, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, freeAddresses, startCli, tmpDir } from "@holdfast/testkit";
import { decodeChunks, machine, open } from "holdfast";
import { Guide } from "./guide.ts";

const AsyncFunction = (async () => {}).constructor as FunctionConstructor;

const shopIn = (zone: string) =>
  machine({
    state: () => ({ opened: "", sold: 0 }),
    commands: {
      open: (state) => void Object.assign(state, { opened: zone }),
      sell: (state) => ++state.sold,
    },
    queries: { all: (state) => state },
  });

test("differences.md: one command makes a replaced state that of the cluster again", async (t) => {
  const says = new Guide("differences.md").section("Get a replaced state back");
  const root = tmpDir(t);
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const lines: string[] = [];
  const log = {
    debug() {},
    info() {},
    warn: (_: object, text: string) => lines.push(text),
    error() {},
  };
  const start = async (zone: string, at: number) => {
    const dir = join(root, `${at + 1}`);
    const member = await open({ id: at + 1, dir, members, machine: shopIn(zone), log });
    t.after(() => member.close());
    return member;
  };
  const all = await Promise.all(["UTC", "UTC", "Berlin"].map(start));
  const [first = assert.fail()] = all;
  for (const member of all) await eventually("it is ready", () => !member.status().trouble);
  await first.do.sell();
  await first.do.open();

  const wording = says("has taken")
    .text.replace("node 1", "node [12]")
    .replace(/\/var\S+/, "(\\S+)");
  const found = () => new RegExp(wording).exec(lines.join("\n"))?.[1];
  await eventually("member 3 is repaired", () => found() !== undefined);
  const file = String(found());
  const name = file.slice(dirname(file).length + 1);
  assert.deepEqual(
    [dirname(file), file].map((path) => statSync(path).mode & 0o077),
    [0, 0],
  );
  const filled = (text: string) =>
    text
      .replace(/\/var\/[\w/-]+/, file)
      .replace("state-4711", name)
      .replace("10.0.0.1:7101", `${addresses[0]}`);

  const printed: unknown[] = [];
  const look = new AsyncFunction(
    "console",
    "decodeChunks",
    "createReadStream",
    filled(says("console.log").text),
  );
  await look({ log: (state: unknown) => printed.push(state) }, decodeChunks, createReadStream);
  assert.deepEqual(printed, [{ opened: "Berlin", sold: 1 }]);

  const { text, shown } = says("holdfast member adopt");
  const run = async (line: string) => {
    const program = startCli(t, line.split(" ").slice(1), root);
    const { code } = await program.exited;
    return { code, output: (program.stdout + program.stderr).trim() };
  };
  const mistaken = await run(filled(text).replace("adopt 3", "adopt 2"));
  assert.equal(mistaken.code, 1);
  assert.match(
    mistaken.output,
    /can't be used: it isn't among the states and stores in \S+2.differing: none/,
  );
  assert.deepEqual(await run(filled(text)), { code: 0, output: filled(shown.join("\n")) });
  await first.do.sell();
  for (const member of all) assert.deepEqual(await member.ask.all(), { opened: "Berlin", sold: 2 });
});
