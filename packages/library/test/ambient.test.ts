/** The clock and the random numbers that a command finds among the globals (application-25). */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { ATOMIC_FORMAT, type At, machine, nextVersion } from "@holdfast/library";
import { DATE, Member, scripted } from "./lone-machine.ts";

function memberWith(run: (state: { when?: Date }, at: At) => unknown) {
  const commands = { run: (state: object, _input: unknown, at: At) => run(state, at) };
  return new Member(machine({ state: (): { when?: Date } => ({}), commands }));
}

const globals = () => [
  Date,
  Date.now,
  Date.prototype.constructor,
  Math.random,
  crypto.randomUUID,
  Map.prototype.get,
];

test("a command reads the date of its entry, and other dates work as ever", () => {
  class Day extends Date {}
  const member = memberWith((state) => {
    class Hour extends Date {}
    state.when = new Date();
    const isDate = [state.when, new Day(1)].every((one) => one instanceof Date);
    const others = [+new Date(5), Date.UTC(1970, 0, 2), Date.parse("1970-01-01T00:00:01Z")];
    const isNow = Date() === state.when.toString() && state.when.constructor === Date;
    return [Date.now(), +new Hour(), isDate && isNow && new Hour() instanceof Hour, others];
  }).founded();
  const before = globals();

  assert.deepEqual(member.do("run"), [DATE, DATE, true, [5, 86_400_000, 1000]]);

  assert.deepEqual(member.machine.state, { when: new Date(DATE) });
  assert.deepEqual(globals(), before);
});

test("a map of classes finds a date's constructor, wherever the map was filled", () => {
  const kinds = () =>
    new Map<unknown, string>([
      [Date, "date"],
      [Array, "list"],
    ]);
  const outside = kinds();
  const member = memberWith(() =>
    [outside, kinds()].map((map) => [new Date(), [], {}].map((one) => map.get(one.constructor))),
  ).founded();

  const found = ["date", "list", undefined];
  assert.deepEqual(member.do("run"), [found, found]);
});

test("Math.random is the same on every member, and doesn't advance at.random", () => {
  const drawing = (draws: number) =>
    memberWith((_state, at) => [
      Array.from({ length: draws }, () => Math.random()),
      at.random(),
    ]).founded();
  const [one, other, quiet] = [drawing(2), drawing(2), drawing(0)];

  const first = one.do("run") as [number[], number];

  assert.deepEqual(other.do("run"), first);
  assert.deepEqual(quiet.do("run"), [[], first[1]]);
  assert.equal(new Set([first, one.do("run")].flat(2)).size, 6);
});

test("the global crypto throws in a command, and names at.uuid()", () => {
  const before = globals();
  for (const draw of [() => crypto.randomUUID(), () => crypto.getRandomValues(new Uint8Array(1))]) {
    assert.throws(() => memberWith(draw).founded().do("run"), /use at\.uuid\(\)/);
    assert.equal(draw().length > 0, true);
  }
  assert.deepEqual(globals(), before);
});

test("getRandomValues does its work in an atomic command, which then fails and keeps no timer", () => {
  const pool = new Uint8Array(64);
  const fill = (state: { runs: number }, _input: unknown, at: At): void => {
    state.runs++;
    at.schedule("again", { afterMs: 1, command: "fill" });
    try {
      if (at.time > 0) crypto.getRandomValues(pool);
    } catch {
      state.runs += 10;
    }
  };
  const after = (atomic: boolean, format?: number) => {
    const member = new Member(machine({ atomic, state: () => ({ runs: 0 }), commands: { fill } }));
    pool.fill(0);
    member.founded(format).do("fill");
    member.pass(1);
    const { state, timers } = member.machine;
    return [state.runs, timers.size - timers.failing.size, pool.some(Boolean)];
  };
  assert.deepEqual(after(true), [1, 0, true]);
  // Elsewhere it throws, so a command that catches the error replays as it ran.
  for (const outcome of [after(false), after(true, ATOMIC_FORMAT)])
    assert.deepEqual(outcome, [12, 1, false]);
});

