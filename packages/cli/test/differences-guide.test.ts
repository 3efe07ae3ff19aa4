/** Follows docs/reference/comparing.md: its messages, and the commands that choose a state. */

import assert from "node:assert/strict";
import { createReadStream, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, freeAddresses, startCli, tmpDir } from "@holdfast/testkit";
import { decodeChunks, machine, open, Refused } from "holdfast";
import { assertShown, Guide, hasMessage, type Instruction } from "./guide.ts";

const AsyncFunction = (async () => {}).constructor as FunctionConstructor;

const shopUpTo = (limit: number, factor = 1) =>
  machine({
    state: () => ({ orders: [] as number[] }),
    commands: {
      order({ orders }, count: number) {
        if (count > limit) throw new Refused("That is too many");
        orders.push(count * factor);
      },
    },
    queries: { orders: ({ orders }) => orders },
  });

test("comparing.md: an operator ends a dispute amid a rollout, and can take that back", async (t) => {
  const guide = new Guide("../reference/comparing.md");
  const says = guide.section("Get a replaced state back");
  const root = tmpDir(t);
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const lines: string[] = [];
  const start = async (at: number, shop: ReturnType<typeof shopUpTo>) => {
    const id = at + 1;
    const warn = (_: object, text: string) => lines.push(`holdfast: member ${id}: ${text}`);
    const log = { debug() {}, info() {}, warn, error: warn };
    const member = await open({ id, dir: join(root, `${id}`), members, machine: shop, log });
    t.after(() => member.close());
    return member;
  };
  const logs = ({ text }: Instruction) =>
    eventually(text, () => hasMessage(lines.join("\n"), text)).catch(() => assert.fail(`${lines}`));
  const run = async (line: string, at = 1) => {
    const program = startCli(t, [...line.split(" ").slice(1), `--members=${addresses[at]}`], root);
    const { code } = await program.exited;
    return { code, output: program.output };
  };
  const all = await Promise.all([1000, 100, 100].map((limit, at) => start(at, shopUpTo(limit))));
  const [old = assert.fail(), , last = assert.fail()] = all;
  for (const member of all) await eventually("it is ready", () => !member.status().trouble);
  await old.do.order(500);

  await logs(guide.section("When members differ")("holdfast: member 3"));
  await assert.rejects(last.do.order(1), { reason: "differs", message: /member adopt 1`/ });
  assert.match((await run("holdfast status")).output, /members differ .*member adopt 1`/);
  assert.match((await run("holdfast state", 0)).output, /500.*This is the state of member 1/s);
  assert.match(last.metrics(), /^holdfast_differs 1$/m);
  const adopt = guide.section("Choose a state")("holdfast member adopt");
  assertShown(adopt, (await run(adopt.text)).output, String);
  for (const member of all) assert.deepEqual(await member.ask.orders(), [500]);

  const wording = says("holdfast: member 3").text.replace(/\/var\S+/, "(\\S+)");
  const file = String(new RegExp(wording).exec(lines.join("\n"))?.[1]);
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
  assert.deepEqual(printed, [{ orders: [] }]);

  const adoptFile = says("holdfast member adopt");
  const mistaken = await run(adoptFile.text);
  assert.equal(mistaken.code, 1);
  assert.match(mistaken.output, /can't be used: \S+: it isn't among the states and stores in/);
  assertShown(adoptFile, (await run(filled(adoptFile.text))).output, filled);
  await last.do.order(1);
  for (const member of all) assert.deepEqual(await member.ask.orders(), [1]);

  await last.close();
  await start(2, shopUpTo(100, 2));
  await logs(guide.section("A member refuses its replay")("holdfast: member 3"));
  assert.deepEqual(guide.uncompared(), []);
});
