/**
 * Up to 0.10, versions could be made without `nextVersion`. What those programs have stored opens
 * after the rewrite in the changelog, without the code of the older versions.
 */

import assert from "node:assert/strict";
import { cpSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { freeMembers, tmpDir } from "@holdfast/testkit";
import { type Machine, open } from "holdfast";
import { FIXTURES, makeProject, RELEASES, WORKING_TREE } from "../src/checkout.ts";
import { holdfast } from "../src/data/surroundings.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { writeAtOnce } from "./first-writes.ts";

interface State {
  readonly sales: readonly number[];
}
type Till = Machine<State, { sell(state: State, euros: number): number }, { all(s: State): State }>;

/** What 0.10 has made of the data at `path`, with the machine as it was, after one more sale. */
interface Expected {
  readonly path: string;
  readonly machine: string;
  readonly members: number;
  readonly state: State;
}

const FOLDER = join(FIXTURES, `${RELEASES.get("0.10")}`, "old-versions");
const EXPECTED: readonly Expected[] = JSON.parse(readFileSync(`${FOLDER}/expected.json`, "utf8"));

async function tillsIn(t: TestContext): Promise<Record<string, Record<string, () => Till>>> {
  const file = join(makeProject(tmpDir(t), WORKING_TREE), "tills.js");
  cpSync(join(FOLDER, "tills.js"), file);
  return (await import(pathToFileURL(file).href)).TILLS;
}

/** Returns the folder that has a directory for each member. */
async function unpacked(t: TestContext, path: string): Promise<string> {
  const dir = tmpDir(t);
  const isBackup = path.endsWith(".snap");
  expandFolder(join(FOLDER, "stored.zip"), dir, isBackup ? "backups" : path);
  if (isBackup) await holdfast("snapshot", "restore", join(dir, path), join(dir, "1"));
  return dir;
}

async function start(t: TestContext, dir: string, count: number, machine: Till) {
  const members = count > 1 ? await freeMembers(count) : undefined;
  const quiet = (): void => {};
  const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };
  const one = async (_: unknown, nth: number) => {
    const place = members && { id: nth + 1, members, secret: "none" };
    const member = await open({ ...place, dir: join(dir, `${nth + 1}`), machine, log });
    t.after(() => member.close());
    return member;
  };
  return await Promise.all(Array.from({ length: count }, one));
}

for (const { path, machine: name, members: count, state } of EXPECTED) {
  test(`${path} of 0.10 opens whole, also after another kill`, async (t) => {
    const machine = (await tillsIn(t))[name]?.["rewritten"]?.() ?? assert.fail(name);
    // 0.10 has refused version 3 of this machine, and the rewrite lets version 4 run.
    const expected = name === "refused" ? { ...state, sales: state.sales.with(-1, 4) } : state;
    const [dir, killed] = [await unpacked(t, path), tmpDir(t)];
    const members = await start(t, dir, count, machine);
    const firstWrites = Promise.all(members.map((member, at) => writeAtOnce(member, `${at}`)));
    // A member that hasn't heard the others yet would still sell with the old version.
    while (Object.keys(members[0]?.status().versions?.members ?? {}).length < count)
      await members[0]?.ask.all();

    await members[0]?.do.sell(10);

    for (const member of members) assert.deepEqual(await member.ask.all(), expected);
    await firstWrites;
    if (count > 1) return;
    const isFile = (file: string): boolean =>
      statSync(file, { throwIfNoEntry: false }) !== undefined;
    cpSync(dir, killed, {
      recursive: true,
      filter: (one) => !/lock|sock/.test(one.slice(dir.length)) && isFile(one),
    });
    const [again] = await start(t, killed, 1, machine);
    assert.deepEqual(await again?.ask.all(), expected);
  });
}

test("the machines of 0.10 are refused with their rewrite", async (t) => {
  const tills = await tillsIn(t);
  const placeholder = "nextVersion(machine({ version: 2, state: () => ({}), commands: {} }), ";
  const rewrites = {
    third: placeholder,
    named: "nextVersion(previous, ",
    twice: "nextVersion(previous, ",
  };
  for (const [name, rewrite] of Object.entries(rewrites)) {
    const machine = tills[name]?.["old"]?.() ?? assert.fail(name);
    await assert.rejects(open({ dir: tmpDir(t), machine }), ({ message }) =>
      message.includes(rewrite),
    );
  }
  assert.ok(EXPECTED.length >= 42, `only ${EXPECTED.length} fixtures`);
});
