/** Follows docs/reference/comparing.md: its messages, and the commands that choose a state. */

import assert from "node:assert/strict";
import { createReadStream, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, freeAddresses, startCli, tmpDir } from "@holdfast/testkit";
import { decodeChunks, machine, open } from "holdfast";
import { assertShown, Guide, hasMessage, type Instruction } from "./guide.ts";

const AsyncFunction = (async () => {}).constructor as FunctionConstructor;

const shopIn = (zone: string, price = 1) =>
  machine({
    state: () => ({ opened: "", sold: 0 }),
    commands: {
      open: (state) => void Object.assign(state, { opened: zone }),
      sell: (state) => (state.sold += price),
    },
    queries: { all: (state) => state },
  });

test("comparing.md: one command makes a replaced state that of the cluster again", async (t) => {
  const guide = new Guide("../reference/comparing.md");
  const says = guide.section("Get a replaced state back");
  const root = tmpDir(t);
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const lines: string[] = [];
  const start = async (at: number, shop: ReturnType<typeof shopIn>) => {
    const id = at + 1;
    const warn = (_: object, text: string) => lines.push(`holdfast: member ${id}: ${text}`);
    const log = { debug() {}, info() {}, warn, error: warn };
    const member = await open({ id, dir: join(root, `${id}`), members, machine: shop, log });
    t.after(() => member.close());
    return member;
  };
  const logs = ({ text }: Instruction) =>
    eventually(text, () => hasMessage(lines.join("\n"), text)).catch(() => assert.fail(`${lines}`));
  const all = await Promise.all(
    ["UTC", "UTC", "Berlin"].map((zone, at) => start(at, shopIn(zone))),
  );
  const [first = assert.fail()] = all;
  for (const member of all) await eventually("it is ready", () => !member.status().trouble);
  await first.do.sell();
  await first.do.open();

  await logs(guide.section("When members differ")("holdfast: member 3"));
  const wording = says("holdfast: member 3")
    .text.replace("member 1", "member [12]")
    .replace(/\/var\S+/, "(\\S+)");
  const found = () => new RegExp(wording).exec(lines.join("\n"))?.[1];
  await eventually("member 3 is repaired", () => found() !== undefined);
  const file = String(found());
  const name = file.slice(dirname(file).length + 1);
  assert.deepEqual(
    [dirname(file), file].map((path) => statSync(path).mode & 0o077),
    [0, 0],
  );
  const filled = (text: string) => text.replace(/\/var\/[\w/-]+/, file).replace("state-4711", name);

  const printed: unknown[] = [];
  const look = new AsyncFunction(
    "console",
    "decodeChunks",
    "createReadStream",
    filled(says("console.log").text),
  );
  await look({ log: (state: unknown) => printed.push(state) }, decodeChunks, createReadStream);
  assert.deepEqual(printed, [{ opened: "Berlin", sold: 1 }]);

  const run = async (line: string) => {
    const program = startCli(t, [...line.split(" ").slice(1), `--members=${addresses[0]}`], root);
    const { code } = await program.exited;
    return { code, output: program.output };
  };
  const follow = async (command: Instruction) =>
    assertShown(command, (await run(filled(command.text))).output, filled);
  const adoptFile = says("holdfast member adopt");
  const mistaken = await run(filled(adoptFile.text).replace("adopt 3", "adopt 2"));
  assert.equal(mistaken.code, 1);
  assert.match(
    mistaken.output,
    /can't be used: \S+: it isn't among the states and stores in \S+2.differing: none/,
  );
  await follow(adoptFile);
  await first.do.sell();
  for (const member of all) assert.deepEqual(await member.ask.all(), { opened: "Berlin", sold: 2 });

  await follow(guide.section("Choose a state")("holdfast member adopt"));
  await first.do.sell();
  await all[2]?.ask.all();
  await all[2]?.close();
  await start(2, shopIn("Berlin", 2));
  await logs(guide.section("A member refuses its replay")("holdfast: member 3"));
  assert.deepEqual(guide.uncompared(), []);
});
