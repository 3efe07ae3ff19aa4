/** While values can't leave memory, for whatever reason, they count against the memory. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { DiskError } from "@holdfast/replica";
import { type Budget, budgetFor } from "../src/index.ts";
import { Cached } from "./cache-scene.ts";
import { withMembers } from "./member-scene.ts";

interface Cause {
  /** What a command writes on each member, and after a restart of all members. */
  readonly zones?: string;
  readonly laterZones?: string;
  /** The members with `cacheBytes: Infinity`. */
  readonly uncached?: readonly number[];
  /** A member that neither sends nor takes reports of space, like one of version 0.5. */
  readonly old?: number;
  readonly isStuck: boolean;
}

const CAUSES: Record<string, Cause> = {
  "nothing is wrong": { isStuck: false },
  "one state differs": { zones: "aab", isStuck: false },
  "all states differ": { zones: "abc", isStuck: false },
  "all members refuse their replay": { laterZones: "bbb", isStuck: true },
  "no member has a limit for its cache": { uncached: [1, 2, 3], isStuck: true },
  "another member has no limit for its cache": { uncached: [3], isStuck: true },
  "an older member has no limit for its cache": { uncached: [3], old: 3, isStuck: true },
  "replays are refused beside an older member": { laterZones: "bbb", old: 3, isStuck: true },
};

const SCALE = 1 / 400;
const VALUE = new Uint8Array(20_000);
const PUTS = 45;

const zoned = (zone = "") =>
  machine({
    state: () => ({ zone: "" }),
    commands: { mark: (state) => void Object.assign(state, { zone }) },
  });

/** The defaults of a host with 512 MB and a large disk, scaled down. */
function smallBudget(cacheBytes: number | undefined): Budget {
  const real = budgetFor({ memoryBytes: 512e6, volumeBytes: () => 1e11 }, { cacheBytes });
  const { measureQuota, ...sizes } = real;
  const scaled = Object.entries(sizes).map(([name, size]) => [name, Math.ceil(size * SCALE)]);
  return { ...Object.fromEntries(scaled), measureQuota: () => measureQuota() * SCALE };
}

async function startAll(all: Cached, zones: string, { uncached, old }: Cause): Promise<void> {
  const { stage } = all;
  for (const id of stage.voters) {
    const budget = smallBudget(uncached?.includes(id) ? Number.POSITIVE_INFINITY : undefined);
    stage.memory = { ...budget, budget: id === old ? undefined : budget };
    stage.options = { ...stage.options, snapshotEveryBytes: budget.snapshotEveryBytes };
    await all.start(id, zoned(zones[id - 1]));
  }
  await stage.clock.sleep(3000);
}

for (const [name, cause] of Object.entries(CAUSES)) {
  test(`space-10 values stay within the memory if ${name}`, () =>
    withMembers(async (stage) => {
      const all = new Cached(stage);
      stage.packSizes = { thresholdBytes: 1, packBytes: 100_000 };
      await startAll(all, cause.zones ?? "aaa", cause);
      await all.at(1).cluster.kv.put("first", VALUE);
      await all.save();
      await all.at(1).port.application.run("mark", undefined, {});
      await stage.clock.sleep(3000);
      if (cause.laterZones !== undefined) {
        for (const id of stage.voters) await all.crash(id);
        for (const id of stage.voters) await all.disk(id).remove("state.dat");
        await startAll(all, cause.laterZones, cause);
      }
      const { fittingBytes, cacheBytes } = smallBudget(undefined);
      const bytesMax = 3 * fittingBytes + cacheBytes + 3 * VALUE.length;
      const fill = async (): Promise<void> => {
        for (let nth = 0; nth < PUTS; nth++) {
          await all.at(1 + (nth % 2)).cluster.kv.put(`key/${nth}`, VALUE);
          for (const { port } of all.running.values()) {
            const { liveBytes, onDiskBytes } = port.store.local.sizes;
            assert.ok(liveBytes - onDiskBytes < bytesMax, `${liveBytes - onDiskBytes} bytes`);
          }
        }
      };

      await (cause.isStuck ? assert.rejects(fill(), { reason: "no-space" }) : fill());

      const { cluster } = all.at(2);
      await cluster.lock("name", () => cluster.kv.delete({ prefix: "key/" }));
      await cluster.kv.put("again", VALUE, { timeoutMs: 20_000 });
    }));
}

test("space-10 a member that can't save its values stops writes only if the majority needs it", (t) =>
  withMembers(async (stage) => {
    const all = new Cached(stage);
    stage.packSizes = { thresholdBytes: 1, packBytes: 100_000 };
    await startAll(all, "aaa", { isStuck: false });
    await all.at(1).cluster.kv.put("first", VALUE);
    await all.save();
    const { leader } = all.at(1).replica.status();
    const [well = 0, other = 0] = stage.voters.filter((id) => id !== leader);
    const fill = async (id: number): Promise<void> => {
      const create = all.disk(id).create.bind(all.disk(id));
      t.mock.method(all.disk(id), "create", (name: string) =>
        name.endsWith(".pack") ? Promise.reject(new DiskError("no-space", name)) : create(name),
      );
      for (let nth = 0; nth < PUTS; nth++) await all.at(well).cluster.kv.put(`${id}/${nth}`, VALUE);
    };

    await fill(leader);

    assert.equal(all.at(leader).port.health.conditions()[0]?.code, "values-stuck");
    assert.equal(all.at(well).replica.status().spareVoters, 0);
    await assert.rejects(fill(other), { reason: "no-space", message: /member \d has no memory/ });

    t.mock.restoreAll();
    await stage.clock.sleep(10_000);
    await all.at(leader).cluster.kv.put("again", VALUE);
    assert.deepEqual(all.at(leader).port.health.conditions(), []);
  }));

test("space-10 a first checkpoint that has long been hanging fails no write, and fills no memory", () =>
  withMembers(async (stage) => {
    const all = new Cached(stage);
    stage.packSizes = { thresholdBytes: 2 * VALUE.length, packBytes: 100_000 };
    await startAll(all, "aaa", { isStuck: false });
    const { leader } = all.at(1).replica.status();
    const ill = (leader % 3) + 1;
    const create = all.disk(ill).create.bind(all.disk(ill));
    const repaired = stage.clock.sleep(30_000);
    all.disk(ill).create = (name) =>
      name.endsWith(".pack") ? repaired.then(() => create(name)) : create(name);

    for (let nth = 0; nth < PUTS; nth++) {
      await all.at(leader).cluster.kv.put(`key/${nth}`, VALUE, { timeoutMs: 5000 });
      if (nth === 5) await stage.clock.sleep(15_000);
    }

    const { health, store } = all.at(ill).port;
    assert.equal(health.conditions()[0]?.code, "values-stuck");
    assert.ok(
      store.local.sizes.liveBytes < 30 * VALUE.length,
      `${store.local.sizes.liveBytes} bytes`,
    );
    await repaired;
  }));
