/** What users of the first version fell into. Each of these ends well, or with a clear sentence. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import {
  eventually,
  freeAddresses,
  freePorts,
  missingOnWindows,
  nodeEval,
  Program,
  tmpDir,
} from "@holdfast/testkit";
import { fromEnv, type Logger, machine, type OpenOptions, open, Refused } from "holdfast";
import { useMockedTimers } from "./mock-timers.ts";

const TIMING = {
  electionTimeoutMs: 300,
  electionTimeoutMaxMs: 600,
  heartbeatMs: 50,
  replaceAfterMs: 500,
};

const journal = machine({
  state: () => ({ lines: [] as string[] }),
  commands: { write: ({ lines }, line: string) => lines.push(line) },
  queries: { lines: ({ lines }) => lines },
});

/** Options for three members. */
async function threeOf<S, C, Q>(
  context: TestContext,
  options: Pick<OpenOptions<S, C, Q>, "machine">,
) {
  const dir = tmpDir(context);
  const [one, two, three] = await freeAddresses(3);
  assert(one !== undefined && two !== undefined && three !== undefined);
  const members = { 1: one, 2: two, 3: three };
  const of = (id: number) => ({
    ...options,
    id,
    members,
    dir: join(dir, `${id}`),
    timing: TIMING,
  });
  return [of(1), of(2), of(3)] as const;
}

/** Keeps the warnings instead of printing them. */
function quiet(): { readonly warnings: string[]; readonly log: Logger } {
  const warnings: string[] = [];
  const warn = (_fields: object, text: string): void => {
    warnings.push(text);
  };
  return { warnings, log: { debug: () => {}, info: () => {}, warn, error: warn } };
}

test("a member that restores by itself doesn't advise adding the others", async (context) => {
  const all = await threeOf(context, { machine: journal });
  const backup = { dir: tmpDir(context), everyMs: 100, restore: true };
  const { warnings, log } = quiet();
  const start = async (options: (typeof all)[number]) => {
    const member = await open({ ...options, dir: tmpDir(context), backup, log });
    context.after(() => member.close());
    return member;
  };
  const lost = await Promise.all(all.map(start));
  await eventually("there is a backup", () =>
    lost.some((one) => one.status().backup?.file !== undefined),
  );
  await Promise.all(lost.map((one) => one.close()));

  // `open` polls the list once a second, and would often miss the moment when the member is alone.
  let polls = 0;
  const { setTimeout: real } = globalThis;
  context.mock.method(globalThis, "setTimeout", (run: () => void, ms: number, ...args: []) => {
    if (!String(run).includes("whenListIsCurrent")) return real(run, ms, ...args);
    polls++;
    return real(run, 1);
  });
  useMockedTimers(context);
  const restored = await Promise.all(all.map(start));
  await eventually("all are ready", () =>
    restored.every((one) => one.status().trouble === undefined),
  );
  await Promise.all(restored.map((one) => one.close()));

  assert.ok(polls > 0, "The poll has been renamed");
  assert.match(warnings.join("\n"), /has restored/);
  assert.doesNotMatch(warnings.join("\n"), /member add/);
});

test("editing the members of a cluster of one loses nothing; a warning names the command", async (context) => {
  const [one, two, three] = await threeOf(context, { machine: journal });
  const { members, ...alone } = one;
  {
    await using first = await open(alone);
    for (let line = 1; line <= 10; line++) await first.do.write(`line ${line}`);
  }
  const { warnings, log } = quiet();
  await using first = await open({ ...one, log });
  await using second = await open({ ...two, log: quiet().log });
  await using third = await open({ ...three, log: quiet().log });
  assert.equal(await first.do.write("line 11"), 11);
  assert.match(warnings.join("\n"), /^ignores 2 .* call members\.add\(2, "127.0.0.1:\d+"\)/m);
  assert.match(warnings.join("\n"), /run `holdfast member add 2 127.0.0.1:\d+`/);
  // The two new ones are a majority of the three in the option, but they found no second cluster.
  assert.equal(second.status().clusterId, 0);

  await first.members.add(2, members[2]);
  await first.members.add(3, members[3]);
  for (const member of [second, third]) assert.equal((await member.ask.lines()).length, 11);
  assert.equal(await third.do.write("line 12"), 12);
});

test("a member with a deleted directory joins again, and no acknowledged write is lost", async (context) => {
  const [one, two, three] = await threeOf(context, { machine: journal });
  await using first = await open({ ...one, log: quiet().log });
  {
    await using second = await open({ ...two, log: quiet().log });
    await using third = await open({ ...three, log: quiet().log });
    await second.do.write("kept");
    await third.close();
    await second.do.write("also kept");
  }
  await rm(two.dir, { recursive: true });
  // Without the first member, an empty directory and one that is behind can't decide anything.
  await using second = await open({ ...two, log: quiet().log });
  await using third = await open({ ...three, log: quiet().log });
  assert.deepEqual(await second.ask.lines(), ["kept", "also kept"]);
  assert.deepEqual(await third.ask.lines(), ["kept", "also kept"]);
  await eventually("the replacement is complete", () => first.members.list().length === 3);
});

