/** Calls with an idempotency key, on members and from clients (application-33). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, machine, nextVersion, Refused } from "@holdfast/library";
import { ADDRESSES, withClients } from "./client-scene.ts";
import { withMembers } from "./member-scene.ts";

interface Till {
  runs: number;
}

const PATIENT = { timeoutMs: 30_000 };
const DAY_MS = 86_400_000;
const REUSED = { name: "Refused", code: "IDEMPOTENCY_KEY_REUSED", statusCode: 422 };

const commands = {
  pay: (till: Till, _input?: unknown) => ++till.runs,
  tip: (till: Till, _input?: unknown) => ++till.runs,
  decline(_till: Till, _input: undefined, at: At): void {
    throw new Refused(`Declined at ${at.index}`, { code: "DECLINED", statusCode: 402 });
  },
  /** Throws until the till has run another command. */
  flaky(till: Till): number {
    if (till.runs++ === 0) throw new Error("A bug");
    return till.runs;
  },
  echo(till: Till, bytes: number): Uint8Array {
    till.runs++;
    return new Uint8Array(bytes);
  },
};
const parts = {
  state: (): Till => ({ runs: 0 }),
  commands,
  queries: { runs: (t: Till) => t.runs },
};
const till = machine(parts);

function keyed(key: unknown, more = {}) {
  return { ...PATIENT, idempotency: { key: key as string, rememberMs: DAY_MS, ...more } };
}

test("concurrent calls of members and clients run once, and all get that answer", () =>
  withClients(1, async (stage) => {
    const members = await stage.startAll(till);
    const handles = [...members.map(({ cluster }) => cluster), stage.handle(till)];

    const answers = await Promise.all(handles.map((one) => one.with(keyed("a")).do.pay(5)));
    const refusals = await Promise.all(
      handles.map((one) =>
        one
          .with(keyed("a"))
          .do.decline()
          .catch((error) => ({ ...error, message: error.message })),
      ),
    );

    assert.deepEqual(answers, [1, 1, 1, 1]);
    assert.deepEqual([refusals[0].code, refusals[0].statusCode], ["DECLINED", 402]);
    assert.deepEqual(refusals, new Array(4).fill(refusals[0]));
    assert.equal(await members[0].cluster.ask.runs(), 1);
  }));

test("only an equal input of the same command and scope is a repeat", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll(till);
    const { pay, tip } = cluster.with(keyed("a")).do;
    const item = { sku: 1, size: "M" };
    await pay({ euros: 5, items: [item, item] });

    assert.equal(await pay({ items: [{ size: "M", sku: 1 }, { ...item }], euros: 5 }), 1);
    for (const other of [{ euros: "5", items: [item, item] }, { euros: 5 }, undefined])
      await assert.rejects(pay(other), REUSED);
    assert.equal(await tip(), 2);
    assert.equal(await cluster.with(keyed("a", { scope: 7 })).do.pay(), 3);
    assert.equal(await cluster.with(keyed("a", { scope: "7" })).do.pay(), 3);
    assert.equal(await cluster.with(keyed("7", { scope: "a" })).do.pay(), 4);
    const plain = cluster.with(keyed(undefined)).do;
    assert.deepEqual([await plain.pay(), await plain.pay()], [5, 6]);
  }));

test("a bad key fails its call with the status 400, and a missing rememberMs is a bug", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll(till);
    const invalid = { name: "Refused", code: "INVALID_IDEMPOTENCY_KEY", statusCode: 400 };

    for (const key of ["", "x".repeat(256), 7, null, ["a", "b"], {}])
      await assert.rejects(cluster.with(keyed(key)).do.pay(), invalid);
    for (const scope of [{}, Number.NaN])
      await assert.rejects(cluster.with(keyed("a", { scope })).do.pay(), invalid);
    for (const rememberMs of [undefined, 0, -1, Number.NaN, "1d", Number.POSITIVE_INFINITY])
      assert.throws(() => cluster.with(keyed("a", { rememberMs })), /idempotency\.rememberMs/);
    assert.throws(() => cluster.with(keyed("a", { ttlMs: 1 })), /ttlMs/);
    assert.throws(() => cluster.with({ idempotency: null as never }), /idempotency: must be/);
    const { idempotency } = keyed("x".repeat(255));
    for (const given of [Object.create(idempotency), idempotency])
      assert.equal(await cluster.with({ idempotency: given }).do.pay(), 1);
  }));

