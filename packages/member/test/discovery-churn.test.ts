/** A cluster with discovery whose replicas come and go, or run on overloaded machines. */

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { decide, type MemberView } from "../src/autopilot/policy.ts";
import { raise } from "../src/health/health.ts";
import { at, type DiscoveryScene, type Pod, withDiscovery } from "./discovery-scene.ts";

function votersAt({ member }: Pod): string {
  const list = member.membership.list();
  return list.flatMap(({ id, part }) => (part === "voter" ? id : [])).join(" ");
}

/** Member 1 leads and is the only voter. The two others have just become learners. */
async function founded(scene: DiscoveryScene): Promise<readonly [Pod, Pod, Pod]> {
  const pods = await scene.startAll(1, 2, 3);
  await pods[0].member.discovery?.init();
  await scene.ready(pods);
  return pods;
}

test("votes-2 learners that were scaled away don't keep out the replacement of a voter", () =>
  withDiscovery(async (scene) => {
    const [first, , third] = await founded(scene);
    for (let number = 1001; number <= 1012; number++) {
      const passing = await scene.start(number, 4);
      await scene.ready([passing]);
      await scene.stop(passing);
    }
    assert.equal(first.member.membership.list().length, 15);
    await scene.stop(third);

    await scene.start(2000, 4);

    await scene.until(() => votersAt(first) === "1 2 2000");
    assert.match(scene.changes.at(-2) ?? "", /^admits member 2000 .* in the place of member 10/);
  }));

test("votes-2 a full cluster gives up no seat, no learner that may be back soon, and none amid a difference", () => {
  const learners = Array.from({ length: 14 }, (_, nth) => nth + 2);
  const displaced = (id: number, health: MemberView["health"], isDiffering = false) => {
    const plain = { priority: 1, isClosing: false, isLoading: false, hasSetback: false };
    const views = [1, ...learners].map(
      (one): MemberView => ({ id: one, health: one === id ? health : "unfit", ...plain }),
    );
    const neighbors = [{ id: 16, storeId: 0, name: "16", address: at(16) }];
    const members = { ...membersOf([1]), learners };
    return decide({ members, leader: 1, views, neighbors, isDiffering })?.from;
  };
  assert.deepEqual(displaced(4, "gone"), [4]);
  assert.equal(displaced(3, "gone"), undefined);
  assert.equal(displaced(4, "silent"), undefined);
  assert.equal(displaced(4, "gone", true), undefined);
});

test("votes-2 a member that is stopped and removed stays out, and the log has one line about it", () =>
  withDiscovery(async (scene) => {
    const [first, , third] = await founded(scene);
    await scene.until(() => votersAt(first) === "1 2 3");
    await first.member.discovery?.survey.next();
    const { length } = scene.changes;

    await scene.stop(third);
    await first.member.membership.change({ do: "remove", id: 3 });
    await scene.clock.sleep(10_000);

    assert.deepEqual(scene.changes.slice(length), ["changes the members to 1 2"]);
  }));

test("votes-11 learners that stall every few seconds get their votes after a minute", () =>
  withDiscovery(async (scene) => {
    const [first, ...learners] = await founded(scene);
    const [problem] = raise("value-awaited", "stalls");
    const problems = () => (scene.clock.now() % 7000 < 1000 ? [problem] : []);
    for (const { member } of learners) mock.getter(member.machine, "problems", problems);

    await scene.clock.sleep(50_000);
    assert.equal(votersAt(first), "1");

    await scene.until(() => votersAt(first) === "1 2 3");
  }));

test("votes-3 learners get their votes although each call to them takes 2.5 s", () =>
  withDiscovery(async (scene) => {
    const [first] = await founded(scene);
    scene.onAnswer = () => scene.clock.sleep(2500);

    await scene.until(() => votersAt(first) === "1 2 3");
  }));
