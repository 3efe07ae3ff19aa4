/** The second phase: what the healed core must do, and how long it may take. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodePacket } from "@holdfast/replica";
import type { Plan } from "@holdfast/sim";
import { drawPlan, type Fault, type Outcome } from "@holdfast/sim";
import { hostPump } from "@holdfast/virtual";
import type { Application } from "../src/application.ts";
import { KEY_VALUE } from "../src/key-value/workload.ts";
import { runApplication } from "../src/run.ts";
import { backlogMs } from "../src/world/backlog.ts";
import type { World } from "../src/world/world.ts";

const SAFETY_MS = 4000;

/** Three nodes that all heal, with no faults except `faults`. */
function plan(seed: number, faults: readonly Fault[], knobs: Plan["knobs"] = {}): Plan {
  const load = { clients: 4, thinkMs: 50 };
  const profile = { nodes: 3, faults: "none", recipe: "none", safetyMs: SAFETY_MS, load } as const;
  const { shuffled: _, slowApplyMs: __, ...drawn } = drawPlan(seed, profile);
  const own = { snapshotEveryEntries: 0, snapshotEveryBytes: 0, ...knobs };
  return {
    ...drawn,
    carrying: "raw",
    knobs: { ...drawn.knobs, ...own },
    nodeKnobs: {},
    maybe: {},
    faults,
    healing: { core: [1, 2, 3], others: {}, calmTimeouts: 0 },
  };
}

/** Node 3 is cut off for most of the first phase, and misses what is written then. */
const LEFT_BEHIND: Fault = {
  id: 1,
  at: 500,
  kind: "partition",
  shape: { kind: "isolate", who: 3 },
  forMs: 2 * SAFETY_MS,
};

/** The usual clients, plus a callback at the start. */
function beside(begin: (world: World) => void): Application {
  return {
    ...KEY_VALUE,
    workload(run) {
      begin(run as World);
      return KEY_VALUE.workload(run);
    },
  };
}

function run(one: Plan, how: Application = KEY_VALUE): Promise<Outcome> {
  return runApplication(one, how, { pump: hostPump });
}

test("world: a lagging node that gets nothing without new writes is found", async () => {
  // From the healing on the leader ignores node 3 until there is a new command.
  const forgetful = beside((world) => {
    let isAsked = false;
    world.scheduler.after(SAFETY_MS, () => {
      world.network.filter = (from, to, _lane, bytes) => {
        const packet = decodePacket(bytes, from, to);
        return (
          isAsked || !(to === 3 && packet.kind === "append-request" && packet.entries.length > 0)
        );
      };
    });
    const { propose } = world;
    world.propose = (node, command, timeoutMs) => {
      if (world.isHealed) isAsked = true;
      return propose.call(world, node, command, timeoutMs);
    };
  });
  const checks: (string | undefined)[] = [];
  for (let seed = 301; seed < 313; seed++) {
    const lagging = plan(seed, [LEFT_BEHIND]);
    assert.equal((await run(lagging)).failure, undefined, `seed ${seed}`);
    checks.push((await run(lagging, forgetful)).failure?.check);
  }
  // In the other plans an operation comes first, and hides the bug.
  const found = checks.filter((check) => check !== undefined);
  assert.deepEqual([...new Set(found)], ["liveness: not all catch up without writes"]);
  assert.ok(found.length > 2 && found.length < 10, `${found.length} of ${checks.length}`);
});

test("world: the bound for a leader starts with the healing, however long clients take to stop", async () => {
  const deafFor = (timeouts: number): Application =>
    beside((world) => {
      world.scheduler.after(SAFETY_MS, () => {
        world.network.filter = () => false;
      });
      world.scheduler.after(SAFETY_MS + timeouts * world.timeoutMs, () => {
        world.network.filter = undefined;
      });
    });
  // There is no leader when the cluster heals, and clients have long timeouts.
  const faults: Fault[] = [{ id: 1, at: SAFETY_MS - 1, kind: "outage", power: false, keep: "all" }];
  const leaderless = plan(321, faults);
  const timeoutMs = 20 * (leaderless.knobs.electionTimeoutMaxMs ?? 0);
  const withLongTimeouts = { ...leaderless, load: { ...leaderless.load, timeoutMs } };
  const sound = await run(withLongTimeouts, deafFor(12));
  assert.equal(sound.failure, undefined);
  assert.ok((sound.figures.recovery?.leader ?? 0) > 12);
  const late = await run(withLongTimeouts, deafFor(21));
  assert.equal(late.failure?.check, "liveness: no leader");
  assert.ok((late.failure?.at ?? 0) > SAFETY_MS);
});

