/** The apply pump: order, slices, promises, snapshots in between, and a machine that throws. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry, SnapshotMeta } from "@holdfast/raft";
import { EMPTY, membersOf } from "@holdfast/raft";
import { ApplyPump, type PumpParts } from "../src/machine/apply-pump.ts";
import { Sessions } from "../src/sessions/sessions.ts";
import { encodePart } from "../src/sessions/snapshot-part.ts";
import { fakeCore } from "./fake-core.ts";
import { bytes, Journal } from "./journal.ts";

function entry(index: number, line?: string): Entry {
  return line === undefined
    ? { index, term: 1, time: 0, kind: "noop", data: EMPTY }
    : { index, term: 1, time: 0, kind: "command", data: bytes(line) };
}

function entries(from: number, count: number): Entry[] {
  return Array.from({ length: count }, (_, i) => entry(from + i, `line ${from + i}`));
}

const META: SnapshotMeta = { index: 3, term: 1, time: 0, members: membersOf([1]) };

interface SceneOptions {
  readonly takeIfDue?: PumpParts<number>["snapshots"]["takeIfDue"];
  readonly fail?: (error: Error) => void;
  readonly machineHas?: number;
}

function scene({ takeIfDue = () => undefined, fail, machineHas = 0 }: SceneOptions = {}) {
  const machine = new Journal();
  const log: string[] = [];
  const soons: (() => void)[] = [];
  let time = 0;
  const clock = {
    now: () => time,
    soon: (run: () => void) => void soons.push(run),
    setTimer: () => assert.fail("the pump needs no timer"),
  };
  const open = async (meta: SnapshotMeta) => snapshotBytes(meta);
  const core = fakeCore(
    {},
    {
      step: (input) => {
        assert(input.kind === "applied");
        log.push(`progress ${input.index}`);
        return { ok: true, first: 0, last: 0, term: 0 };
      },
      broken: (error) => log.push(`broken: ${String(error)}`),
      ...(fail === undefined ? {} : { fail }),
    },
  );
  const pump = new ApplyPump<number>(
    { machine, clock, applySliceMs: 5, open, start: { index: 0, term: 0, time: 0 }, machineHas },
    {
      core,
      snapshots: { count: () => {}, restored: () => {}, advanced: () => {}, takeIfDue },
      sessions: new Sessions<number>(undefined),
      outcomes: {
        applied: ({ index }, result) => log.push(`applied ${index} -> ${result}`),
        passed: ({ index }) => log.push(`passed ${index}`),
        restored: ({ index }) => log.push(`restored ${index}`),
      },
      localState: { applied: () => {}, applying: () => {} },
      reads: { applied: () => {} },
    },
  );
  return {
    machine,
    log,
    pump,
    /** Makes each command take `ms` to apply. */
    takes: (ms: number) => {
      machine.before = () => {
        time += ms;
      };
    },
    /** Blocks the machine until the returned function is called. */
    hold: () => {
      let end = (): void => {};
      machine.before = () =>
        new Promise((resolve) => {
          end = resolve;
        });
      return () => end();
    },
    /** Runs what was put off to the next turn, and the promises that depend on it. */
    turn: async (otherWorkMs = 0) => {
      time += otherWorkMs;
      for (const run of soons.splice(0)) run();
      await new Promise((resolve) => setImmediate(resolve));
    },
    waiting: () => soons.length,
  };
}

async function* snapshotBytes(meta: SnapshotMeta): AsyncGenerator<Uint8Array> {
  yield encodePart({ sessions: new Map(), termStarts: [], format: 6 });
  for (let i = 1; i <= meta.index; i++) yield bytes(`line ${i}\n`);
}

test("ApplyPump: a fast machine has applied all entries when apply() returns", () => {
  const { pump, log, machine } = scene();
  pump.apply([entry(1), entry(2, "a"), entry(3, "b")]);
  assert.deepEqual(log, ["passed 1", "applied 2 -> 1", "applied 3 -> 2", "progress 3"]);
  assert.deepEqual(machine.lines, ["a", "b"]);
  assert.deepEqual(
    machine.given.map((at) => at.index),
    [2, 3],
  );
});

test("ApplyPump: a time slice spans small batches, and promises that resolve at once", async () => {
  for (const isAsync of [false, true]) {
    const { pump, machine, takes, hold, turn } = scene();
    const release = hold();
    for (let index = 1; index <= 9; index++) pump.apply(entries(index, 1));
    takes(2);
    const { before } = machine;
    if (isAsync) machine.before = async (line) => before?.(line);

    release();

    for (const applied of [4, 7, 9]) {
      await turn();
      assert.equal(machine.lines.length, applied);
    }
  }
});

test("ApplyPump: a slow machine pauses after each time slice, and its progress is reported", async () => {
  const { pump, log, takes, turn, waiting } = scene();
  takes(2);
  pump.apply(entries(1, 7));
  assert.equal(log.at(-1), "progress 3");
  assert.equal(waiting(), 1);
  await turn();
  assert.equal(log.at(-1), "progress 6");
  await turn();
  assert.equal(log.at(-1), "progress 7");
  assert.equal(waiting(), 0);
});

