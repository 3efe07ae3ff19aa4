/** `at.date` in the command of a timer. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, nextVersion } from "@holdfast/library";
import { Calendar } from "../src/state/calendar.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const EVERY_MS = 1000;
const HOUR_MS = 3_600_000;

const metronome = machine({
  state: () => [] as number[],
  commands: {
    beat(dates, _input, at) {
      dates.push(at.date);
      at.schedule("beat", { afterMs: EVERY_MS, command: "beat" });
    },
  },
  queries: { dates: (dates) => dates },
});

type Beating = Awaited<ReturnType<typeof begin>>[number];

async function begin(stage: MemberScene) {
  const all = await stage.startAll(metronome);
  await all[0].cluster.do.beat();
  await stage.clock.sleep(5.5 * EVERY_MS);
  return all;
}

/** How far the date of the next beat is behind the true time. */
async function nextLag({ clock }: MemberScene, { state }: Beating): Promise<number> {
  const { length } = state;
  while (state.length === length) await clock.sleep(1);
  return Math.round(clock.now() - Number(state.at(-1)));
}

test("application-18 a repeating timer has the true date from its first run after an outage", () =>
  withMembers(async (stage) => {
    const all = await begin(stage);
    await all[1].replica.snapshot();
    await Promise.all(all.map(({ cluster }) => cluster.close()));
    await stage.clock.sleep(HOUR_MS);
    // The leader never hears the third member.
    const [one, two] = [await stage.start(1, metronome), await stage.start(2, metronome)];
    const lagMs = await nextLag(stage, one);
    assert.ok(Math.abs(lagMs) < 200, `${lagMs} ms`);

    const three = await stage.start(3, metronome);
    await stage.clock.sleep(10_500);
    for (const { state, events } of [two, three]) {
      assert.deepEqual([state.slice(0, 15), events], [one.state.slice(0, 15), []]);
    }
  }));

test("application-18 timers follow a wall clock that is set forward, and back again", () =>
  withMembers(async (stage) => {
    const [one] = await begin(stage);
    for (const skewMs of [HOUR_MS, 0]) {
      for (const id of [1, 2, 3]) stage.skews.set(id, skewMs);
      const lagMs = await nextLag(stage, one);
      assert.ok(Math.abs(lagMs + skewMs) < 200, `${lagMs} ms`);
    }
  }));

test("application-18 a leader whose clock lags a little doesn't make a timer seem early", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll(metronome);
    await all[0].cluster.ask.dates();
    stage.skews.set(all[0].replica.status().leader, -300);
    const follower = all.find(({ replica }) => replica.status().role !== "leader");
    await follower?.cluster.do.beat();
    await stage.clock.sleep(1.5 * EVERY_MS);
    const [set = 0, fired] = await all[0].cluster.ask.dates();
    assert.equal(fired, set + EVERY_MS);
  }));

test("application-18 a log without dates replays as it ran, and then gets them", async (context) => {
  const { mock } = context.mock.method(Calendar.prototype, "noteTime", () => {});
  await withMembers(async (stage) => {
    const all = await begin(stage);
    await Promise.all(all.map(({ cluster }) => cluster.close()));
    await stage.clock.sleep(HOUR_MS);
    const [one] = await stage.startAll(metronome);
    assert.ok((await nextLag(stage, one)) > HOUR_MS);
    assert.equal(one.parts.calendar.savedVersion, undefined);
    const before = [...one.state];

    mock.restore();
    for (const id of [1, 2, 3]) await stage.crash(id);
    const [again] = await stage.startAll(metronome);
    await again.cluster.ask.dates();
    assert.ok(Math.abs(await nextLag(stage, again)) < 200);
    assert.deepEqual(again.state.slice(0, before.length), before);
  });
});

const agenda = machine({
  state: () => [] as { key: string; date: number; index: number }[],
  commands: {
    plan(_done, dates: Record<string, number | Date>, at) {
      for (const [key, date] of Object.entries(dates))
        at.schedule(key, { date, command: "note", input: key });
      return at.index;
    },
    note: (done, key: string, { date, index }) => void done.push({ key, date, index }),
  },
  queries: { keys: (done) => done.map(({ key }) => key).join() },
});

test("application-13 past dates fire in their order, but not at the entry that has set them", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(agenda);

    const index = await one.cluster.do.plan({ second: -5, third: new Date(-1), first: -9 });
    await stage.clock.sleep(EVERY_MS);

    assert.deepEqual(
      one.state.map((note) => [note.key, note.index > index]),
      ["first", "second", "third"].map((key) => [key, true]),
    );
    for (const date of [Number.NaN, "2030-01-01", new Date(Number.NaN), undefined])
      await assert.rejects(one.cluster.do.plan({ bad: date as number }), {
        code: "COMMAND_FAILED",
      });
  }));

test("application-18 a timer with a date isn't late by an outage, and isn't early", () =>
  withMembers(async (stage) => {
    const [{ cluster, replica }] = await stage.startAll(agenda);
    const dates = { missed: HOUR_MS / 2, later: HOUR_MS + 20_000 };
    await cluster.do.plan(dates);
    await stage.clock.sleep(5000);
    await replica.snapshot();
    for (const id of [1, 2, 3]) await stage.kill(id);
    await stage.clock.sleep(HOUR_MS);

    const [one] = await stage.startAll(agenda);
    assert.equal(await one.cluster.ask.keys(), "missed");
    await stage.clock.sleep(dates.later - 300 - stage.clock.now());
    assert.equal(one.state.map(({ key }) => key).join(), "missed");
    await stage.clock.sleep(600);

    assert.equal(one.state.map(({ key }) => key).join(), "missed,later");
    assert.ok((one.state[1]?.date ?? 0) >= dates.later);
  }));

test("application-18 an idle leader whose clock jumps past a date fires the timer", () =>
  withMembers(async (stage) => {
    const [one] = await stage.startAll(agenda);
    await one.cluster.do.plan({ wake: HOUR_MS });
    await stage.clock.sleep(5000);

    for (const id of [1, 2, 3]) stage.skews.set(id, HOUR_MS);
    await stage.clock.sleep(EVERY_MS);

    assert.equal(one.state.length, 1);
  }));

test("application-13 upgrade sees the date of a timer, and can move the timer with it", () =>
  withMembers(async (stage) => {
    await (await stage.startAll(agenda))[0].cluster.do.plan({ old: 30_000 });
    for (const id of [1, 2, 3]) await stage.close(id);
    const next = nextVersion(agenda, {
      version: 2,
      upgrade(done, _from, at) {
        for (const [key, timer] of at.timers()) at.schedule(key, { ...timer, input: timer.date });
        return done;
      },
    });

    const [one] = await stage.startAll(next);
    await stage.clock.sleep(31_000 - stage.clock.now());

    assert.deepEqual(
      one.state.map(({ key }) => key),
      [30_000],
    );
  }));