test("world: each node of the core must answer in time", async () => {
  const silent = beside((world) => {
    const { propose } = world;
    world.propose = (node, command, timeoutMs) =>
      world.isHealed && node === 2
        ? Promise.resolve({ kind: "failed", reason: "busy" })
        : propose.call(world, node, command, timeoutMs);
  });
  const { failure } = await run(plan(323, []), silent);
  assert.equal(failure?.check, "progress: operation not done in time");
  assert.equal(failure.node, 2);
  assert.match(failure.message, /Node 2 did nothing in \d+ ms and \d+ tries \(busy\)$/);
});

/** The time that each node gets for its backlog, and the sizes that it depends on. */
async function backlogs(one: Plan): Promise<{ readonly ms: number[]; readonly lacks: number }> {
  let ms: number[] = [];
  let lacks = 0;
  const measured = beside((world) => {
    world.scheduler.after(SAFETY_MS, () => {
      const { servers } = world;
      ms = servers.map((server) => backlogMs(world, server, servers));
      const last = Math.max(...servers.map(({ raft }) => raft?.log.lastIndex ?? 0));
      lacks = last - (servers[2]?.durable.lastIndex ?? 0);
    });
  });
  const { failure } = await run(one, measured);
  assert.equal(failure, undefined);
  return { ms, lacks };
}

test("world: a lagging node gets a round trip per missing window, and the others no extra time", async () => {
  const disks = { syncMs: 1, syncJitterMs: 0.5, afterFailedSync: "keeps" } as const;
  const weather = { delayMs: 2, jitterMs: 1, lost: 0, repeated: 0 };
  const slow = { messageBytesMax: 1, windowMessages: 1, windowBytes: 1 << 20, coalesceMs: 0 };
  // 2 x 3 ms on the network, and two syncs of 1.5 ms for a batch that starts a segment.
  const one = await backlogs({ ...plan(339, [LEFT_BEHIND], slow), disks, weather });
  assert.ok(one.lacks > 25, `${one.lacks} entries`);
  assert.deepEqual(one.ms, [0, 0, one.lacks * 9]);

  const windows = { ...slow, windowMessages: 16, coalesceMs: 3 };
  const inOrder = { disks, weather, carrying: "connections" } as const;
  const many = await backlogs({ ...plan(339, [LEFT_BEHIND], windows), ...inOrder });
  assert.deepEqual(many.ms, [0, 0, Math.ceil(many.lacks / 16) * 15]);

  const wide = { ...windows, messageBytesMax: 1 << 20 };
  const whole = await backlogs({ ...plan(339, [LEFT_BEHIND], wide), disks, weather });
  assert.deepEqual(whole.ms, [0, 0, 15]);
});

test("world: the backlog of a stopped node is what its disk lacks, not the whole log", async () => {
  const slow = { messageBytesMax: 1, windowMessages: 1, coalesceMs: 0 };
  const crash: Fault = {
    id: 1,
    at: SAFETY_MS - 200,
    kind: "crash",
    who: 3,
    power: true,
    keep: "none",
    downMs: 10_000,
  };
  const { ms, lacks } = await backlogs({
    ...plan(343, [crash], slow),
    disks: { syncMs: 1, syncJitterMs: 0, afterFailedSync: "keeps" },
    weather: { delayMs: 1, jitterMs: 0, lost: 0, repeated: 0 },
  });
  assert.ok(lacks > 0 && lacks < 30, `${lacks} entries`);
  assert.deepEqual(ms, [0, 0, lacks * 4]);
});
