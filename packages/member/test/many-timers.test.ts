/** Thousands of timers that are due together run over several turns, as if they ran in one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { membersOf } from "@holdfast/raft";
import { foundedBy } from "@holdfast/testkit";
import { type MemberScene, withMembers } from "./member-scene.ts";

const TIMERS = 3500;

const alarms = machine({
  state: () => ({ rung: 0, sum: 0 }),
  commands: {
    plan(_state, count: number, at) {
      for (let nth = 0; nth < count; nth++)
        at.schedule(`${nth}`, { afterMs: 1000, command: "ring" });
    },
    ring(state, _input: undefined, at) {
      state.rung++;
      state.sum += at.random();
    },
    count: ({ rung }) => rung,
  },
  queries: { rung: ({ rung }) => rung },
});

function beforeEachTurn({ clock }: MemberScene, look: () => void): void {
  const soon = clock.soon.bind(clock);
  clock.soon = (run) =>
    soon(() => {
      look();
      run();
    });
}

/** Resolves with the result of `act`, which runs once when some timers have run, and some not. */
function inTheMiddle<T>(stage: MemberScene, rung: () => number, act: () => T): Promise<T> {
  let hasActed = false;
  return new Promise((resolve) => {
    beforeEachTurn(stage, () => {
      if (hasActed || rung() % TIMERS === 0) return;
      hasActed = true;
      resolve(act());
    });
  });
}

test("application-13 timers run in short turns, and all of them before the next command", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll(alarms);
    await all[0].cluster.do.plan(TIMERS);
    const seen = new Set<number>();
    beforeEachTurn(stage, () => seen.add(all[1].state.rung));
    const counts = new Set<number>();
    while (!counts.has(TIMERS)) counts.add(await all[0].cluster.do.count());
    await stage.clock.sleep(5000);
    assert.deepEqual([...counts], [0, TIMERS]);
    assert.deepEqual([...seen], [0, 1000, 2000, 3000, TIMERS]);
    assert.deepEqual(
      all.flatMap(({ events, failures }) => [...events, ...failures]),
      [],
    );
  }));

test("watches-1 a busy reader wakes if timers of one entry change its answer and change it back", () =>
  withMembers(async (stage) => {
    const queries = { parity: ({ rung }: { rung: number }) => rung % 2 };
    const [{ cluster }] = await stage.startAll(machine({ ...alarms, queries }));
    await cluster.do.plan(2);
    const answers = cluster.watch.parity()[Symbol.asyncIterator]();
    await answers.next();
    await stage.clock.sleep(2000);
    const next = await Promise.race([answers.next(), stage.clock.sleep(100)]);
    assert.deepEqual(next, { value: 0, done: false });
  }));

test("a member that closes between two timers has run each once after its restart", () =>
  withMembers(async (stage) => {
    stage.founding = foundedBy([1]);
    stage.config = { members: membersOf([1]) };
    const one = await stage.start(1, alarms);
    await one.cluster.do.plan(TIMERS);
    await inTheMiddle(
      stage,
      () => one.state.rung,
      async () => {
        assert.equal(one.parts.agreement.record.isCurrent, false, "this state could be saved");
        await one.cluster.close();
      },
    );
    const again = await stage.start(1, alarms);
    assert.equal(await again.cluster.do.count(), TIMERS);
    assert.deepEqual([again.state, again.events], [one.state, []]);
  }));

test("local-reads-1 a restart shows at least the timers that peek has shown", () =>
  withMembers(async (stage) => {
    const [one, , three] = await stage.startAll(alarms);
    await one.cluster.do.plan(TIMERS);
    await stage.clock.sleep(500);
    const shown = await inTheMiddle(
      stage,
      () => three.state.rung,
      () => {
        const rung = three.port.application.peek("rung", undefined);
        return { rung, disk: stage.disks.get(3)?.crash({ keep: "all" }) ?? assert.fail() };
      },
    );
    for (const id of [1, 2, 3]) await stage.crash(id);
    stage.disks.set(3, shown.disk);
    const again = await stage.start(3, alarms);
    assert.equal(shown.rung, 1000);
    assert.equal(again.port.application.peek("rung", undefined), TIMERS);
  }));
