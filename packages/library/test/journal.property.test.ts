/** Random commands and queries, with and without the journal (application-24, application-7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { types } from "node:util";
import { ATOMIC_FORMAT, machine, Refused } from "@holdfast/library";
import { Random } from "@holdfast/virtual";
import { Member } from "./lone-machine.ts";
import { CONSTANTS, describe, randomState, takeSteps } from "./random-commands.ts";

const SEEDS = Number(process.env["JOURNAL_SEEDS"] ?? 15);
const COMMANDS = 25;

type Steps = { seed: number; count: number; ending?: string | undefined; value?: object };

function run(state: object, { seed, count, ending, value }: Steps): string {
  const seen = takeSteps(state, seed, count, value && [...CONSTANTS, value]).join("\n");
  if (ending === "throw") throw new Error("Halfway");
  if (ending === "refuse") throw new Refused("Halfway");
  return seen.slice(0, 500_000);
}

const random = { state: randomState, commands: { run }, queries: { run } };

function hasProxy(value: unknown, seen = new Set<unknown>()): boolean {
  if (typeof value !== "object" || value === null || seen.has(value)) return false;
  seen.add(value);
  const isCollection = value instanceof Map || value instanceof Set;
  const inner = isCollection ? [...value.keys(), ...value.values()] : Object.values(value);
  return types.isProxy(value) || inner.some((one) => hasProxy(one, seen));
}

test("in format 7, commands with the journal see and leave what they would without, or nothing", () => {
  let compared = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const dice = new Random(seed);
    const atomic = new Member(machine(random)).founded(ATOMIC_FORMAT);
    const plain = new Member(machine({ ...random, atomic: false })).founded();
    for (let nth = 0; nth < COMMANDS; nth++) {
      const steps = { seed: dice.word(), count: 1 + dice.below(8) };
      const ending = ["throw", "refuse"][dice.below(4)];
      const where = `seed ${seed}, command ${nth}`;
      if (ending === undefined)
        assert.equal(atomic.do("run", steps), plain.do("run", steps), where);
      else assert.throws(() => atomic.do("run", { ...steps, ending }), /Halfway/, where);

      assert.equal(describe(atomic.machine.state), describe(plain.machine.state), where);
      assert.equal(hasProxy(atomic.machine.state), false, where);
      // A state that refers to itself has no bytes.
      const bytes = plain.machine.current.bytes(1 << 20);
      assert.deepEqual(atomic.machine.current.bytes(1 << 20), bytes, where);
      if (bytes !== undefined) compared++;
    }
  }
  assert.ok(compared > (SEEDS * COMMANDS) / 4, `${compared} states had bytes`);
});

function outcomeOf(member: { do(name: "run", steps: Steps): unknown }, steps: Steps): unknown {
  try {
    return member.do("run", steps);
  } catch (error) {
    return (error as Error).name;
  }
}

test("a member that restores after each command, or has no heap for the journal, stays like one that never does", async () => {
  const counts = { done: 0, unstorable: 0 };
  const constants = describe(CONSTANTS);
  // This command touches enough for the journal to look at the heap.
  const ballast = (state: object, steps: Steps): string => {
    const seen = run(state, { ...steps, ending: undefined });
    const stock = state as { ballast?: unknown };
    for (let nth = 0; nth < 17_000; nth++) stock.ballast = nth;
    Reflect.deleteProperty(stock, "ballast");
    return steps.ending ? run(state, { ...steps, count: 0 }) : seen;
  };
  const heap = () => ({ usedBytes: 1, freeBytes: 0 });
  for (let seed = 1; seed <= SEEDS; seed++) {
    const dice = new Random(seed);
    const live = new Member(machine(random)).founded();
    const restored = new Member(machine(random)).founded();
    const cramped = new Member(machine({ ...random, commands: { run: ballast } }), false, {
      heap,
    }).founded();
    for (let nth = 0; nth < COMMANDS; nth++) {
      const [ending, value] = [
        ["throw", "refuse"][dice.below(6)],
        { list: [{}], at: new Date(nth) },
      ];
      const steps = { seed: dice.word(), count: 1 + dice.below(8), ending, value };
      const where = `seed ${seed}, command ${nth}`;
      const outcome = outcomeOf(live, steps);
      for (const other of seed % 5 === 0 ? [restored, cramped] : [restored]) {
        assert.equal(outcomeOf(other, steps), outcome, where);
        assert.equal(describe(other.machine.state), describe(live.machine.state), where);
      }
      assert.equal(hasProxy(live.machine.state), false, where);
      await restored.restore(restored);
      if (ending === undefined) counts[outcome === "CommandFailed" ? "unstorable" : "done"]++;
    }
  }
  assert.equal(describe(CONSTANTS), constants);
  assert.ok(counts.done > 5 * SEEDS && counts.unstorable > SEEDS, JSON.stringify(counts));
});

test("a query answers as it would without the journal, or fails and changes nothing", () => {
  const counts = { answered: 0, failed: 0 };
  for (let seed = 1; seed <= 12 * SEEDS; seed++) {
    const member = new Member(machine(random)).founded();
    const steps = { seed, count: 1 };
    const before = describe(member.machine.state);
    const copy = randomState();
    const expected = run(copy, steps);
    try {
      assert.equal(member.ask("run", steps), expected, `seed ${seed}`);
      assert.equal(describe(copy), before, `seed ${seed}`);
      counts.answered++;
    } catch (error) {
      assert.match(`${error}`, /Query "run" changes the state/, `seed ${seed}`);
      counts.failed++;
    }
    assert.equal(describe(member.machine.state), before, `seed ${seed}`);
  }
  assert.ok(counts.answered > SEEDS && counts.failed > SEEDS, JSON.stringify(counts));
});
