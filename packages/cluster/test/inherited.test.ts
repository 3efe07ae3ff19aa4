/** What a machine inherits or loses when it is copied with a spread. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AnyMachine } from "@holdfast/cluster";
import { machine, nextVersion, type UpgradeAt } from "@holdfast/cluster";
import { sampleOf } from "../src/machine/sample.ts";
import { DATE, Member } from "./lone-machine.ts";

interface State {
  money: number;
  users: { name: string; tags?: string[] }[];
  settings: { theme?: string };
  schema?: number;
}
type Upgrade = (old: State, from: number, at: UpgradeAt) => State;

const toCents: Upgrade = (old) => ({ ...old, money: old.money * 100 });
const v1 = machine({
  state: (): State => ({ money: 0, users: [], settings: {} }),
  commands: {
    add: (state, n: number) => (state.money += n),
    join(state, length: number, at) {
      state.users.push({ name: "x".repeat(length) });
      at.schedule("fee", { afterMs: 1000, command: "add", input: 1 });
    },
  },
});
const entryOf = (version: number) => ({ version, commands: new Set(["add", "join"]), date: DATE });

/** A member at version `from`, whose version 3 is a spread of version 2. */
function memberWith(upgrade: Upgrade, from = 2, state = v1.state) {
  const v2 = machine({ ...v1, version: 2, previous: v1, upgrade });
  const member = new Member(machine({ ...v2, version: 3, previous: v2, state }));
  member.machine.agree(entryOf(from), member.next());
  return member;
}

function isRefused(member: ReturnType<typeof memberWith>, bytes: number): boolean {
  member.do("add", 20);
  member.do("join", bytes);
  const before = structuredClone(member.machine.state);
  const failure = member.machine.try(entryOf(3), member.next())?.failure;
  assert.deepEqual(member.machine.state, before);
  if (failure !== undefined) assert.match(failure, /3 has inherited upgrade from version 2/);
  return failure !== undefined;
}

const SIZES = [1, 1 << 20];
const HUGE = 8 << 20;

test("application-22 an inherited upgrade that would change the state or a timer is refused", () => {
  const upgrades: Upgrade[] = [
    toCents,
    (old, from, at) => Object.assign(old, toCents(old, from, at)),
    (old) => ({ ...old, users: old.users.map(({ name }) => ({ name: `${name}!` })) }),
    (old, _from, at) => {
      for (const [key, timer] of at.timers())
        at.schedule(key, { ...timer, input: Number(timer.input) * 100 });
      return old;
    },
  ];
  for (const upgrade of upgrades)
    for (const bytes of SIZES)
      for (const from of [1, 2])
        assert.ok(isRefused(memberWith(upgrade, from), bytes), `${upgrade} ${bytes} ${from}`);
  const ignoresVersion: Upgrade = (old, _from) => ({ ...old, money: old.money * 100 });
  for (const bytes of SIZES) assert.ok(isRefused(memberWith(ignoresVersion), bytes));
  for (const bytes of SIZES)
    assert.ok(
      isRefused(
        memberWith((old) => ({ ...old, users: [] })),
        bytes,
      ),
    );
});

test("application-22 an upgrade may do nothing, or serve several versions on purpose", () => {
  const upgrades: Upgrade[] = [
    (old) => old,
    (old) => ({ schema: 1, ...old }),
    (old, from, at) => (from < 3 ? toCents(old, from, at) : old),
    (old, from) => ({ ...old, users: old.users.slice(from === 1 ? 0 : 1) }),
  ];
  const stamped: Upgrade = (old) => ({ ...old, money: old.money * 2, schema: 3 });
  const state = () => ({ ...v1.state(), schema: 3 });
  for (const bytes of SIZES) {
    for (const upgrade of upgrades) assert.ok(!isRefused(memberWith(upgrade), bytes), `${upgrade}`);
    assert.ok(!isRefused(memberWith(stamped, 2, state), bytes));
  }
  const fill: Upgrade = (old) => ({
    ...old,
    users: old.users.map((one) => ({ tags: [], ...one })),
  });
  assert.deepEqual(
    [...SIZES, HUGE].map((bytes) => isRefused(memberWith(fill), bytes)),
    [false, false, true],
  );
  assert.ok(!isRefused(memberWith(fill, 1), 1 << 20));
  const theme: Upgrade = (old) => ({ ...old, settings: { theme: "dark", ...old.settings } });
  assert.ok(!isRefused(memberWith(theme), HUGE));
  const twice = new Member(
    nextVersion(nextVersion(v1, { upgrade: toCents }), { upgrade: toCents }),
  );
  twice.machine.agree(entryOf(2), twice.next());
  assert.ok(!isRefused(twice, 1));
});

test("application-22 a sample of a huge state shows whether an upgrade goes by its version", () => {
  const shout = (old: State): State => {
    for (const user of old.users) user.name += "!";
    return old;
  };
  const upgrades: Upgrade[] = [
    (old, _from) => shout(old),
    (old, from) => (from === 2 ? shout(old) : old),
    (old, _from) => ({ ...old, users: old.users.map((one) => ({ tags: [], ...one })) }),
  ];
  const refusals = upgrades.map((upgrade) => isRefused(memberWith(upgrade), HUGE));
  assert.deepEqual(refusals, [true, false, false]);
});

test("a sample shares no object with its state, and is small even if that has cycles", () => {
  const record = () => ({ at: new Date(1), tags: new Set(["a"]), photo: Buffer.of(1) });
  const users = new Map(Array.from({ length: 1000 }, (_, id) => [id, record()]));
  const state = { users, self: [{}] };
  state.self = [state, state];
  const sample = sampleOf(state) as typeof state;
  assert.equal(sample.users.size, 20);
  const first = sample.users.get(0);
  assert.deepEqual(first, record());
  first.at.setTime(2);
  first.tags.clear();
  first.photo.fill(2);
  assert.deepEqual(users.get(0), record());
});

test("application-22 the entry checks again, unless an older release has written it", () => {
  const moneyAfter = (format: number | undefined): number => {
    const member = memberWith(toCents);
    assert.deepEqual(member.machine.try(entryOf(3), member.next()), {});
    member.do("add", 2000);
    member.machine.agree({ ...entryOf(3), format }, member.next());
    return member.machine.state.money;
  };
  assert.deepEqual([moneyAfter(6), moneyAfter(undefined)], [2000, 200_000]);
});

test("a copied command that has lost its validator is reported, unless null has removed it", () => {
  const lostIn = (declared: AnyMachine) =>
    new Member(declared).events.map(({ subject }) => subject);
  const inputs = { set: { "~standard": { validate: (value: unknown) => ({ value }) } } };
  const { state } = v1;
  const previous = machine({ state, inputs, commands: { set() {}, other() {} } });
  const copy = { version: 2, previous, state, commands: previous.commands };
  assert.deepEqual(lostIn(copy), ["set"]);
  assert.deepEqual(lostIn({ ...copy, previous: undefined }), ["set"]);
  assert.deepEqual(lostIn({ ...copy, commands: { put: previous.commands.set } }), ["put"]);
  assert.deepEqual(lostIn(nextVersion(copy, {})), ["set"]);
  assert.deepEqual(lostIn({ ...copy, inputs }), []);
  assert.deepEqual(lostIn(nextVersion(previous, { inputs: { set: null } })), []);
});
