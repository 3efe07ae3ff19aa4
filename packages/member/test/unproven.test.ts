/** While auth is enabled, a directory that has proved nothing gets a place only from root. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "@holdfast/virtual";
import {
  at,
  clusterOf,
  type DiscoveryScene,
  type Pod,
  REPLACE_AFTER_MS,
  type StartOptions,
  troubleOf,
  withDiscovery,
} from "./discovery-scene.ts";

const list = { 1: at(1), 2: at(2), 3: at(3) };
const REMEDY =
  /gets no place by itself.* HOLDFAST_SECRET .*, or have root remove any old member \d/;

/** Only the first member gets the options `first`. */
async function withAuth(scene: DiscoveryScene, all: StartOptions, first: StartOptions = {}) {
  const one = await scene.start(1, 1, { ...all, ...first });
  const pods = [one, await scene.start(2, 2, all), await scene.start(3, 3, all)] as const;
  await scene.ready(pods);
  await one.member.store.execute({ kind: "user-add", name: "root" });
  await one.member.store.execute({ kind: "user-grant-role", user: "root", role: "root" });
  await one.member.store.execute({ kind: "auth-enable" });
  return pods;
}

async function assertRefused(scene: DiscoveryScene, pod: Pod): Promise<void> {
  await scene.clock.sleep(4 * REPLACE_AFTER_MS);
  assert.equal(clusterOf(pod), 0);
  assert.match(troubleOf(pod), REMEDY);
}

for (const [how, options] of Object.entries({ "a list": { list }, discovery: {} })) {
  test(`identity-18 with ${how}, an empty directory replaces a member only once root has asked`, () =>
    withDiscovery(async (scene) => {
      const [first, , third] = await withAuth(scene, options);
      await scene.stop(third);
      const empty = await scene.start(3, 3, options);
      await assertRefused(scene, empty);

      await first.member.membership.change({ do: "replace", id: 3 });
      await scene.ready([first, empty]);
    }));

  test(`identity-18 with ${how}, an empty directory with a proof replaces a member by itself`, () =>
    withDiscovery(async (scene) => {
      scene.provesPeers = true;
      const [first, , third] = await withAuth(scene, options);
      await scene.stop(third);
      await scene.ready([first, await scene.start(3, 3, options)]);
    }));

  test(`identity-18 with ${how}, a restored cluster adds no empty directory by itself`, () =>
    withDiscovery(async (scene) => {
      const folder = new SimDisk({ random: () => 0 });
      await withAuth(scene, options, { folder });
      await scene.clock.sleep(10_000);
      const backups = { folder: folder.copy(), restore: true };
      await scene.stopAll();

      const first = await scene.start(1, 1, { ...options, ...backups });
      const [second, third] = [await scene.start(2, 2, options), await scene.start(3, 3, options)];
      await scene.until(() => troubleOf(first) === "");
      await assertRefused(scene, second);
      await assertRefused(scene, third);

      await first.member.membership.change({ do: "add", id: 2, address: at(2) });
      await scene.ready([first, second]);
    }));
}

test("identity-18 discovery admits a further replica only once auth is disabled", () =>
  withDiscovery(async (scene) => {
    const [first] = await withAuth(scene, {});
    const further = await scene.start(4, 4);
    await assertRefused(scene, further);
    assert.match(scene.warnings[0] ?? "", /^finds a replica at 10.0.0.4:7101, which gets no place/);

    await first.member.store.execute({ kind: "auth-disable" });
    await scene.ready([first, further]);
  }));
