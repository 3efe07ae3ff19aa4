/** `lead` and `once`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { play } from "./recipes-scene.ts";

const DAY_MS = 86_400_000;

test("the next term begins only when the work of the last one has ended", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const events: string[] = [];
    for await (const term of recipes.lead("poller")) {
      events.push("begins");
      if (events.length > 2) break;
      port.link.cutUntil = scene.now + 12_000;
      await new Promise((resolve) => term.signal.addEventListener("abort", resolve));
      await scene.sleep(1000);
      events.push("ends");
    }
    assert.deepEqual(events, ["begins", "ends", "begins"]);
    assert.deepEqual(scene.keys, {}, "leaving the loop resigns");
  }));

test("another process leads as soon as the leader leaves its loop or dies", () =>
  play(async (scene) => {
    const leaders: string[] = [];
    const lead = async (name: string, forMs: number) => {
      const member = scene.open(name);
      for await (const _term of member.recipes.lead("poller")) {
        leaders.push(`${name} at ${Math.round(scene.now / 1000)} s`);
        await scene.sleep(forMs);
        if (name === "b") member.process.kill();
        break;
      }
    };
    void lead("a", 3000);
    await scene.sleep(10);
    void lead("b", 1000);
    await scene.sleep(10);
    void lead("c", 1000);
    await scene.sleep(30_000);
    // The last sign of life of b was at 2.4 s.
    assert.deepEqual(leaders, ["a at 0 s", "b at 3 s", "c at 12 s"]);
  }));

test("the loop goes on after an outage, and ends with its signal or the cluster", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const stop = new AbortController();
    let terms = 0;
    port.link.cutUntil = scene.now + 20_000;
    const both = [{ signal: stop.signal }, {}].map(async (options, at) => {
      for await (const term of recipes.lead(`poller-${at}`, options)) {
        terms++;
        await new Promise((resolve) => term.signal.addEventListener("abort", resolve));
      }
    });
    await scene.sleep(30_000);
    assert.equal(terms, 2);
    stop.abort();
    await both[0];
    await recipes.close();
    await both[1];
    const late = recipes.lead("poller")[Symbol.asyncIterator]().next();
    await assert.rejects(late, { name: "NotDone", reason: "closed" });
    assert.deepEqual(scene.keys, {});
  }));

test("a job runs once, even if all want to run it at the same time", () =>
  play(async (scene) => {
    let runs = 0;
    const backup = async (): Promise<void> => {
      await scene.sleep(60_000);
      runs++;
    };
    const members = [1, 2, 3].map((id) => scene.open(`member ${id}`));
    const all = members.map(({ recipes }) => recipes.once("backup", backup));
    assert.deepEqual((await Promise.all(all)).toSorted(), [false, false, true]);
    assert.equal(runs, 1);
    assert.deepEqual(
      new Set(Object.values(scene.keys)),
      new Set(['"member 1 #2"']),
      "only the mark",
    );
    const { commands } = scene.store;
    assert.equal(await members[1]?.recipes.once("backup", backup), false);
    assert.equal(scene.store.commands, commands, "finding that out again writes nothing");
  }));

test("if the job fails or its process dies, the next caller runs it", () =>
  play(async (scene) => {
    const broken = new Error("The disk is full");
    const fails = scene.open().recipes.once("backup", () => Promise.reject(broken));
    const dying = scene.open();
    void dying.recipes.once("backup", () => dying.process.kill());
    const third = scene.open().recipes.once("backup", () => {});
    await assert.rejects(fails, broken);
    assert.equal(await third, true);
  }));

test("a job doesn't start if its lease has ended by then", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    // With another key below the name, the job reads its mark when its turn has come.
    await scene.put("backup/other", "");
    const { range } = port;
    // The second look whether it was done takes longer than the holder has.
    port.range = (request, options) => {
      if (scene.store.commands > 1) port.link.cutUntil = scene.now + 4000;
      return range.call(port, request, options);
    };
    let runs = 0;
    const job = recipes.once("backup", () => runs++, { ttlMs: 5000 });
    await assert.rejects(job, { name: "NotDone" });
    assert.equal(runs, 0);
  }));

test("locks-4 a job doesn't start if the machine has slept until its lease had ended", () =>
  play(async (scene) => {
    const member = scene.open();
    const { execute } = member.port;
    member.port.execute = (command, options) => {
      member.dateOffsetMs += 60_000;
      return execute.call(member.port, command, options);
    };
    let runs = 0;
    await assert.rejects(
      member.recipes.once("backup", () => runs++),
      { name: "NotDone" },
    );
    assert.equal(runs, 0);
  }));

test("the signal also ends the wait whether a job was done", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    port.link.cutUntil = scene.now + 60_000;
    const stop = new AbortController();
    const job = recipes.once("backup", () => {}, { signal: stop.signal });
    await scene.sleep(100);
    stop.abort();
    await assert.rejects(job, { name: "NotDone" });
    assert.equal(Math.round(scene.now), 100);
  }));

test("a job is remembered beyond 30 days", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    assert.equal(await recipes.once("backup", () => {}), true);
    await scene.sleep(40 * DAY_MS);
    assert.equal(await recipes.once("backup", () => {}), false);
  }));

test("rememberMs says how long a job is remembered", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    assert.equal(await recipes.once("poll", () => {}, { rememberMs: 60_000 }), true);
    await scene.sleep(59_000);
    assert.equal(await recipes.once("poll", () => {}, { rememberMs: DAY_MS }), false);
    await scene.sleep(60_000);
    assert.equal(await recipes.once("poll", () => {}), true);
  }));

test("a mark that shares the lease of an earlier one is remembered for its whole time", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const ran = (name: string) => recipes.once(name, () => {}, { rememberMs: 60_000 });
    await ran("first");
    await scene.sleep(30_000);
    await ran("second");
    await scene.sleep(59_000);
    assert.equal(await ran("second"), false);
  }));

test("a mark is made to last with one write, and the call resolves if that fails", (t) =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    await recipes.once("poll", () => {}, { rememberMs: 60_000 });
    const execute = t.mock.method(port, "execute");
    execute.mock.mockImplementationOnce(() => Promise.reject(new Error("No space")));

    for (let nth = 0; nth < 4; nth++) assert.equal(await recipes.once("poll", () => {}), false);

    assert.equal(execute.mock.callCount(), 2);
    await scene.sleep(120_000);
    assert.equal(await recipes.once("poll", () => {}), false);
  }));

test("LEASE_ENDED: a job whose process was cut off may run again, and its caller learns it", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const first = recipes.once("backup", async () => {
      port.link.cutUntil = scene.now + 30_000;
      await scene.sleep(20_000);
    });
    await scene.sleep(100);
    const second = scene.open().recipes.once("backup", () => {});
    await assert.rejects(first, { code: "LEASE_ENDED", message: /"backup" has run here/ });
    assert.equal(await second, true);
  }));

test("the outcome of a job is stored as soon as the cluster answers again", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const isDone = recipes.once("backup", () => {
      port.link.cutUntil = scene.now + 6000;
    });
    assert.equal(await isDone, true);
    assert.deepEqual(new Set(Object.values(scene.keys)), new Set(['"test #2"']), "only the mark");
  }));
