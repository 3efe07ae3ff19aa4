/** What an operator sees of mistakes in the application's machine, and how to correct them. */

import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { callAt } from "@holdfast/node";
import { eventually, freeAddresses } from "@holdfast/testkit";
import { type Cluster, decodeChunks, machine, open, Refused } from "holdfast";

const shopIn = (zone: string, step = 1) =>
  machine({
    state: () => ({ opened: "", sold: 0 }),
    commands: {
      open(state) {
        state.opened = zone;
      },
      sell(state, { count }: { count: number }) {
        state.sold += count * step;
      },
    },
    queries: { opened: ({ opened }) => opened, sold: ({ sold }) => sold },
  });

async function scene(context: TestContext) {
  const root = await mkdtemp(join(tmpdir(), "holdfast-reports-"));
  const lines: string[] = [];
  const note = (_fields: object, text: string) => lines.push(text);
  const log = { debug() {}, info() {}, warn: note, error: note };
  const opened: { close(): Promise<void> }[] = [];
  context.after(async () => {
    await Promise.all(opened.map((one) => one.close()));
    await rm(root, { recursive: true, force: true });
  });
  const start = async (declared: ReturnType<typeof shopIn>, id = 1, more = {}) => {
    const member = await open({ id, dir: join(root, `${id}`), machine: declared, log, ...more });
    opened.push(member);
    return member;
  };
  return { root, lines, start };
}

test("a command that throws is logged once with its stack, and counted each time", async (context) => {
  const { lines, start } = await scene(context);
  const member = await start(shopIn("a"));
  const events = member.events();
  for (let nth = 0; nth < 3; nth++) {
    await assert.rejects(member.do.sell(null as never), {
      code: "COMMAND_FAILED",
      statusCode: 500,
    });
  }
  await member.do.sell({ count: 1 });
  const logged = lines.filter((line) => line.includes("threw"));
  assert.equal(logged.length, 1);
  assert.match(
    String(logged[0]),
    /^ran command "sell" \(entry \d+\), which threw: Cannot .*\n +at sell /,
  );
  assert.match(member.metrics(), /^holdfast_commands_failed_total 3$/m);
  for await (const { kind } of events) if (kind === "command-failed") break;
});

test("failing and refused timers and idempotency keys show in the status and the metrics", async (context) => {
  const { lines, start } = await scene(context);
  const plans = machine({
    state: () => ({}),
    commands: {
      subscribe(_state, key: string, at) {
        at.schedule(key, { date: at.date, command: "renew", input: key });
      },
      renew(_state, key: string) {
        throw key === "ann" ? new Refused("No credits") : new Error("A bug");
      },
    },
  });
  const member = await start(plans as never);
  const cluster = member as unknown as Cluster<typeof plans>;
  for (const key of ["ann", "bob"])
    await cluster.with({ idempotency: { key, rememberMs: 60_000 } }).do.subscribe(key);

  await eventually("a timer fails", () => /^holdfast_timers_failing 1$/m.test(member.metrics()));

  const { conditions, trouble } = member.status();
  assert.match(
    `${conditions?.find(({ code }) => code === "timers-failing")?.text}`,
    /"bob" .*A bug/,
  );
  assert.equal(trouble, undefined);
  assert.match(member.metrics(), /^holdfast_timers_refused_total 1$/m);
  assert.match(member.metrics(), /^holdfast_idempotency_bytes 2\d\d$/m);
  assert.match(member.metrics(), /^holdfast_idempotency_quota_bytes [1-9]\d+$/m);
  assert.match(lines.join("\n"), /timer "ann" .* refused: No credits/);
});

test("a restart neither logs nor counts a command that threw before it", async (context) => {
  const { lines, start } = await scene(context);
  const first = await start(shopIn("a"));
  await assert.rejects(first.do.sell(null as never));
  await first.close();
  const second = await start(shopIn("a"));
  await second.ask.opened();
  assert.equal(lines.filter((line) => line.includes("threw")).length, 1);
  assert.match(second.metrics(), /^holdfast_commands_failed_total 0$/m);
});

test("a cluster of one keeps its past with changed code, even if it was closed right after its last command", async (context) => {
  const { start } = await scene(context);
  const first = await start(shopIn("a"));
  await first.do.sell({ count: 1 });
  await first.close();
  const second = await start(shopIn("a", 2));
  await second.do.sell({ count: 1 });
  assert.deepEqual([await second.ask.sold(), second.status().machineProblems], [3, undefined]);
});

test("members that differ say so, stay ready, and take the state that an operator chooses", async (context) => {
  const { root, lines, start } = await scene(context);
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const all = await Promise.all(
    ["a", "b", "c"].map((zone, at) => start(shopIn(zone), at + 1, { members })),
  );
  await all[0]?.do.open();
  for (const member of all) {
    await eventually("it differs", () => /^holdfast_differs 1$/m.test(member.metrics()));
    assert.match(member.explain().join(), /Member \d serves no call .* differ in state\.opened/);
    assert.doesNotMatch(String(member.status().trouble), /differ/);
  }
  await eventually("a warning", () => lines.some((line) => line.includes("holdfast member adopt")));

  await assert.rejects(async () => await all[0]?.members.adopt(7), { code: "MEMBERS_REFUSED" });
  await callAt(String(addresses[0]), { call: "adopt", id: 2 }, undefined);
  for (const member of all) {
    assert.deepEqual(
      [await member.ask.opened(), member.status().machineProblems],
      ["b", undefined],
    );
  }
  assert.match(String(all[0]?.metrics()), /^holdfast_adoptions_total 1$/m);
  const folder = join(root, "3", "differing");
  const [file = ""] = await readdir(folder);
  assert.deepEqual(await decodeChunks(createReadStream(join(folder, file))), {
    opened: "c",
    sold: 0,
  });
});
