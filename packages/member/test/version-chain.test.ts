/** What members conclude from each other's versions. The recipe `rollouts` adds the faults. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine, nextVersion } from "@holdfast/library";
import { type ChainedRelease, commonVersion } from "../src/basics/version-chain.ts";
import { withMembers } from "./member-scene.ts";

/** A list is a chain, and a number is the version of a member that announces none. */
function releaseOf(versions: number | readonly number[]): ChainedRelease {
  const commands = new Set<string>();
  if (typeof versions === "number") return { version: versions, commands };
  const chain = versions.map((version) => ({ version, commands }));
  return { version: versions[0] ?? 0, commands, chain };
}

test("application-2 the common version is the lowest one, unless a member has skipped it", () => {
  const common = (running: number, ...members: (number | number[])[]): number =>
    commonVersion(members.map(releaseOf), running);

  assert.equal(common(1, [2, 1], [3, 2, 1]), 2);
  assert.equal(common(1, [2, 1], [3, 1]), 1);
  assert.equal(common(1, 2, [3, 1]), 1);
  assert.equal(common(1, [2, 1], 3), 2, "a member of 0.9 has every lower version");
  assert.equal(common(1, [2], [3]), 2, "a version without previous runs the lower ones");
  assert.equal(common(1, [2, 1], [3]), 1, "but it can't run their upgrade");
  assert.equal(common(1, 0, [3, 1]), 0, "a member without a machine");
  assert.equal(common(0, [3, 2, 1], [4, 2, 1]), 2, "a new cluster needs some version");
  assert.equal(common(0, [2, 1], [3]), 2);
});

test("application-3 a command that is added again waits for all members, and names those without", () =>
  withMembers(async (stage) => {
    const v1 = machine({ state: () => ({}), commands: { keep: () => 1, free: () => 1 } });
    const v2 = nextVersion(v1, { commands: { free: null } });
    const again = nextVersion(v1, { commands: { free: () => 2 } });
    const deploy = async (id: number, code: typeof v2) => {
      await stage.close(id);
      const { cluster, port } = await stage.start(id, code as typeof again);
      await stage.clock.sleep(3000);
      return { calls: cluster.with({ timeoutMs: 1000 }).do, application: port.application };
    };
    await (await stage.startAll(v2))[0].cluster.do.keep();

    const { calls, application } = await deploy(1, again);
    await assert.rejects(calls.free(), { reason: "old-members", message: /members 2 and 3/ });
    assert.match(`${application.rollout}`, /members 2 and 3/);
    for (const id of [2, 3]) await deploy(id, again);
    assert.deepEqual([await calls.free(), application.rollout], [2, undefined]);

    await deploy(3, v2);
    await assert.rejects(calls.free(), { reason: "old-members", message: /update member 3/ });
  }));

test("application-21 the status names no skipped version as waiting for its activation", () =>
  withMembers(async (stage) => {
    const v1 = machine({ state: () => ({}), commands: { keep: () => 1 } });
    const [{ cluster }] = await stage.startAll(v1);
    await cluster.do.keep();
    for (const id of [1, 2, 3]) await stage.close(id);
    const start = (id: number, version: number) =>
      stage.start(id, nextVersion(v1, { version, activation: "manual" }));

    const members = [await start(1, 2), await start(2, 2), await start(3, 3)];
    await stage.clock.sleep(3000);

    for (const { port } of members)
      assert.deepEqual(port.application.versions, {
        running: 1,
        isAtomic: true,
        members: { 1: 2, 2: 2, 3: 3 },
      });
  }));