test("Map, Set and Date in the state survive a restart; what can't is reported at once", async (context) => {
  const users = machine({
    state: () => ({ byName: new Map<string, { since: Date; roles: Set<string> }>(), odd: {} }),
    commands: {
      add({ byName }, name: string, { date }) {
        byName.set(name, { since: new Date(date), roles: new Set(["reader"]) });
      },
      spoil(state) {
        state.odd = { onClick: () => {} };
      },
    },
    queries: { get: ({ byName }, name: string) => byName.get(name) },
  });
  const dir = tmpDir(context);
  const { warnings, log } = quiet();
  let before: unknown;
  {
    await using first = await open({ dir, machine: users, snapshot: { everyEntries: 2 } });
    for (const name of ["ann", "bob", "cy", "di"]) await first.do.add(name);
    before = await first.ask.get("ann");
  }
  await using again = await open({ dir, machine: users, log });
  const after = await again.ask.get("ann");
  assert.deepEqual(after, before);
  assert.ok(after?.since instanceof Date && after.roles.has("reader"));

  await assert.rejects(again.do.spoil(), /state\.odd\.onClick/);
  assert.match(warnings.join("\n"), /state\.odd\.onClick/);
});

test("a command may say no; with onThrow stop, any other error stops the member, and says what to do", async (context) => {
  const stock = machine({
    onThrow: "stop",
    state: () => ({ left: 1 }),
    commands: {
      take(state) {
        if (state.left === 0) throw new Refused("sold out");
        state.left--;
      },
      crash() {
        throw new Error("a bug");
      },
    },
  });
  const { warnings, log } = quiet();
  const failures: Error[] = [];
  const onFailure = (error: Error): void => {
    failures.push(error);
  };
  await using member = await open({ dir: tmpDir(context), machine: stock, log, onFailure });
  assert.equal(await member.do.take(), undefined);
  await assert.rejects(member.do.take(), { code: "REFUSED", message: "sold out" });
  assert.equal(member.status().state, "running");
  const flags = await member.map("flags");
  const changes = flags.changes()[Symbol.asyncIterator]().next();
  const failure = assert.rejects(changes, { code: "NOT_DONE", reason: "failed" });

  await assert.rejects(member.do.crash(), { code: "UNKNOWN" });
  await failure;
  const terms = member.lead("x")[Symbol.asyncIterator]();
  await assert.rejects(terms.next(), { code: "NOT_DONE", reason: "failed" });
  assert.equal(failures.length, 1);
  assert.match(warnings.join("\n"), /Command "crash": a bug.*change the code to handle it/);
});

test("an async command is refused before anything is opened", async (context) => {
  const careless = { state: () => ({}), commands: { add: async () => {} } };
  const dir = tmpDir(context);
  await assert.rejects(open({ dir, machine: careless }), {
    code: "HOLDFAST_CONFIG",
    message: /^machine\.commands\.add: can't be async/,
  });
  assert.deepEqual(await readdir(dir), []);
});

test("callers get copies, and can't change the state through them", async (context) => {
  await using member = await open({ dir: tmpDir(context), machine: journal });
  await member.do.write("kept");
  member.peek.lines().length = 0;
  (await member.ask.lines()).length = 0;
  assert.deepEqual(member.peek.lines(), ["kept"]);
});

test("fromEnv takes all of its variables or none, and names the missing one", () => {
  assert.deepEqual(fromEnv({}), { id: 1, dir: "data" });
  const HOLDFAST_MEMBERS = "app-0.app:7101, app-1.app:7101, app-2.app:7101";
  const members = { 1: "app-0.app:7101", 2: "app-1.app:7101", 3: "app-2.app:7101" };
  const env = { HOLDFAST_DIR: "/data", HOLDFAST_MEMBERS };
  assert.deepEqual(fromEnv({ ...env, HOLDFAST_ID: "2" }), { id: 2, dir: "/data", members });
  assert.deepEqual(fromEnv({ ...env, HOLDFAST_ID: "app-2" }).id, 3);
  const numbered = { ...env, HOLDFAST_ID: "7", HOLDFAST_MEMBERS: "2=b:7101,7=g:7101" };
  assert.deepEqual(fromEnv(numbered).members, { 2: "b:7101", 7: "g:7101" });

  assert.throws(() => fromEnv({ HOLDFAST_ID: "2", HOLDFAST_DIR: "/data" }), {
    message: /^HOLDFAST_MEMBERS: is not set: set all of/,
  });
  assert.throws(() => fromEnv({ ...env, HOLDFAST_ID: "0" }), {
    message: /^HOLDFAST_ID: must be one of 1 \(app-0.app:7101\), .* got 0$/,
  });
});

