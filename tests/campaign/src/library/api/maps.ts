/** Maps with more items than one step handles, and with more bytes than a process can spare. */

import { mapsOf, Turns } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import { type Caller, LIST_BYTES_MAX } from "./caller.ts";
import { listOf } from "./samples.ts";

export async function manyItems(caller: Caller): Promise<void> {
  const { cluster, handle } = caller;
  const { dice, world } = cluster;
  const ids = dice.shuffled(listOf(dice.between(1100, 2200), (id) => id));
  const model = new Map<string, unknown>();
  const [early, nested] = [await handle.map("users"), await handle.map("teams/red")];
  const lease = await handle.kv.lease({ ttlMs: 600_000 });
  const members = await caller.amidCrashes(async () => {
    while (ids.length > 0) {
      // The keys that one revision creates are in alphabetical order.
      const keys = ids
        .splice(0, 120)
        .map((id) => `u${id}`)
        .sort();
      for (const key of keys) model.set(key, { tags: [key] });
      const puts = keys.map((key) => ({
        put: `users/${key}`,
        value: `{"tags":["${key}"]}`,
        lease,
      }));
      await handle.kv.txn({ do: puts }, PATIENT);
    }
    // An item keeps its place when it is overwritten.
    const [oldest = ""] = model.keys();
    await handle.kv.put(`users/${oldest}`, JSON.stringify(model.get(oldest)), {
      lease,
      ...PATIENT,
    });
    await nested.set("motto", "go ".repeat(100), PATIENT);
    for (const key of ["plain", "notes/1"]) await handle.kv.put(key, "not JSON", PATIENT);
  });
  const late = await dice.pick(world.programs).cluster.map("users");
  await cluster.until("a map catches up", () => early.size === model.size);
  for (const map of [early, late]) cluster.equal("a map reads like a Map", read(map), read(model));
  cluster.equal("a map shows other text", (await handle.map("notes")).get("1"), "not JSON");
  // The queue of this lock is among the items.
  const { token } = await handle.lock("users");
  const other = dice.pick(world.programs).cluster;
  const seen = [(await other.holder("users"))?.token, await other.tryLock("users")];
  cluster.equal("items don't hide a holder", seen, [token, undefined]);
  await handle.once("users/import", () => {});
  const { found } = await mapsOf(dice.pick(members).store, new Turns(world.clock));
  const sizes = found.map(({ name, items }) => `${name} ${items}`);
  cluster.equal("the live page has the maps", sizes, ["teams/red 1", `users ${model.size}`]);
  await lease.release();
  await cluster.until("a map catches up", () => early.size + late.size === 0);
}

function read(map: ReadonlyMap<string, unknown>): unknown {
  const visits: unknown[] = [];
  map.forEach((value, key) => void visits.push([key, value, map.get(key), map.has(key)]));
  return [visits, [...map.values()], map.has("none")];
}

export async function largeItems(caller: Caller): Promise<void> {
  const { cluster, handle } = caller;
  const map = await handle.map<string>("files");
  const [changes, watch] = [map.changes()[Symbol.asyncIterator](), handle.kv.watch("files/0")];
  const large = (nth: number): string => `${nth}`.padEnd(LIST_BYTES_MAX / 4.5);
  const [{ value: first }] = await Promise.all([watch.next(), map.set("0", large(0), PATIENT)]);
  cluster.equal("a watch has a large value", first?.item?.value, JSON.stringify(large(0)));
  await watch.return();
  const model = new Map([["0", large(0)]]);
  await caller.amidCrashes(async () => {
    await map.set("gone", "soon", PATIENT);
    await map.delete("gone", PATIENT);
    // That is more than the 8 MiB that may wait for a reader.
    for (let nth = 1; nth <= 10; nth++) {
      const key = `${nth < 4 ? nth : cluster.dice.between(0, 3)}`;
      model.set(key, nth < 10 ? large(nth) : `last${large(nth)}`);
      await map.set(key, model.get(key) ?? "", PATIENT);
    }
  });
  const seen: [string, string | undefined][] = [];
  while (!seen.at(-1)?.[1]?.startsWith("last")) {
    const { key, value } = (await changes.next()).value;
    seen.push([key, value]);
  }
  cluster.equal("a slow reader gets the difference", [seen.length, new Map(seen)], [5, model]);
  await map.set("4", large(4), PATIENT);
  for (const call of [() => changes.next(), () => map.size, () => handle.map("files")])
    await cluster.fails("a read beyond the memory fails", call, /^NOT_DONE .*page by page/);
  await map.delete("4", PATIENT);
  cluster.equal("a map that fits opens again", new Map(await handle.map("files")), model);
}
