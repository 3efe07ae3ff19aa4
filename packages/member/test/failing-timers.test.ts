/** No timer is lost in silence: application-32, application-34, and the timers of `upgrade`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, machine, nextVersion, Refused } from "@holdfast/library";
import { type SimulatedMember, withMembers } from "./member-scene.ts";

interface Plans {
  renewals: number[];
}

const PATIENT = { timeoutMs: 30_000 };
const HOUR_MS = 3_600_000;

/** `renew` sets its next round first, and then calls `work`. */
function plansWith(work: (at: At) => void = () => {}) {
  return machine({
    state: (): Plans => ({ renewals: [] }),
    commands: {
      subscribe(_plans: Plans, count: number, at: At): void {
        for (let nth = 0; nth < count; nth++)
          at.schedule(`plan ${nth}`, { afterMs: 1000, command: "renew", input: [nth, 1] });
      },
      renew(plans: Plans, [nth, month]: [number, number], at: At): void {
        at.schedule(`plan ${nth}`, { afterMs: HOUR_MS, command: "renew", input: [nth, month + 1] });
        plans.renewals.push(month);
        work(at);
      },
      cancel: (_plans: Plans, key: string, at: At) => at.cancel(key),
    },
    queries: { renewals: (plans: Plans) => plans.renewals },
  });
}

function conditionsOf({ port }: Pick<SimulatedMember<object, object, object>, "port">) {
  return port.health.conditions().map(({ code, text, isTrouble }) => ({ code, text, isTrouble }));
}

test("application-32 a failing timer backs off, is reported, and renews after the correction", () =>
  withMembers(async (stage) => {
    const times = new Set<number>();
    const bad = plansWith((at) => {
      if (at.version > 1) return;
      times.add(at.time);
      throw new Error("A bug");
    });
    const members = await stage.startAll(bad);
    await members[0].cluster.with(PATIENT).do.subscribe(1);
    await stage.clock.sleep(20_000);

    const pauses = [...times].map((time, at, all) =>
      Math.round((time - (all[at - 1] ?? time)) / 1000),
    );
    assert.deepEqual(pauses, [0, 1, 2, 4, 8]);
    const text = `keeps trying a timer whose command fails: "plan 0" ("renew" has thrown 5 times: A bug)`;
    for (const member of members)
      assert.deepEqual(conditionsOf(member), [{ code: "timers-failing", text, isTrouble: false }]);

    await members[0].replica.snapshot();
    for (const id of [1, 2, 3]) await stage.kill(id);
    const [fixed] = await stage.startAll(nextVersion(bad, { version: 2 }));
    await stage.clock.sleep(6000);

    assert.deepEqual(await fixed.cluster.ask.renewals(), [1]);
    assert.deepEqual(conditionsOf(fixed), []);
  }));

test("application-32 canceling a failing timer ends its condition", () =>
  withMembers(async (stage) => {
    const [member] = await stage.startAll(plansWith(() => assert.fail("A bug")));
    await member.cluster.with(PATIENT).do.subscribe(1);
    await stage.clock.sleep(1500);

    assert.equal(await member.cluster.do.cancel("plan 0"), true);
    assert.deepEqual(conditionsOf(member), []);
  }));

test("application-32 many failing timers take turns, so that calls wait for only a few", () =>
  withMembers(async (stage) => {
    Object.assign(stage, { voters: [1], founding: undefined });
    const runsAt = new Map<number, number>();
    const bad = plansWith(({ index }) => {
      runsAt.set(index, 1 + (runsAt.get(index) ?? 0));
      throw new Error("A bug");
    });
    const member = await stage.start(1, bad);
    await member.cluster.with(PATIENT).do.subscribe(500);
    await stage.clock.sleep(1500);
    runsAt.clear();

    await stage.clock.sleep(2000);

    assert.deepEqual([...runsAt.values()], new Array(10).fill(50));
    assert.match(`${conditionsOf(member)[0]?.text}`, /^keeps trying 500 timers .*, and others$/);
  }));