test("a bug is remembered only if the version isn't atomic", async () => {
  for (const atomic of [true, false]) {
    await withMembers(async (stage) => {
      const [{ cluster }] = await stage.startAll(machine({ ...parts, atomic }));
      const { flaky } = cluster.with(keyed("a")).do;
      await assert.rejects(flaky(), { code: "COMMAND_FAILED" });
      await cluster.do.pay();

      if (atomic) assert.equal(await flaky(), 2);
      else await assert.rejects(flaky(), { code: "COMMAND_FAILED" });
      assert.equal(await cluster.ask.runs(), 2);
    });
  }
});

test("a record wins over the validator on a member that lags, and its verdict isn't kept", () =>
  withClients(2, async (stage) => {
    let isOpen = false;
    let calls = 0;
    const validate = (value: unknown) =>
      isOpen ? { value: { value, nth: calls++ } } : { issues: [{ message: "is closed" }] };
    const checked = machine({
      ...parts,
      inputs: { pay: { "~standard": { validate } } } as Record<never, never>,
    });
    const members = await stage.startAll(checked);
    await assert.rejects(members[0].cluster.with(keyed("a")).do.pay(5), { code: "INVALID_INPUT" });
    const lagging = members.findIndex(({ replica }) => replica.status().role !== "leader");
    const late = members[lagging] ?? assert.fail();
    const other = members[(lagging + 1) % 3] ?? assert.fail();
    stage.network.isolate(lagging + 1);
    isOpen = true;
    assert.equal(await other.cluster.with(keyed("a")).do.pay(5), 1);
    isOpen = false;

    const repeated = late.cluster.with(keyed("a")).do.pay(5);
    stage.network.heal();

    assert.equal(await repeated, 1);
    const client = stage.handle(checked, [ADDRESSES[lagging] ?? ""]);
    assert.equal(await client.with(keyed("a")).do.pay(5), 1);
    await assert.rejects(client.with(keyed("a")).do.pay(6), REUSED);
  }));

test("a record wins over a lease that has ended, and that refusal isn't kept", () =>
  withClients(3, async (stage) => {
    const [member] = await stage.startAll(till);
    for (const [nth, handle] of [member.cluster, stage.handle(till)].entries()) {
      const [lease, first] = await handle.lock("till", async (lease) => {
        return [lease, await handle.with({ ...keyed(`a${nth}`), lease }).do.pay()] as const;
      });

      assert.equal(await handle.with({ ...keyed(`a${nth}`), lease }).do.pay(), first);
      await assert.rejects(handle.with({ ...keyed(`b${nth}`), lease }).do.pay(), /lease is not/);
      assert.equal(await handle.with(keyed(`b${nth}`)).do.pay(), first + 1);
    }
  }));

test("a record outlasts a snapshot, an upgrade, and the removal of its command", () =>
  withClients(4, async (stage) => {
    const members = await stage.startAll(till);
    const client = stage.handle(till);
    await client.with(keyed("a")).do.pay();
    await stage.clock.sleep(5000);
    await members[0].replica.snapshot();
    for (const id of [1, 2, 3]) await stage.crash(id);
    const next = nextVersion(till, {
      version: 2,
      upgrade: () => ({ runs: 100 }),
      commands: { pay: null },
    });
    const [{ cluster }] = await stage.startAll(next);
    while ((await cluster.with(PATIENT).ask.runs()) < 100) await stage.clock.sleep(100);

    assert.equal(await client.with(keyed("a")).do.pay(), 1);
    await assert.rejects(client.with(keyed("b")).do.pay(), { reason: "unknown-name" });
  }));

test("a record expires by log time, without ticks before that", () =>
  withMembers(async (stage) => {
    const [{ cluster, replica, parts: own }] = await stage.startAll(till);
    const { pay } = cluster.with(keyed("a", { rememberMs: 60_000 })).do;
    await pay();
    await stage.clock.sleep(20_000);
    const { lastIndex } = replica.status();

    await stage.clock.sleep(39_000);
    assert.equal(replica.status().lastIndex, lastIndex);
    assert.equal(await pay(), 1);

    await stage.clock.sleep(2000);
    assert.equal(own.application.records.count, 0);
    assert.equal(await pay(), 2);
  }));