test("Temporal.Now gives the date of the entry, and the host's clock afterwards", () => {
  const code = `import { scripted } from "${new URL("lone-machine.js", import.meta.url)}";
    const { Now } = Temporal;
    const read = () => [
      Temporal.Now.instant().epochMilliseconds,
      ...["zonedDateTimeISO", "plainDateTimeISO", "plainDateISO", "plainTimeISO"].map(
        (name) => String(Temporal.Now[name]("UTC"))),
    ];
    console.log(JSON.stringify([scripted(() => ({})).run(read), Temporal.Now === Now]));`;
  const enabled = "Temporal" in globalThis ? [] : ["--harmony-temporal"];
  for (const flags of [[], ["--import=data:text/javascript,Object.freeze(Temporal)"]]) {
    const args = [...enabled, ...flags, "--input-type=module", "--eval", code];
    const [day, time] = ["2023-11-14", "22:13:20"];
    assert.deepEqual(JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" })), [
      [DATE, `${day}T${time}+00:00[UTC]`, `${day}T${time}`, day, time],
      true,
    ]);
  }
});

test("application-28 ids come from the host's hash of the seed, for each entry, timer and call", () => {
  const asked: string[] = [];
  const keyedHash = (key: string, text: string | Uint8Array): Uint8Array => {
    asked.push(`${key}: ${text}`);
    return createHmac("sha256", key).update(text).digest();
  };
  const { member, run } = scripted(() => ({}), undefined, { keyedHash });

  const ids = run((_state, at) => {
    at.schedule("it", { afterMs: 1, command: "run" });
    return [at.uuid(), at.uuid(), at.uuid()];
  }) as string[];
  member.pass(1);

  // They are part of the stored data, so they must never change.
  const places = [`2 ${DATE} 0 0`, `3 ${DATE + 1} 1 1`];
  assert.deepEqual(
    asked,
    places.flatMap((one) => [`a seed: ${one} 0`, `a seed: ${one} 8`]),
  );
  const hex = createHmac("sha256", "a seed").update(`${places[0]} 0`).digest("hex");
  assert.deepEqual(
    ids.slice(0, 2).map((id) => id.slice(0, 8)),
    [hex.slice(0, 8), hex.slice(32, 40)],
  );
  assert.equal(new Set(ids).size, 3);
});

test("functions that a command has kept are the real ones afterwards", () => {
  let kept: Array<() => unknown> = [];
  const member = memberWith(() => {
    kept = [Date.now, Math.random, crypto.randomUUID.bind(crypto)];
  }).founded();
  member.do("run");

  const [now, ...draws] = kept;
  assert.equal((now?.() as number) > DATE, true);
  for (const draw of draws) assert.notEqual(draw(), draw());
});

test("the clock and the random numbers are the entry's with frozen intrinsics too", () => {
  const run = "() => [Date.now(), Math.floor(1e9 * Math.random())]";
  const code = `import { Member } from "${new URL("lone-machine.js", import.meta.url)}";
    const member = new Member({ state: () => ({}), commands: { run: ${run} } }).founded();
    console.log(member.do("run").join());`;
  const hardened = ["--import=data:text/javascript,Object.freeze(Date.prototype)"];
  const [plain, ...frozen] = [[], ["--frozen-intrinsics"], hardened].map((flags) => {
    const args = [...flags, "--no-warnings", "--input-type=module", "--eval", code];
    return execFileSync(process.execPath, args, { encoding: "utf8" });
  });
  assert.match(`${plain}`, new RegExp(`^${DATE},\\d+\\n$`));
  assert.deepEqual(frozen, [plain, plain]);
});

test("entries before format 7 replay with the real clock and crypto", () => {
  const member = memberWith(() => [Date.now() > DATE, crypto.randomUUID().length]).agreed();
  assert.deepEqual(member.do("run"), [true, 36]);
});

test("upgrade has the date and the random numbers of its entry", () => {
  const v1 = machine({ state: () => ({}), commands: { touch: () => {} } });
  const v2 = nextVersion(v1, { upgrade: () => ({ since: Date.now(), luck: Math.random() }) });
  const [one, other] = [1, 2].map(() => {
    const member = new Member(v2);
    member.do("touch");
    return member.founded().machine.state;
  });
  assert.equal(one?.since, DATE);
  assert.deepEqual(one, other);
});

test("fake timers hold outside of a command, and the entry's date inside", (t) => {
  const member = memberWith((state) => {
    state.when = new Date();
    return state.when instanceof Date && Date.now();
  }).founded();
  member.do("run");
  t.mock.timers.enable({ apis: ["Date"], now: 42 });
  const random = t.mock.method(Math, "random", () => 0.5);

  assert.equal(member.do("run"), DATE);

  t.mock.timers.tick(8);
  assert.deepEqual([Date.now(), new Date(), Math.random()], [50, new Date(50), 0.5]);
  assert.equal(random.mock.callCount(), 1);
  assert.equal(member.machine.current.flaw(), undefined);
});