test("a timer whose command refuses is logged with its key, and keeps what it has set itself", () =>
  withMembers(async (stage) => {
    const strict = plansWith(() => {
      throw new Refused("No credits");
    });
    const [member] = await stage.startAll(strict);
    await member.cluster.with(PATIENT).do.subscribe(1);
    await stage.clock.sleep(5000);

    assert.deepEqual(
      member.events.map(({ kind }) => kind),
      ["timer-refused"],
    );
    assert.match(`${member.events[0]?.text}`, /timer "plan 0" .* refused: No credits$/);
    assert.deepEqual([member.parts.application.timers.size, conditionsOf(member)], [1, []]);
  }));

test("application-34 a member whose code lacks the command of a timer stops before it serves", () =>
  withMembers(async (stage) => {
    const plans = plansWith();
    const [{ cluster }, , { replica }] = await stage.startAll(plans);
    await cluster.with(PATIENT).do.subscribe(1);
    await stage.clock.sleep(5000);
    await replica.snapshot();
    await stage.close(3);
    const { renew: _, ...commands } = plans.commands;

    const lacking = await stage.start(3, machine({ ...plans, commands } as never) as typeof plans);

    await assert.rejects(lacking.cluster.with(PATIENT).do.cancel("plan 0"), { reason: "failed" });
    assert.match(`${lacking.failures}`, /The timer "plan 0" calls the command "renew"/);
  }));

test("application-34 if such a timer fires anyway, only the machine stops", () =>
  withMembers(async (stage) => {
    const plans = plansWith();
    const [{ cluster }] = await stage.startAll(plans);
    await cluster.with(PATIENT).do.subscribe(0);
    const { renew: _, ...commands } = plans.commands;
    for (const id of [1, 2, 3]) await stage.close(id);
    const members = await stage.startAll(machine({ ...plans, commands } as never) as typeof plans);
    await members[0].cluster.with(PATIENT).do.subscribe(1);

    await stage.clock.sleep(3000);

    for (const member of members) {
      assert.deepEqual(member.failures, []);
      assert.match(`${member.events[0]?.text}`, /^has stopped its state machine: The timer/);
      assert.deepEqual(
        conditionsOf(member).map(({ code }) => code),
        ["machine-stopped"],
      );
      await assert.rejects(member.cluster.ask.renewals(), /timer "plan 0"/);
      await member.cluster.kv.put("key", "value");
      assert.equal(await member.cluster.lock("lock", () => "held"), "held");
    }
    for (const id of [1, 2, 3]) await stage.close(id);
    const [mended] = await stage.startAll(plans);
    assert.deepEqual(await mended.cluster.with(PATIENT).ask.renewals(), [1]);
  }));

test("application-8 a new cluster gets the timers of upgrade, with the date of its first entry", () =>
  withMembers(async (stage) => {
    for (const id of [1, 2, 3]) stage.skews.set(id, 1e12);
    const second = nextVersion(plansWith(), {
      version: 2,
      upgrade(old: Plans, _from, at): Plans {
        at.schedule("sweep", { date: at.date + 2000, command: "renew", input: [0, at.date] });
        return old;
      },
    });
    const members = await stage.startAll(second);

    await stage.clock.sleep(10_000);

    for (const { state } of members) {
      assert.equal(state.renewals.length, 1);
      assert.ok((state.renewals[0] ?? 0) >= 1e12);
    }
  }));

test("application-8 a new cluster doesn't start if upgrade fails at its real date", () =>
  withMembers(async (stage) => {
    Object.assign(stage, { voters: [1], founding: undefined });
    stage.skews.set(1, 1e12);
    const upgrade = (old: Plans, _from: number, at: At): Plans => {
      at.schedule("end", { afterMs: 5000 - at.date, command: "renew" });
      return old;
    };
    const failing = await stage.start(1, nextVersion(plansWith(), { upgrade }));
    await assert.rejects(failing.cluster.ask.renewals(), { reason: "failed" });
    assert.match(`${failing.failures}`, /version 2 fails for the state of a new cluster .afterMs/);
    await stage.kill(1);

    const state = (): Plans => ({ renewals: [7] });
    const own = nextVersion(nextVersion(plansWith(), { upgrade }), { state, upgrade: state });
    assert.deepEqual(await (await stage.start(1, own)).cluster.ask.renewals(), [7]);
  }));