test("a second member without the address of another is a mistake, not a second cluster", async (context) => {
  const dir = tmpDir(context);
  await assert.rejects(open({ dir, id: 2 }), { message: /^members: is missing/ });
  const unreachable = open({ dir, id: 2, members: { 1: "a:7101" } });
  await assert.rejects(unreachable, { message: /^members\.2: is missing/ });
  const odd = open({ dir, members: { 1: "a" } });
  await assert.rejects(odd, { message: /^members\.1: / });
  assert.deepEqual(await readdir(dir), []);
});

test("a second process in a directory is refused, and learns which one uses it", async (context) => {
  const dir = tmpDir(context);
  const program = `
    import { open } from "holdfast";
    await open({ dir: process.argv[1] });
    console.log("open");
  `;
  const other = new Program(nodeEval(program, dir), { t: context, cwd: import.meta.dirname });
  await other.prints(/open/);
  await assert.rejects(open({ dir }), (error) => {
    const text = new RegExp(`${dir} is in use by process ${other.pid} .*: stop it, or use another`);
    assert.match(String(error), text);
    assert.ok(!inspect(error).includes("\0"), "a log with this error is still text");
    return (error as { code?: unknown }).code === "DIR_IN_USE";
  });

  await other.kill();
  await using member = await open({ dir, machine: journal });
  assert.equal(await member.do.write("its turn"), 1);
});

const LOSSES: Record<string, (dir: string) => void> = {
  deleted: (dir) => rmSync(dir, { recursive: true }),
  emptied: (dir) => {
    for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true });
  },
  "moved and replaced": (dir) => {
    renameSync(dir, `${dir}-moved`);
    mkdirSync(dir);
  },
};

for (const [name, lose] of Object.entries(LOSSES)) {
  for (const call of ["write", "read"]) {
    test(`a member whose directory was ${name} answers no ${call}, and says why`, async (context) => {
      const dir = join(tmpDir(context), "data");
      await using member = await open({ dir, machine: journal, log: quiet().log, onFailure() {} });
      await member.do.write("one");

      lose(dir);

      await assert.rejects(call === "write" ? member.do.write("two") : member.ask.lines());
      assert.match(
        member.status().trouble ?? "",
        /is gone, because the directory was moved or del/,
      );
      await eventually("the condition", () =>
        (member.status().conditions ?? []).some(({ code }) => code === "directory-lost"),
      );
      await member.close();
      assert.deepEqual(existsSync(dir) ? readdirSync(dir) : [], []);
    });
  }
}

test("a member keeps its directory while a link in its path changes", {
  skip: missingOnWindows("symbolic links"),
}, async (context) => {
  const root = tmpDir(context);
  const [current, first, next] = [join(root, "current"), join(root, "first"), join(root, "next")];
  for (const folder of [first, next, join(next, "data")]) mkdirSync(folder);
  symlinkSync(first, current);
  const options = { machine: journal, log: quiet().log, snapshot: { everyEntries: 2 } };
  const member = await open({ dir: join(current, "data"), ...options });
  rmSync(current);
  await member.do.write("without the link");
  symlinkSync(next, current);
  await member.do.write("with another link");
  await member.close();

  assert.deepEqual(readdirSync(join(next, "data")), []);
  await using again = await open({ dir: join(first, "data"), ...options });
  assert.equal((await again.ask.lines()).length, 2);
});

test("a second process with the id of a member is kept out, and both sides say why", async (context) => {
  const [one, two, three] = await threeOf(context, { machine: journal });
  const { warnings, log } = quiet();
  await using first = await open({ ...one, log });
  await using second = await open({ ...two, log: quiet().log });
  await using third = await open({ ...three, log: quiet().log });
  await first.do.write("line 1");
  const [port] = await freePorts(1);
  const members = { ...two.members, 2: `127.0.0.1:${port}` };
  const its = quiet();
  await using twin = await open({ ...two, members, dir: `${two.dir}-twin`, log: its.log });

  // The exact reason depends on when each member has last heard the real one.
  await eventually("the member says what it rejects", () =>
    warnings.some((line) => /^rejected .*: one of the two has a new directory, and/.test(line)),
  );
  await eventually("the second process says what to do", () =>
    its.warnings.some((line) => /^is new, .*: start it (there|with that one), or /.test(line)),
  );
  assert.equal(await second.do.write("line 2"), 2);
  assert.throws(() => twin.peek.lines(), { code: "NOT_DONE", message: /no state to show/ });
  assert.equal(third.members.list().find(({ id }) => id === 2)?.address, two.members[2]);
});
