/** Things in a state machine expire on time, whatever else happens to the cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Moment } from "@holdfast/replica";
import { type Cluster, inCluster } from "./cluster.ts";
import { bytes, Journal, text } from "./journal.ts";

const DAY_MS = 86_400_000;

/** The command `in 500` sets a timer. Other commands leave the timers alone. */
class Timers extends Journal {
  readonly fired: { readonly index: number; readonly lateMs: number }[] = [];
  readonly #times: number[] = [];

  get deadline(): number {
    return Math.min(...this.#times);
  }

  override apply(command: Uint8Array, at: Moment): number | Promise<number> {
    const [word, ...delays] = text(command).split(" ");
    if (word === "in") this.#times.push(...delays.map((ms) => at.time + Number(ms)));
    return super.apply(command, at);
  }

  expire({ index, time }: Moment): void {
    while (time >= this.deadline) {
      this.fired.push({ index, lateMs: time - this.deadline });
      this.#times.splice(this.#times.indexOf(this.deadline), 1);
    }
  }
}

const TIMED = { machine: () => new Timers(), syncMs: () => 10 };

function firedOn(cluster: Cluster, id: number): Timers["fired"] {
  return (cluster.member(id).machine as Timers).fired;
}

/** Keeps commands in flight on node `id` at all times. */
async function keepBusy(cluster: Cluster, id: number, forMs: number): Promise<void> {
  const calls: Promise<unknown>[] = [];
  for (const end = cluster.clock.now() + forMs; cluster.clock.now() < end; ) {
    calls.push(cluster.replica(id).propose(bytes("other")));
    await cluster.clock.sleep(4);
  }
  await Promise.all(calls);
}

for (const role of ["leader", "follower"] as const) {
  test(`log-time-4 things expire on time while commands flow through a ${role}, with few ticks`, async () => {
    await inCluster(TIMED, async (cluster) => {
      await cluster.startAll();
      const id = await cluster[role]();
      const delays = Array.from({ length: 1000 }, (_, nth) => 200 + nth);
      const { index } = await cluster.replica(id).propose(bytes(`in ${delays.join(" ")}`));

      await keepBusy(cluster, id, 2000);

      const others = (await cluster.agreed()).length - 1;
      const fired = firedOn(cluster, id);
      assert.equal(fired.length, 1000);
      assert.ok(fired.every(({ lateMs }) => lateMs < 100));
      for (const one of cluster.members) assert.deepEqual(firedOn(cluster, one.id), fired);
      const ticks = cluster.replica(id).status().lastIndex - index - others;
      assert.ok(ticks <= 22, `${ticks} ticks`);
    });
  });
}

test("log-time-4 a single node wakes up for a deadline", async () => {
  await inCluster({ ...TIMED, size: 1 }, async (cluster) => {
    await (await cluster.start(1)).propose(bytes("in 33.5"));
    await cluster.clock.sleep(60);
    assert.deepEqual(firedOn(cluster, 1), [{ index: 3, lateMs: 0.5 }]);
  });
});

for (const size of [1, 3]) {
  test(`log-time-5 crashes of the leader don't renew what waits, in a quiet cluster of ${size}`, async () => {
    await inCluster({ ...TIMED, size }, async (cluster) => {
      await cluster.startAll();
      await cluster.replica(1).propose(bytes("in 12000"));

      for (const expected of [0, 0, 0, 1]) {
        const leader = await cluster.leader();
        await cluster.clock.sleep(3700);
        assert.equal(firedOn(cluster, leader).length, expected);
        cluster.crash(leader);
        await cluster.start(leader);
      }
    });
  });
}

test("log-time-5 a leader that closes or hands over loses no time, however far the deadline is", async () => {
  for (const size of [1, 3]) {
    await inCluster({ ...TIMED, size }, async (cluster) => {
      await cluster.startAll();
      await cluster.replica(1).propose(bytes(`in ${DAY_MS}`));
      await cluster.clock.sleep(5000);
      cluster.replica(await cluster.leader()).request({ kind: "transfer" });
      await cluster.clock.sleep(5000);
      const leader = await cluster.leader();
      await cluster.stop(leader);
      await cluster.start(leader);
      await cluster.agreed();

      for (const { id } of cluster.members) assert.ok(cluster.replica(id).logTimeMs >= 10_000);
    });
  }
});

test("log-time-5 a quiet cluster writes nothing for idle sessions, and the time every 4.5 s for a deadline", async () => {
  const config = { electionTimeoutMs: 60_000, electionTimeoutMaxMs: 120_000, heartbeatMs: 20_000 };
  await inCluster({ ...TIMED, config: { ...config, retransmitMs: 40_000 } }, async (cluster) => {
    await cluster.startAll();
    await cluster.clock.sleep(300_000);
    const follower = cluster.replica(await cluster.follower());
    const first = await follower.propose(bytes("opens a session"));
    await cluster.clock.sleep(3_000_000);
    assert.equal(follower.status().lastIndex, first.index);

    const { index } = await follower.propose(bytes(`in ${30 * DAY_MS}`));
    await cluster.clock.sleep(47_000);
    assert.equal(follower.status().lastIndex, index + 10);
  });
});
