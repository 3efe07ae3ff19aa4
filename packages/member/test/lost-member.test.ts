/** What becomes of leases when one member of three is lost, and when it starts again. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Recipes } from "@holdfast/library";
import { linksOf } from "@holdfast/virtual";
import { freeFormerLeases } from "../src/store/former-leases.ts";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const IDS = [1, 2, 3];
const SHORTEST = { ttlMs: 5000 };
const LONG = { ttlMs: 600_000 };

type Store = ConstructorParameters<typeof Recipes>[0]["store"];

function recipesOf({ clock }: ClientScene, store: Store, holder: string, firstLeaseId: bigint) {
  return new Recipes({
    store,
    clock,
    date: () => clock.now(),
    createController: () => new AbortController(),
    drawLeaseId: () => firstLeaseId,
    holder,
  });
}

function cutOff({ network }: ClientScene, who: number): void {
  network.cut(linksOf({ kind: "isolate", who }, () => who, IDS));
}

const LOSSES: Readonly<Record<string, (stage: ClientScene, id: number) => unknown>> = {
  crashes: (stage, id) => stage.crash(id),
  "is cut off from the others": cutOff,
  "falls silent": (stage, id) => {
    const silent = ADDRESSES[id - 1];
    cutOff(stage, id);
    stage.route = (address) => (address === silent ? undefined : address);
    for (const one of stage.connections.keys()) one.isStalled ||= one.address === silent;
  },
};

for (const [what, lose] of Object.entries(LOSSES)) {
  for (const role of ["leader", "follower"]) {
    test(`locks-13 the shortest leases are kept when a ${role} ${what}`, async () => {
      for (let seed = 1; seed <= 6; seed++) {
        await withClients(seed, async (stage) => {
          const members = await stage.startAll();
          await members[0].cluster.kv.put("ready", "");
          const at = members.findIndex(({ replica }) => replica.status().role === role);
          const clients = ADDRESSES.map((address) => stage.connect([address]));
          const handles = [
            ...clients.map(({ store }, nth) => recipesOf(stage, store, "", BigInt(nth + 1))),
            ...members.filter((_, nth) => nth !== at).map(({ cluster }) => cluster),
          ];
          const locks = await Promise.all(handles.map((one, nth) => one.lock(`${nth}`, SHORTEST)));
          await stage.clock.sleep(seed * 190);
          await lose(stage, at + 1);
          // Its start waits for the lost member, and so do later commands.
          const stop = new AbortController();
          for (const { store } of clients) store.watch({ key: Uint8Array.of(1) }, stop.signal);
          await stage.clock.sleep(8000);
          const lost = locks.flatMap(({ signal }) => signal.reason ?? []);
          assert.deepEqual(lost, [], `seed ${seed}`);
          assert.notEqual(clients[at]?.member, ADDRESSES[at], "its client has left it");
          await Promise.all(locks.map((lock) => lock.release()));
        });
      }
    });
  }
}

test("locks-13 a client dials no other member while its renewals are answered", () =>
  withClients(1, async (stage) => {
    const [{ cluster, replica }] = await stage.startAll();
    await cluster.kv.put("ready", "");
    const { leader } = replica.status();
    const { store } = stage.connect(ADDRESSES.slice(leader - 1, leader));
    const lock = await recipesOf(stage, store, "client", 1n).lock("name", SHORTEST);
    await stage.clock.sleep(10_000);
    await lock.release();
    assert.equal(stage.dialed.length, 1);
  }));

test("locks-14 only leases with the ids and the holder of a former process are freed, also after an outage", () =>
  withClients(1, async (stage) => {
    const [first, second] = await stage.startAll();
    const former = { holder: "host 1", firstLeaseId: 1n << 40n };
    const take = async (name: string, holder: string, id: bigint): Promise<Recipes> => {
      const recipes = recipesOf(stage, first.port.store, holder, id);
      await recipes.lock(name, LONG);
      return recipes;
    };
    const gone = await take("former", former.holder, former.firstLeaseId);
    await gone.lead("former term", LONG)[Symbol.asyncIterator]().next();
    gone.fail(new Error("killed"));
    await take("same holder", former.holder, 1n << 50n);
    await take("close id", "host 2", former.firstLeaseId + 9n);
    await stage.crash(3);
    await stage.crash(1);
    const began = stage.clock.now();
    await freeFormerLeases(second.port.store, [former]);
    assert.equal(Math.round(stage.clock.now() - began), 1000, "a start needs no majority");
    await stage.clock.sleep(30_000);
    await stage.start(3);
    await stage.clock.sleep(5000);
    const names = ["former", "former term", "same holder", "close id"];
    const holders = await Promise.all(names.map((name) => second.cluster.holder(name)));
    assert.deepEqual(holders.map(Boolean), [false, false, true, true]);
  }));
