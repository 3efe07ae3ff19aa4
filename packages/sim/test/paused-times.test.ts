/** With `missed: "all"`, deployments during a pause lose none of its times. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type TestClient, testCluster } from "@holdfast/sim";

const MINUTE = 60_000;

/** An hourly job is paused in minute 10, and resumed in minute 255. All figures are minutes. */
const CASES: [deployments: [at: number, every: number][], ran: number[]][] = [
  [
    [
      [70, 30],
      [250, 30],
    ],
    [60, 90, 120, 150, 180, 210, 240],
  ],
  [
    [
      [20, 30],
      [250, 30],
    ],
    [30, 60, 90, 120, 150, 180, 210, 240],
  ],
  [[[190, 30]], [60, 120, 180, 210, 240]],
  [
    [
      [130, 30],
      [200, 30],
      [250, 30],
    ],
    [60, 120, 150, 180, 210, 240],
  ],
  // The new rule has only some of the old times, and not the first.
  [
    [
      [190, 45],
      [250, 45],
    ],
    [180, 225],
  ],
  [
    [
      [70, 30],
      [160, 15],
    ],
    [60, 90, 120, 150, 165, 180, 195, 210, 225, 240, 255],
  ],
  // A rollback withdraws the new times, so a second rollout doesn't run them.
  [
    [
      [70, 45],
      [100, 60],
    ],
    [60, 120, 180, 240],
  ],
  [
    [
      [70, 30],
      [80, 60],
      [200, 30],
    ],
    [60, 120, 180, 210, 240],
  ],
];

for (const [deployments, wanted] of CASES) {
  test(`schedules-3 the times of a pause run after the deployments ${deployments.join(" ")}`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const until = (minute: number) => cluster.advance(minute * MINUTE - cluster.now());
    const ran: number[] = [];
    let worker: TestClient | undefined;
    const deploy = async (every: number) => {
      await worker?.close();
      worker = cluster.connect();
      const times = { everyMs: every * MINUTE };
      worker.schedule("bill", times, ({ dueAt }) => ran.push(+dueAt / MINUTE), { missed: "all" });
    };
    await deploy(60);
    await until(10);
    await cluster.schedules.pause("bill");
    for (const [at, every] of deployments) {
      await until(at);
      await deploy(every);
    }
    await until(255);
    await cluster.schedules.resume("bill");
    await until(260);

    assert.deepEqual([ran, cluster.warnings], [wanted, []]);
  });
}

/** The minutes of each hour before and after a deployment in minute 190, and the times that run. */
const UNEVEN: [before: number[], after: number[], ran: number[]][] = [
  [
    [15, 40],
    [5, 15, 40],
    [15, 40, 75, 100, 135, 160, 195, 220, 245],
  ],
  [
    [15, 40],
    [15, 40, 45],
    [15, 40, 75, 100, 135, 160, 195, 220, 225],
  ],
  [[15, 40], [40], [40, 100, 160, 220]],
  [
    [15, 20],
    [20, 30],
    [20, 80, 140, 200, 210],
  ],
  [
    [15, 20, 43],
    [5, 43],
    [43, 103, 163, 223, 245],
  ],
];

for (const [before, after, wanted] of UNEVEN) {
  test(`schedules-3 a change from the minutes ${before} to ${after} in a pause runs the shared times, and no other past one`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const until = (minute: number) => cluster.advance(minute * MINUTE - cluster.now());
    const ran: number[] = [];
    const deploy = (minutes: readonly number[]) => {
      const nextRun = (date: Date) => {
        let minute = Math.floor(+date / MINUTE) + 1;
        while (!minutes.includes(minute % 60)) minute++;
        return new Date(minute * MINUTE);
      };
      const worker = cluster.connect();
      worker.schedule("bill", { nextRun }, ({ dueAt }) => ran.push(+dueAt / MINUTE), {
        missed: "all",
      });
      return worker;
    };
    const old = deploy(before);
    await until(10);
    await cluster.schedules.pause("bill");
    await until(190);
    await old.close();
    deploy(after);
    await until(250);
    await cluster.schedules.resume("bill");
    await until(252);

    assert.deepEqual([ran, cluster.warnings], [wanted, []]);
  });
}

test("schedules-3 a rule with the same next time loses none in a pause of over 60 times", async () => {
  await using cluster = await testCluster({ date: 11 * MINUTE });
  const ran: number[] = [];
  const deploy = (every: number) => {
    const ms = every * MINUTE;
    const nextRun = (date: Date) => new Date(+date - (+date % ms) + ms);
    const worker = cluster.connect();
    worker.schedule("bill", { nextRun }, ({ dueAt }) => ran.push(+dueAt / MINUTE), {
      missed: "all",
    });
    return worker;
  };
  const old = deploy(5);
  await cluster.advance(MINUTE);
  await cluster.schedules.pause("bill");
  await cluster.advance(350 * MINUTE);
  await old.close();
  deploy(15);
  await cluster.advance(MINUTE);
  await cluster.schedules.resume("bill");
  await cluster.advance(MINUTE);

  const wanted = Array.from({ length: 24 }, (_, nth) => 15 * (nth + 1));
  assert.deepEqual([ran, cluster.warnings], [wanted, []]);
});
