/** The clock and the random numbers that a command finds among the globals (application-25). */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { type At, machine, nextVersion } from "@holdfast/library";
import { DATE, Member } from "./lone-machine.ts";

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
