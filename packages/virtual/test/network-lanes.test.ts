/** Faults of single lanes: they stall or break one lane, and leave the others of the link alone. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Lane } from "@holdfast/replica";
import { FRAME_HEADER_BYTES } from "@holdfast/replica";
import type { Lift, SimNetwork } from "@holdfast/virtual";
import { LANES } from "@holdfast/virtual";
import { CARRYING, Scene, TO_2 } from "./network-scene.ts";

/** Number of packets that have arrived on each lane. */
function arrived(scene: Scene): Readonly<Record<string, number>> {
  return Object.fromEntries(LANES.map((lane) => [lane, scene.numbers(2, lane).length]));
}

function others(lanes: readonly Lane[]): readonly Lane[] {
  return LANES.filter((lane) => !lanes.includes(lane));
}

/** One number for these lanes, and another for the rest. */
function byLane(
  lanes: readonly Lane[],
  { these, rest }: { readonly these: number; readonly rest: number },
): Readonly<Record<string, number>> {
  return Object.fromEntries(LANES.map((lane) => [lane, lanes.includes(lane) ? these : rest]));
}

async function sendAll(scene: Scene, count: number): Promise<void> {
  for (let n = 1; n <= count; n++) {
    for (const lane of LANES) scene.send(1, 2, n, lane);
    await scene.advance(10);
  }
}

const STALLS: Readonly<Record<string, (network: SimNetwork, lanes: readonly Lane[]) => Lift>> = {
  cut: (network, lanes) => network.cut(TO_2, lanes),
  clog: (network, lanes) => network.clog(TO_2, lanes),
  slow: (network, lanes) => network.slow(TO_2, 1, lanes),
};

for (const options of CARRYING) {
  const { carrying } = options;
  for (const [name, addFault] of Object.entries(STALLS)) {
    for (const lanes of [["snapshot"], ["append"], ["vote", "snapshot"]] as const) {
      test(`${carrying}: a ${name} on ${lanes.join(" and ")} affects no other lane`, async () => {
        const scene = new Scene(options);
        const fault = addFault(scene.network, lanes);
        await sendAll(scene, 20);
        assert.deepEqual(arrived(scene), byLane(lanes, { these: 0, rest: 20 }));

        fault.lift();
        await scene.advance(2000);
        await sendAll(scene, 5);
        const got = arrived(scene);
        for (const lane of lanes)
          assert.ok((got[lane] ?? 0) >= 5, `${lane} works again: ${got[lane]}`);
        for (const lane of others(lanes)) assert.equal(got[lane], 25);
      });
    }
  }

  test(`${carrying}: a clog of all lanes stays when a clog of some is lifted`, async () => {
    const scene = new Scene(options);
    const some = scene.network.clog(TO_2, ["vote", "append"]);
    const all = scene.network.clog(TO_2);
    some.lift();
    await sendAll(scene, 3);
    assert.deepEqual(arrived(scene), byLane(LANES, { these: 0, rest: 0 }));
    all.lift();
    await scene.advance(5);
    assert.deepEqual(arrived(scene), byLane(LANES, { these: 3, rest: 0 }));
  });

  test(`${carrying}: faults on one lane don't restart a slow transfer on another`, async () => {
    const scene = new Scene(options);
    scene.network.slow(TO_2, 1000, ["snapshot"]);
    scene.send(1, 2, new Uint8Array(1000 - FRAME_HEADER_BYTES), "snapshot");
    for (let n = 0; n < 9; n++) {
      await scene.advance(100);
      scene.network.clog(TO_2, ["vote"]);
    }
    await scene.advance(110);
    assert.equal(scene.numbers(2, "snapshot").length, 1);
  });

  test(`${carrying}: the connection of one lane can break alone`, async () => {
    const scene = new Scene(options);
    scene.network.weather = { delayMs: 20, jitterMs: 0, lost: 0, repeated: 0 };
    for (const lane of LANES) scene.send(1, 2, 1, lane);
    await scene.advance(10);
    scene.network.breakConnections(TO_2, ["append"]);
    await scene.advance(200);
    assert.deepEqual(arrived(scene), byLane(["append"], { these: 0, rest: 1 }));
    assert.deepEqual(scene.losses(), ["break"]);
    const reports = scene.reports.map(({ by, about }) => `${by}-${about}`).sort();
    assert.deepEqual(reports, ["1-2", "2-1"]);
  });
}
