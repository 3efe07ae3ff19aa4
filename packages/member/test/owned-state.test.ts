/** Correct machines that must never stop, and their way to format 8 (application-26, formats-6). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, decodeChunks, encodeChunks, machine } from "@holdfast/library";
import { type MemberScene, withMembers } from "./member-scene.ts";

type Users = Map<string, object>;

const PATIENT = { timeoutMs: 30_000 };
const DEFAULTS = { roles: ["member"] };
const accounts = {
  state: (): Users => new Map(),
  commands: {
    signUp: (users: Users, name: string) => [...users.set(name, { ...DEFAULTS }).values()],
    upload: (users: Users, name: string) => void users.set(name, { file: Buffer.from(name) }),
    remove: (users: Users, name: string) => users.delete(name),
    id: (_users: Users, _input: undefined, at: At) => at.uuid(),
  },
  queries: { count: (users: Users) => users.size },
};
const encoding = { snapshot: (users: Users) => encodeChunks(users), restore: decodeChunks };

/** Starts members that keep format 7, as those of 0.11 do. */
async function startOld(stage: MemberScene, ids: readonly number[]) {
  stage.options = { holdsFormat: () => true };
  const members = await Promise.all(ids.map((id) => stage.start(id, machine(accounts))));
  stage.options = {};
  return members[0] ?? assert.fail();
}

for (const [kind, option] of Object.entries({ atomic: {}, loose: { atomic: false }, encoding })) {
  test(`application-10 a restart finds no difference if records share a constant (${kind})`, () =>
    withMembers(async (stage) => {
      const declared = machine({ ...accounts, ...option } as typeof accounts);
      const [first, second, third] = await stage.startAll(declared);
      await first.cluster.with(PATIENT).do.signUp("ann");
      await stage.clock.sleep(5000);
      await third.replica.snapshot();
      await first.cluster.do.signUp("bob");
      await stage.clock.sleep(3000);

      await stage.close(3);
      const restarted = await stage.start(3, declared);
      await restarted.cluster.with(PATIENT).do.signUp("cy");
      await stage.clock.sleep(10_000);

      for (const member of [first, second, restarted]) {
        assert.equal(await member.cluster.ask.count(), 3);
        assert.deepEqual([member.events, member.parts.problems], [[], []]);
      }
    }));
}

test("application-12 the source of an adoption restores its copy as the others do", () =>
  withMembers(async (stage) => {
    const lossy = machine({
      state: (): { note?: undefined } => ({}),
      commands: { clear: (state) => Object.assign(state, { note: undefined }) },
      snapshot: (state) => encodeChunks(JSON.stringify(state)),
      restore: async (chunks) => JSON.parse((await decodeChunks(chunks)) as string),
    });
    const members = await stage.startAll(lossy);
    await members[0].cluster.with(PATIENT).do.clear();

    await members[0].port.repairs.adopt(1);
    await stage.clock.sleep(1000);

    assert.deepEqual(
      members.map(({ state }) => state),
      [{}, {}, {}],
    );
    assert.deepEqual([...(stage.files.get(1)?.keys() ?? [])], []);
  }));

for (const ids of [[1], [1, 2, 3]]) {
  test(`formats-6 format 8 waits while the state of ${ids.length} has a Buffer, and says where`, () =>
    withMembers(async (stage) => {
      if (ids.length === 1) Object.assign(stage, { voters: ids, founding: undefined });
      const old = await startOld(stage, ids);
      await old.cluster.with(PATIENT).do.upload("ann");
      await stage.clock.sleep(1000);
      for (const id of ids) await stage.kill(id);

      const members = await Promise.all(ids.map((id) => stage.start(id, machine(accounts))));
      const { cluster } = members[0] ?? assert.fail();
      await cluster.with(PATIENT).do.upload("bob");
      await cluster.do.remove("ann");
      await stage.clock.sleep(10_000);

      for (const { replica, port } of members) {
        assert.equal(replica.format, 7);
        assert.match(`${port.application.rollout}`, /as state\.get\("bob"\)\.file: a Buffer can't/);
      }

      await cluster.do.remove("bob");
      await stage.clock.sleep(10_000);

      // No command was needed for that, so timers get the new rules too.
      for (const { parts, port } of members)
        assert.deepEqual(
          [parts.application.agreed?.format, port.application.rollout],
          [8, undefined],
        );
      await assert.rejects(cluster.do.upload("cy"), { code: "COMMAND_FAILED" });
    }));
}

test("application-26 the first command of a lone member on data of format 7 has the new rules", () =>
  withMembers(async (stage) => {
    Object.assign(stage, { voters: [1], founding: undefined });
    await (await startOld(stage, [1])).cluster.with(PATIENT).do.signUp("ann");
    await stage.kill(1);

    const { cluster } = await stage.start(1, machine(accounts));

    await assert.rejects(cluster.with(PATIENT).do.upload("bob"), { code: "COMMAND_FAILED" });
  }));

test("application-26 the rules of format 8 begin although a member hasn't been heard since", () =>
  withMembers(async (stage) => {
    const old = await startOld(stage, [1, 2, 3]);
    await old.cluster.with(PATIENT).do.signUp("ann");
    for (const id of [1, 2, 3]) await stage.close(id);
    const members = await stage.startAll(machine(accounts));
    while (members.every(({ replica }) => replica.format < 8)) await stage.clock.sleep(1);
    assert.equal(members[0].parts.application.agreed?.format, 7);
    for (const id of [1, 2, 3]) await stage.kill(id);

    const [{ cluster }] = [
      await stage.start(1, machine(accounts)),
      await stage.start(2, machine(accounts)),
    ];
    await cluster.with(PATIENT).ask.count();

    await assert.rejects(cluster.do.upload("bob"), { code: "COMMAND_FAILED" });
  }));

test("application-28 a cluster keeps its first seed, also through a snapshot", () =>
  withMembers(async (stage) => {
    const members = await stage.startAll(machine(accounts));
    await Promise.all(members.map(({ cluster }) => cluster.with(PATIENT).do.id()));
    const { seed } = members[0].parts.application.agreed ?? {};
    await stage.clock.sleep(5000);
    await members[2].replica.snapshot();
    await stage.kill(3);

    const restarted = await stage.start(3, machine(accounts));

    assert.equal(typeof seed, "string");
    assert.equal(restarted.parts.application.agreed?.seed, seed);
  }));