test("ApplyPump: a time slice lasts as long as the other work before it, within a limit", async () => {
  const { pump, log, takes, turn } = scene();
  takes(1);
  pump.apply(entries(1, 100));
  for (const otherWorkMs of [12, 2, 1000]) await turn(otherWorkMs);
  assert.deepEqual(
    log.filter((line) => line.startsWith("progress")),
    ["progress 5", "progress 17", "progress 22", "progress 42"],
  );
});

test("ApplyPump: promises are awaited one by one, in order", async () => {
  const { pump, machine, log, turn } = scene();
  const ends: (() => void)[] = [];
  machine.before = () => new Promise((resolve) => ends.push(resolve));
  pump.apply(entries(1, 2));
  pump.apply(entries(3, 1));
  for (let i = 0; i < 3; i++) {
    assert.equal(ends.length, i + 1);
    ends[i]?.();
    await turn();
  }
  assert.equal(log.filter((line) => line.startsWith("applied")).length, 3);
  assert.equal(pump.at.index, 3);
});

test("E8 ApplyPump: a snapshot is restored after earlier entries and before later ones", async () => {
  const { pump, log, machine, hold, turn } = scene();
  // An earlier entry must still be waiting when the snapshot arrives.
  const end = hold();
  pump.apply(entries(1, 2));
  pump.restore(META);
  pump.apply(entries(4, 1));
  machine.before = undefined;
  end();
  await turn();
  assert.deepEqual(machine.lines, ["line 1", "line 2", "line 3", "line 4"]);
  assert.deepEqual(log.slice(-4), ["restored 3", "progress 3", "applied 4 -> 4", "progress 4"]);
});

test("ApplyPump: if several snapshots wait, only the newest is restored", async () => {
  const { pump, log, machine, hold, turn } = scene();
  const end = hold();
  pump.apply(entries(1, 1));
  pump.restore(META);
  pump.apply(entries(4, 2));
  pump.restore({ ...META, index: 9 });
  machine.before = undefined;
  end();
  await turn();
  assert.deepEqual(log, ["applied 1 -> 1", "progress 1", "restored 9", "progress 9"]);
  assert.equal(machine.restores, 1);
  assert.equal(machine.lines.length, 9);
});

for (const [what, before] of [
  ["throws", () => assert.fail("no such account")],
  ["rejects", () => Promise.reject(new Error("no such account"))],
] as const) {
  test(`G12 ApplyPump: when the machine ${what}, nothing more is applied and the error names the index`, async () => {
    const failures: Error[] = [];
    const { pump, log, machine, turn } = scene({ fail: (error) => failures.push(error) });
    pump.apply(entries(1, 1));
    machine.before = before;

    pump.apply(entries(2, 2));
    await turn();
    machine.before = undefined;
    pump.apply(entries(4, 1));
    await turn();

    assert.deepEqual(log, ["applied 1 -> 1", "progress 1"]);
    assert.equal(failures.length, 1);
    const [failure] = failures;
    assert.equal(failure && "code" in failure && failure.code, "MACHINE_FAILED");
    assert.match(failure?.message ?? "", /applying a command \(index 2\): no such account/);
  });
}

test("ApplyPump: the owner of the pump may pause it between two entries", async () => {
  let release = (): void => {};
  let isHeld = false;
  const { pump, log, turn } = scene({
    takeIfDue: (at) => {
      if (at.index !== 2 || isHeld) return undefined;
      isHeld = true;
      return new Promise((resolve) => {
        release = resolve;
      });
    },
  });

  pump.apply(entries(1, 2));
  pump.apply(entries(3, 1));
  await turn();
  assert.equal(log.at(-1), "progress 2");

  release();
  await turn();
  assert.equal(log.at(-1), "progress 3");
});

test("ApplyPump: a machine that has kept its state gets only later commands, and no snapshot is taken before", () => {
  const asked: number[] = [];
  const { pump, log, machine } = scene({
    machineHas: 2,
    takeIfDue: ({ index }) => {
      asked.push(index);
      return undefined;
    },
  });
  pump.apply(entries(1, 1));
  assert.deepEqual(asked, [], "the state is that of entry 2");
  pump.apply(entries(2, 2));
  assert.deepEqual(log, ["passed 1", "progress 1", "passed 2", "applied 3 -> 1", "progress 3"]);
  assert.deepEqual(machine.lines, ["line 3"]);
  assert.deepEqual(asked, [3]);
});

test("ApplyPump: a result that comes after stop() is dropped", async () => {
  const { pump, log, hold, turn } = scene();
  const end = hold();
  pump.apply(entries(1, 2));
  pump.stop();
  end();
  await turn();
  assert.deepEqual(log, []);
});

test("ApplyPump: a gap in the entries is a broken invariant and stops the pump", () => {
  const { pump, log } = scene();
  pump.apply(entries(2, 1));
  assert.deepEqual(log, ["broken: InvariantError: apply pump: gap"]);
});
