/** Retrying all open failures of many schedules, as the command and the live page do. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduledRun } from "@holdfast/library";
import { type Backlog, findBacklog, type RetryProgress, retryAll } from "@holdfast/library";
import { type MemberScene, withMembers } from "./member-scene.ts";

const PERIOD_MS = 100_000;

/** Each tenant has failed in three periods, and has then succeeded once. A retry takes 2 s. */
async function afterOutage(stage: MemberScene, tenants: number) {
  const [{ cluster, port }] = await stage.startAll();
  const { clock } = stage;
  const platform = { store: port.store, clock, date: () => Math.floor(clock.now()) };
  const database = { isDown: true, active: 0, peak: 0, calls: [] as string[] };
  const stops = Array.from({ length: tenants }, (_, nth) => {
    const stop = new AbortController();
    const nextRun = (after: Date) =>
      +after < 4 * PERIOD_MS ? new Date(+after - (+after % PERIOD_MS) + PERIOD_MS) : null;
    const task = async ({ dueAt }: ScheduledRun) => {
      if (clock.now() > 4.1 * PERIOD_MS) {
        database.calls.push(`${+dueAt / PERIOD_MS} tenant ${nth}`);
        database.peak = Math.max(database.peak, ++database.active);
        await clock.sleep(2000);
        database.active--;
      }
      assert.ok(!database.isDown);
    };
    cluster.schedule(`tenant ${nth}`, { nextRun }, task, { attempts: 1, signal: stop.signal });
    return stop;
  });
  await clock.sleep(3.5 * PERIOD_MS);
  database.isDown = false;
  await clock.sleep(0.7 * PERIOD_MS);
  const find = (selection = {}) => findBacklog(port.store, selection, {});
  const retry = async (backlog: Backlog, stopsAt = (_: RetryProgress) => false) => {
    for await (const progress of retryAll(platform, backlog, {}))
      if (progress.isDone || stopsAt(progress)) return progress;
    return assert.fail("no last report");
  };
  return { cluster, database, stops, find, retry };
}

test("each open failure runs once, oldest first and 20 at a time, also across a stop", () =>
  withMembers(async (stage) => {
    const { cluster, database, find, retry } = await afterOutage(stage, 30);
    const backlog = await find();
    const { count, schedules, oldestDueAt } = backlog.summary;
    assert.deepEqual([count, schedules, oldestDueAt], [90, 30, PERIOD_MS]);

    await retry(backlog, ({ succeeded }) => succeeded >= 20);
    // The retries of the first call are still running, and aren't among those of this selection.
    await retry(await find({ since: 3 * PERIOD_MS }));
    await retry(await find());

    assert.deepEqual([database.calls.length, new Set(database.calls).size], [90, 90]);
    assert.ok(database.calls.slice(0, 30).every((call) => call.startsWith("1 ")));
    assert.equal(database.peak, 20);
    await assert.rejects(find(), { name: "Refused", message: "No schedule has an open failure" });
    await cluster.close();
  }));

test("a time that fails again isn't asked for twice, and one that was dismissed not at all", () =>
  withMembers(async (stage) => {
    const { cluster, database, find, retry } = await afterOutage(stage, 2);
    const backlog = await find({ name: "tenant 1" });
    await cluster.schedules.dismiss("tenant 1", { dueAt: 2 * PERIOD_MS });
    database.isDown = true;

    const { failed, closed } = await retry(backlog);

    assert.deepEqual([failed, closed, database.calls], [2, 1, ["1 tenant 1", "3 tenant 1"]]);
    assert.equal((await find()).summary.count, 5);
    await cluster.close();
  }));

test("schedules that no process has are skipped and named, and keep no retry waiting", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 25);
    for (const stop of stops.slice(0, 22)) stop.abort();

    const { succeeded, skipped, skippedSchedules } = await retry(await find());

    assert.deepEqual([succeeded, skipped, skippedSchedules.length], [9, 66, 22]);
    assert.ok(!skippedSchedules.includes("tenant 22"));
    assert.deepEqual((await find()).retries, []);
    await cluster.close();
  }));

test("a schedule whose current run hangs is skipped after a minute", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 2);
    stops[0]?.abort();
    cluster.schedule("tenant 0", { everyMs: 1e9 }, () => stage.clock.sleep(70_000));
    await cluster.schedules.run("tenant 0");
    await stage.clock.sleep(2000);

    const { succeeded, skippedSchedules } = await retry(await find());

    assert.deepEqual([succeeded, skippedSchedules], [3, ["tenant 0"]]);
    await stage.clock.sleep(20_000);
    await cluster.close();
  }));

test("calls that are stopped again and again leave at most 20 retries waiting", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 50);
    for (const stop of stops) stop.abort();

    for (const selection of [{}, {}, { since: 3 * PERIOD_MS }, {}]) {
      const stopAt = stage.clock.now() + 15_000;
      await retry(await find(selection), () => stage.clock.now() > stopAt);
      await stage.clock.sleep(1000);
      assert.equal((await find()).retries.length, 20);
    }
    await cluster.close();
  }));

test("a retry that an operator has asked for goes on waiting for its process", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 2);
    stops[0]?.abort();
    const dueAt = await cluster.schedules.retry("tenant 0");

    const { succeeded, skipped } = await retry(await find());

    assert.deepEqual([succeeded, skipped], [3, 3]);
    assert.deepEqual((await find()).retries, [{ name: "tenant 0", dueAt: +dueAt }]);
    await cluster.close();
  }));

test("the retries of operators all stay, and don't keep other schedules from theirs", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 26);
    for (const [nth, stop] of stops.slice(0, 25).entries()) {
      stop.abort();
      await cluster.schedules.retry(`tenant ${nth}`);
    }

    const { succeeded } = await retry(await find());

    assert.deepEqual([succeeded, (await find()).retries.length], [3, 25]);
    await cluster.close();
  }));

test("a later call withdraws what a stopped one has left, unless an operator has asked for it too", () =>
  withMembers(async (stage) => {
    const { cluster, stops, find, retry } = await afterOutage(stage, 20);
    for (const stop of stops) stop.abort();
    const stopAt = stage.clock.now() + 2000;
    await retry(await find(), () => stage.clock.now() > stopAt);
    await cluster.schedules.retry("tenant 7", { dueAt: PERIOD_MS });

    await retry(await find());

    assert.deepEqual((await find()).retries, [{ name: "tenant 7", dueAt: PERIOD_MS }]);
    assert.ok(stage.clock.now() < stopAt + 20_000, "they are followed side by side");
    await cluster.close();
  }));
