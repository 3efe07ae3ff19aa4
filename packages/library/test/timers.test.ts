/** Commands that a machine schedules by log time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, nextVersion, type UpgradeAt } from "@holdfast/library";
import { Random } from "@holdfast/virtual";
import { DATE, Member } from "./lone-machine.ts";

const alarms = machine({
  state: () => ({ rung: [] as string[] }),
  commands: {
    set(_state, [key, afterMs]: [string, number], { schedule }) {
      schedule(key, { afterMs, command: "ring", input: key });
    },
    unset: (_state, key: string, at) => at.cancel(key),
    ring(state, key: string) {
      if (key === "broken") throw new Error("no bell");
      return state.rung.push(key);
    },
    wrong: (_state, timer: never, at) => at.schedule("key", timer),
  },
});

test("application-13 timers fire once, in order, before the commands of their time", () => {
  const member = new Member(alarms).agreed();
  const random = new Random(1);
  const model = new Map<string, number>();
  const rung: string[] = [];
  for (let step = 0; step < 3000; step++) {
    const key = `key ${random.below(40)}`;
    member.time += random.below(4);
    const due = [...model].filter(([, at]) => at <= member.time).sort((a, b) => a[1] - b[1]);
    for (const [one] of due) if (model.delete(one)) rung.push(one);
    const had = model.delete(key);
    const afterMs = 1 + random.below(100);
    if (random.chance(1, 3)) assert.equal(member.do("unset", key), had);
    else {
      member.do("set", [key, afterMs]);
      model.set(key, member.time + afterMs);
    }
    assert.equal(member.machine.deadline, Math.min(...model.values()));
    const { timers } = member.machine;
    const soonest = [...model].sort((a, b) => a[1] - b[1]).slice(0, 5);
    const found = timers.soonest(5).map(({ key, dueAt }) => [key, dueAt]);
    assert.deepEqual([timers.size, found], [model.size, soonest]);
  }
  assert.ok(rung.length > 300, `${rung.length}`);
  assert.deepEqual(member.machine.state.rung, rung);
});

test("a timer that throws is reported and stops no other; a wrong one fails its command", () => {
  const member = new Member(alarms).agreed();
  for (const key of ["broken", "next"]) member.do("set", [key, 0]);
  member.pass(1);
  assert.deepEqual([member.machine.state.rung, member.events[0]?.subject], [["next"], "ring"]);
  const mistakes = [
    [{ afterMs: Number.NaN, command: "ring" }, /afterMs must be a number/],
    [{ afterMs: 1, command: "rign" }, /command must be one that all members have, got rign/],
    [{ after: 1, command: "ring" }, /after: unknown option/],
  ] as const;
  for (const [timer, message] of mistakes) {
    assert.throws(() => member.do("wrong", timer), { code: "COMMAND_FAILED", message });
  }
  assert.throws(() => new Member(alarms).do("set", ["a", 1]), /update the others/);
});

test("application-18 a timer that a command fires has that command's date, if the log's is older", () => {
  const stamps = machine({
    state: () => [] as number[],
    commands: {
      set: (_dates, afterMs: number, at) => at.schedule("key", { afterMs, command: "stamp" }),
      stamp: (dates, _input, at) => dates.push(at.date),
    },
  });
  const member = new Member(stamps).agreed();
  for (const date of [undefined, DATE + 60_000, DATE - 60_000]) {
    member.do("set", 5000);
    member.time += 5000;
    member.date = date;
  }
  member.do("set", 5000);
  assert.deepEqual(member.machine.state, [DATE + 5000, DATE + 60_000, DATE]);
});

test("a timer with an unknown command leaves the one with its key as it is", () => {
  const member = new Member(alarms).agreed();
  member.do("set", ["key", 5]);
  assert.throws(() => member.do("wrong", { afterMs: 1, command: "toString" }), /got toString/);
  member.pass(5);
  assert.deepEqual(member.machine.state.rung, ["key"]);
});

const chime = ({ rung }: { rung: string[] }, key: string) => rung.push(`${key}!`);
const removed = Object.fromEntries(Object.keys(alarms.commands).map((name) => [name, null]));

/** Has set the timers a to e with version 1, and has then reached version 2. */
function upgraded(
  upgrade: (state: never, version: number, at: UpgradeAt) => unknown,
  date?: number,
) {
  const changes = { state: alarms.state, upgrade, commands: { ...removed, chime } };
  const member = new Member(nextVersion(alarms, changes as never) as unknown as typeof alarms);
  member.machine.agree(
    { version: 1, commands: new Set(Object.keys(alarms.commands)) },
    member.next(),
  );
  for (const [nth, key] of [..."abcde"].entries()) member.do("set", [key, 100 - 10 * nth]);
  member.pass(40);
  const proposal = { version: 2, commands: new Set(["chime"]), date };
  Array.from(member.machine.prepare(proposal, member.next()));
  member.machine.agree(proposal, member.next());
  return member;
}

test("application-9 upgrade carries timers over, with the time that they have left", () => {
  const member = upgraded((state, _version, at) => {
    for (const [key, timer] of at.timers()) at.schedule(key, { ...timer, command: "chime" });
    assert.deepEqual([at.cancel("c"), [...at.timers().keys()].join("")], [true, "edba"]);
    return state;
  }, DATE);
  member.pass(59);
  assert.deepEqual(member.machine.state.rung, ["e!", "d!", "b!"]);
  member.pass(1);
  assert.deepEqual(
    [member.machine.state.rung.at(-1), member.events.map(({ kind }) => kind)],
    ["a!", ["upgraded"]],
  );
});

test("application-9 an upgrade that fails changes no timer", () => {
  const member = upgraded((_state, _version, at) => {
    at.cancel("a");
    at.schedule("b", { afterMs: 0, command: "ring" });
  }, DATE);
  assert.match(member.events[0]?.text ?? "", /stays at version 1.* got ring/);
  member.pass(60);
  assert.deepEqual(member.machine.state.rung, [..."edcba"]);
});

test("timers that an upgrade leaves without a command are reported then, and when they are due", () => {
  const member = upgraded((state) => state, DATE);
  member.pass(20);
  assert.deepEqual(
    member.events.slice(1).map(({ kind, text }) => `${kind}: ${text.split(":")[0]}`),
    [
      'orphaned-timers: will drop timers ("e", "d", "c" and 2 more), as version 2 has no command "ring"',
      'command-failed: dropped the timer "e", as the machine has no command "ring" any more',
    ],
  );
});

test("upgrade gets no timers where a member of version 0.3 may run it", () => {
  const given: unknown[] = [];
  upgraded((state, _version, at) => given.push(at) && state);
  assert.deepEqual(given, [undefined, undefined]);
});
