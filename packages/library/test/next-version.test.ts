/** What `nextVersion` keeps and refuses. The compiler checks half of this file. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Calls, machine, nextVersion } from "@holdfast/library";
import { Member } from "./lone-machine.ts";

interface Parser<In, Out> {
  readonly "~standard": {
    readonly validate: (value: unknown) => { value: Out };
    readonly types?: { input: In; output: Out };
  };
}
const digits: Parser<string, number> = { "~standard": { validate: (v) => ({ value: Number(v) }) } };
const text: Parser<string, string> = { "~standard": { validate: (v) => ({ value: String(v) }) } };

type Same<A, B> = (<T>() => T extends A ? 1 : 0) extends <T>() => T extends B ? 1 : 0 ? 1 : 0;

const v1 = machine({
  state: () => ({ euros: 1, notes: [] as { text: string }[] }),
  inputs: { add: digits, note: text, above: digits },
  onThrow: "stop",
  commands: {
    add: (state, euros) => (state.euros += euros),
    note: ({ notes }: { notes: { text: string }[] }, text) => notes.push({ text }),
    clear(state) {
      state.euros = 0;
    },
  },
  queries: { above: (state, euros) => state.euros > euros },
});

/** Adds a field, and wraps a command whose validator stays. */
const v2 = nextVersion(v1, {
  upgrade: (old) => ({ ...old, isPaused: false }),
  commands: {
    add: (state, euros, at) => (state.isPaused ? 0 : v1.commands.add(state, euros + 1, at)),
    pause(state, afterMs: number, at) {
      state.isPaused = true;
      at.schedule("key", { afterMs, command: "clear" });
    },
  },
});

interface Till {
  cents: number;
  notes: { text: string }[];
  mode: "open" | "closed";
  tags: Map<string, number>;
}

/** Renames a field and removes one. `note` says that it needs neither, so it can stay. */
const v3 = nextVersion(v2, {
  state: (): Till => ({ cents: 0, notes: [], mode: "open", tags: new Map() }),
  upgrade: ({ euros, notes }) => ({ cents: euros * 100, notes, mode: "open", tags: new Map() }),
  commands: { add: (state, euros) => (state.cents += euros * 100), clear: null, pause: null },
  queries: { above: null, cents: (state) => state.cents },
});

/** Keeps the state, renames a command, and changes validators. */
const v4 = nextVersion(v3, {
  inputs: { add: null, tag: text },
  commands: {
    note: null,
    remark: v3.commands.note,
    tag: ({ tags }, name) => tags.set(name.trim(), 1).size,
  },
});

test("application-9 a chain of four versions runs each upgrade once", () => {
  const member = new Member(v4);
  member.machine.agree({ version: 1, commands: new Set(["add"]) }, member.next());
  assert.equal(member.do("add", 19), 20);
  assert.equal(member.agreed().ask("cents"), 2000);
  assert.deepEqual([v4.version, v4.previous, v4.upgrade, v4.onThrow], [4, v3, undefined, "stop"]);
  assert.deepEqual(Object.keys(v4.commands), ["add", "remark", "tag"]);
});

test("a validator stays with its name, follows a renamed command, and goes with a removed one", () => {
  assert.deepEqual(v2.inputs, v1.inputs);
  assert.deepEqual(v3.inputs, { add: digits, note: text });
  assert.deepEqual(v4.inputs, { remark: text, tag: text });
  1 satisfies Same<Calls<typeof v3.commands>["add"], (input: string) => Promise<number>>;
  1 satisfies Same<Calls<typeof v4.commands>["add"], (input: number) => Promise<number>>;
  1 satisfies Same<Calls<typeof v4.commands>["remark"], (input: string) => Promise<number>>;
  1 satisfies Same<keyof typeof v4.commands, "add" | "remark" | "tag">;
  1 satisfies Same<ReturnType<typeof v4.state>, Till>;
});

test("a command that returns from an earlier version brings its validator back", () => {
  const without = nextVersion(nextVersion(v1, { commands: { add: null } }), {});
  assert.deepEqual(nextVersion(without, { commands: v1.commands }).inputs, v1.inputs);
  const unchecked = nextVersion(without, { commands: v1.commands, inputs: { add: null } });
  assert.deepEqual(nextVersion(unchecked, {}).inputs, without.inputs);
});

test("a kept command doesn't compile if an optional field of its state is gone", () => {
  type User = { name: string; nick?: string; friends: User[] };
  const old = machine({
    state: (): { users: Map<string, User>; limit?: number } => ({ users: new Map() }),
    commands: { count: ({ users, limit }) => limit ?? users.size },
  });
  nextVersion(old, { upgrade: (state) => ({ ...state, limit: state.limit ?? 0, more: 0 }) });
  // @ts-expect-error The command would never see a limit again.
  nextVersion(old, { upgrade: ({ users, limit }) => ({ users, max: limit }) });
  const users = new Map<string, Omit<User, "nick"> & { alias?: string }>();
  // @ts-expect-error The same for a field of an item.
  nextVersion(old, { upgrade: (state) => ({ ...state, users }) });
});