test("an answer that is too large to keep gives the repeat an error, and runs nothing", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll(till);
    const { echo } = cluster.with(keyed("a")).do;
    assert.equal((await echo(70_000)).length, 70_000);

    await assert.rejects(echo(70_000), /64 KiB isn't kept for a repeated call/);
    assert.equal(await cluster.ask.runs(), 1);
  }));

test("at the bound of the smallest member, only new keys are refused, after a warning", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 1e9).set(2, 1e9).set(3, 20_000);
    const members = await stage.startAll(till);
    const [{ cluster, events, port }] = members;
    await stage.clock.sleep(3000);
    const call = (nth: number) => cluster.with(keyed(`${nth}`, { rememberMs: 9000 })).do.echo(900);
    for (let nth = 0; nth < 9; nth++) await call(nth);
    assert.match(
      events.map(({ text }) => text).join(),
      /holds 8 idempotency keys in 8.\d kB of 10/,
    );

    const burst = await Promise.allSettled([9, 10, 11].map(call));

    assert.deepEqual(
      burst.map((one) => (one.status === "rejected" ? one.reason.reason : "done")),
      ["done", "no-space", "no-space"],
    );
    assert.equal((await call(0)).length, 900);
    assert.equal(await cluster.do.pay(), 11);
    assert.deepEqual(
      port.health.conditions().map(({ code, isTrouble }) => [code, isTrouble]),
      [["quota", false]],
    );
    await stage.clock.sleep(11_000);
    await call(10);
    assert.deepEqual(
      members.map(({ parts: own }) => own.problems),
      [[], [], []],
    );
  }));

test("before format 8 a keyed call waits, and never runs without its key", () =>
  withClients(5, async (stage) => {
    stage.options = { holdsFormat: () => true };
    const [{ cluster }] = await stage.startAll(till);
    stage.options = {};
    await cluster.with(PATIENT).do.pay();

    for (const handle of [cluster, stage.handle(till)]) {
      const call = handle.with({ ...keyed("a"), timeoutMs: 2000 }).do.pay();
      await assert.rejects(call, { name: "NotDone", reason: "old-members" });
    }

    assert.equal(await cluster.ask.runs(), 1);
    const waiting = stage.handle(till).with(keyed("a")).do.pay();
    for (const id of [1, 2, 3]) await stage.crash(id).then(() => stage.start(id, till));
    assert.equal(await waiting.catch(() => stage.handle(till).with(keyed("a")).do.pay()), 2);
  }));

test("an adoption takes the records together with the state", () =>
  withMembers(async (stage) => {
    const members = await stage.startAll(till);
    await members[0].cluster.with(keyed("a")).do.pay();
    await stage.clock.sleep(1000);
    members[1].parts.application.records.expire(2 * DAY_MS);
    await members[0].cluster.with(PATIENT).do.tip();
    await stage.clock.sleep(10_000);
    assert.match(members[1].events.map(({ text }) => text).join(), /differ/);

    await members[0].port.repairs.adopt(1);

    for (const { cluster } of members) assert.equal(await cluster.with(keyed("a")).do.pay(), 1);
  }));

test("members whose refusals have other texts agree on the records and on their bound", () =>
  withMembers(async (stage) => {
    const start = (id: number) => {
      const decline = (): void => {
        throw new Refused("No".repeat(200 * id));
      };
      stage.quotas.set(id, 20_000);
      return stage.start(id, machine({ ...parts, commands: { decline } }));
    };
    const members = [await start(1), await start(2), await start(3)];
    const codes = new Set<string>();

    for (let nth = 0; nth < 30; nth++) {
      const { decline } = (members[nth % 3] ?? assert.fail()).cluster.with(keyed(`${nth}`)).do;
      codes.add(await decline().then(String, ({ code }) => code));
    }
    await stage.clock.sleep(10_000);

    assert.deepEqual([...codes], ["REFUSED", "NOT_DONE"]);
    assert.equal(new Set(members.map((one) => one.parts.application.records.count)).size, 1);
    for (const member of members) assert.deepEqual(member.parts.problems, []);
  }));
