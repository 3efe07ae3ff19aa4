/** `open`: what a program gets, with its types, on a real directory. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { eventually, tmpDir } from "@holdfast/testkit";
import { type Member, machine, open, Refused } from "holdfast";

const bank = machine({
  state: () => ({ balances: new Map<string, number>() }),
  commands: {
    pay({ balances }, { to, euros }: { to: string; euros: number }, at) {
      if (euros <= 0) throw new Refused("pay more than nothing");
      balances.set(to, (balances.get(to) ?? 0) + euros);
      return at.index;
    },
    reset: ({ balances }) => balances.clear(),
  },
  queries: {
    balance: ({ balances }, who: string) => balances.get(who) ?? 0,
    all: ({ balances }) => balances,
  },
});

async function alone(context: TestContext) {
  const dir = tmpDir(context);
  const member = await open({ dir, machine: bank });
  context.after(() => member.close());
  return member;
}

test("a directory is enough for a cluster of one, and all calls have their types", async (context) => {
  const member = await alone(context);
  const index: number = await member.do.pay({ to: "ann", euros: 3 });
  const balance: number = await member.ask.balance("ann");
  const all: Map<string, number> = member.peek.all();
  assert.ok(index > 0);
  assert.deepEqual([balance, all], [3, new Map([["ann", 3]])]);
  await member.do.reset();
  for await (const now of member.watch.balance("ann")) {
    const euros: number = now;
    assert.equal(euros, 0);
    break;
  }
  assert.deepEqual(member.explain(), []);

  const mistakes = async (one: typeof member): Promise<void> => {
    // @ts-expect-error a part of the input is missing
    await one.do.pay({ to: "ann" });
    // @ts-expect-error there is no such command
    await one.do.steal();
    // @ts-expect-error the input is text
    one.peek.balance(3);
  };
  assert.equal(typeof mistakes, "function");
});

test("without a machine there are no commands, but locks, jobs, maps and keys", async (context) => {
  const dir = tmpDir(context);
  {
    await using first: Member<object, object> = await open({ dir });
    assert.equal(await first.once("job", () => {}), true);
    await (await first.map<number>("sizes")).set("a", 1);
  }
  await using again = await open({ dir });
  assert.equal(await again.once("job", () => assert.fail("it was done")), false);
  assert.equal((await again.map<number>("sizes")).get("a"), 1);
  assert.equal((await again.kv.get("sizes/a"))?.value, "1");
});

test("any number of calls may wait, without a warning about listeners", async (context) => {
  const member = await alone(context);
  const warnings: Error[] = [];
  const onWarning = (warning: Error): void => {
    warnings.push(warning);
  };
  process.on("warning", onWarning);
  context.after(() => process.off("warning", onWarning));
  const lease = await member.lock("till");
  const names = Array.from({ length: 20 }, (_, nth) => `guest ${nth}`);
  const watches = names.map(async (name) => {
    const seen: number[] = [];
    for await (const euros of member.with({ lease }).watch.balance(name)) seen.push(euros);
    return seen;
  });
  await Promise.all(names.map((to) => member.with({ lease }).do.pay({ to, euros: 1 })));
  await eventually("all are paid", () => member.peek.all().size === names.length);
  await lease[Symbol.asyncDispose]();
  for (const seen of await Promise.all(watches)) assert.ok(seen.length > 0);
  assert.deepEqual(warnings, []);
});

test("close() ends loops, and releases locks for others", async (context) => {
  const member = await alone(context);
  const lock = await member.lock("till");
  const seen: number[] = [];
  const loops = [
    (async () => {
      for await (const euros of member.watch.balance("ann")) seen.push(euros);
    })(),
    (async () => {
      for await (const change of member.kv.watch({ prefix: "" })) void change;
    })(),
    (async () => {
      for await (const term of member.lead("worker")) await aborted(term.signal);
    })(),
  ];
  await eventually("the loops run", () => seen.length === 1);
  await member.close();
  assert.equal(lock.signal.aborted, true);
  await Promise.all(loops);
  await assert.rejects(member.do.reset(), { name: "NotDone", reason: "closed", statusCode: 503 });

  await using next = await open({ dir: member.status().dir, machine: bank });
  // The lock of a process that had died would be taken for ten seconds.
  assert.ok(await next.tryLock("till"));
});

test("a member that fails says so on standard error, and its loops end with the reason", async (context) => {
  const dir = tmpDir(context);
  const { mock } = context.mock.method(process.stderr, "write", () => true);
  const fragile = machine({
    onThrow: "stop",
    state: () => ({ n: 0 }),
    commands: { divide: (state, by: bigint) => Number(BigInt(state.n) / by) },
    queries: { n: ({ n }) => n },
  });
  await using member = await open({ dir, machine: fragile });
  const watching = (async () => {
    for await (const n of member.watch.n()) assert.equal(n, 0);
  })();
  const failed = assert.rejects(watching, { code: "NOT_DONE", detail: /Division by zero/ });
  await assert.rejects(member.do.divide(0n), { name: "Unknown" });
  await failed;
  const printed = mock.calls.map(({ arguments: [text] }) => String(text)).join("");
  assert.match(printed, /Command "divide": Division by zero.*change the code to handle it/);
});

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