test("without state, a new cluster begins with the old first state after upgrade", () => {
  assert.deepEqual(v2.state(), { euros: 1, notes: [], isPaused: false });
  const broken = nextVersion(v1, { upgrade: (old) => (old.euros > 1 ? old : assert.fail("oops")) });
  assert.throws(() => new Member(broken), /version 2 fails .* \(oops\): .* or pass state/);
});

test("the old logic can come back under a higher number", () => {
  const { state, commands, queries, inputs } = v1;
  const back = nextVersion(v3, {
    version: 7,
    state,
    upgrade: ({ cents, notes }) => ({ euros: cents / 100, notes }),
    commands,
    queries: { ...queries, cents: null },
    inputs,
  });
  assert.deepEqual([back.version, back.commands, back.inputs], [7, commands, inputs]);
  nextVersion(nextVersion(v1, {}), { state, commands, queries });
  const old = { commands, queries: { cents: null } };
  nextVersion(v3, { upgrade: ({ cents, notes }) => ({ euros: cents / 100, notes }), ...old });
  // @ts-expect-error The old commands need the old state.
  nextVersion(v3, { upgrade: (same) => same, ...old });
  // @ts-expect-error The same, without an upgrade.
  nextVersion(v3, old);
  // @ts-expect-error There is no such field.
  assert.throws(() => nextVersion(v3, { commands: {}, migrate: () => ({}) }));
});

test("a version whose parts don't fit together doesn't compile", () => {
  const state = () => ({ ...v1.state(), isPaused: false });
  // @ts-expect-error The existing state would lack the new field.
  nextVersion(v1, { state });
  // @ts-expect-error The same, although there is an upgrade.
  nextVersion(v1, { state, upgrade: (old) => old });
  const upgrade = ({ notes }: ReturnType<typeof v1.state>) => ({ notes });
  nextVersion(v1, { upgrade, commands: { add: null, clear: null }, queries: { above: null } });
  // @ts-expect-error The command `clear` needs the removed field.
  nextVersion(v1, { upgrade, commands: { add: null }, queries: { above: null } });
  // @ts-expect-error So does the query.
  nextVersion(v1, { upgrade, commands: { add: null, clear: null } });
  // @ts-expect-error All that use the field are kept.
  nextVersion(v1, { upgrade: (old) => ({ cents: old.euros, notes: old.notes }) });
  // @ts-expect-error The command `note` would add notes without an author.
  nextVersion(v1, { upgrade: (old) => ({ ...old, notes: [{ text: "", by: "" }] }) });
  // @ts-expect-error The kept command takes a number.
  nextVersion(v1, { inputs: { add: text } });
  // @ts-expect-error The kept validator returns a number.
  nextVersion(v1, { commands: { add: (_state, euros: string) => euros } });
  // @ts-expect-error It would return the whole map.
  nextVersion(v3, { commands: { tag: ({ tags }) => tags.set("", 1) } });
  const timer = { afterMs: 1, command: "pause" } as const;
  // @ts-expect-error Version 3 has removed that command.
  nextVersion(v3, { commands: { wait: (_state, _, at) => at.schedule("", timer) } });
});

test("mistakes in plain JavaScript are refused at once, with their field", () => {
  const encoded = { ...v1, snapshot: () => [], restore: v1.state };
  const cases: [unknown, unknown, RegExp][] = [
    [undefined, {}, /previous: must come from machine\(\)/],
    [{ commands: {} }, v1, /previous: must come from/],
    [v1, undefined, /must be an object with any of state, commands/],
    [v1, { migrate() {} }, /migrate: unknown option/],
    [v2, { ...v2 }, /previous: unknown option/],
    [v2, { version: 2 }, /version: must be above 2/],
    [v1, { state: {} }, /state: must be a function/],
    [v1, { upgrade: async () => ({}) }, /upgrade: can't be async/],
    [v1, { commands: null }, /commands: must be an object/],
    [v1, { queries: ["above"] }, /queries: must be an object/],
    [v1, { commands: { add: undefined } }, /commands.add: must be a function/],
    [v1, { commands: { toString: null } }, /commands.toString: can't be removed/],
    [v1, { inputs: { add: undefined } }, /inputs.add: must be a Standard Schema/],
    [v1, { inputs: { ad: text } }, /inputs.ad: must have the name of a command/],
    [encoded, { upgrade: v1.state }, /snapshot: isn't kept when the state changes/],
  ];
  for (const [previous, changes, error] of cases)
    assert.throws(() => Reflect.apply(nextVersion, undefined, [previous, changes]), error);
  assert.equal(nextVersion(encoded, { state: undefined }).snapshot, encoded.snapshot);
});
