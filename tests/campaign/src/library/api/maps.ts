/** Maps with more items than one step handles, and with more bytes than a process can spare. */

import { mapsOf, Turns } from "@holdfast/cluster/internal";
import { listOf } from "./samples.ts";
import { LIST_BYTES_MAX, PATIENT, type Stage } from "./stage.ts";

export async function manyItems(stage: Stage): Promise<void> {
  const { dice, cluster, world } = stage;
  const ids = dice.shuffled(listOf(dice.between(1100, 2200), (id) => id));
  const model = new Map<string, unknown>();
  const [early, nested] = [await cluster.map("users"), await cluster.map("teams/red")];
  const lease = await cluster.kv.lease({ ttlMs: 600_000 });
  const members = await stage.amidCrashes(async () => {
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
      await cluster.kv.txn({ do: puts }, PATIENT);
    }
    // An item keeps its place when it is overwritten.
    const [oldest = ""] = model.keys();
    await cluster.kv.put(`users/${oldest}`, JSON.stringify(model.get(oldest)), {
      lease,
      ...PATIENT,
    });
    await nested.set("motto", "go ".repeat(100), PATIENT);
    for (const key of ["plain", "notes/1"]) await cluster.kv.put(key, "not JSON", PATIENT);
  });
  const late = await dice.pick(world.programs).cluster.map("users");
  await stage.until("a map catches up", () => early.size === model.size);
  for (const map of [early, late]) stage.equal("a map reads like a Map", read(map), read(model));
  stage.equal("a map shows other text", (await cluster.map("notes")).get("1"), "not JSON");
  // The queue of this lock is among the items.
  const { token } = await cluster.lock("users");
  const other = dice.pick(world.programs).cluster;
  const seen = [(await other.holder("users"))?.token, await other.tryLock("users")];
  stage.equal("items don't hide a holder", seen, [token, undefined]);
  await cluster.once("users/import", () => {});
  const { found } = await mapsOf(dice.pick(members).store, new Turns(world.clock));
  const sizes = found.map(({ name, items }) => `${name} ${items}`);
  stage.equal("the live page has the maps", sizes, ["teams/red 1", `users ${model.size}`]);
  await lease.release();
  await stage.until("a map catches up", () => early.size + late.size === 0);
}

function read(map: ReadonlyMap<string, unknown>): unknown {
  const visits: unknown[] = [];
  map.forEach((value, key) => void visits.push([key, value, map.get(key), map.has(key)]));
  return [visits, [...map.values()], map.has("none")];
}

export async function largeItems(stage: Stage): Promise<void> {
  const { dice, cluster } = stage;
  const map = await cluster.map<string>("files");
  const [changes, watch] = [map.changes()[Symbol.asyncIterator](), cluster.kv.watch("files/0")];
  const large = (nth: number): string => `${nth}`.padEnd(LIST_BYTES_MAX / 4.5);
  const [{ value: first }] = await Promise.all([watch.next(), map.set("0", large(0), PATIENT)]);
  stage.equal("a watch has a large value", first?.item?.value, JSON.stringify(large(0)));
  await watch.return();
  const model = new Map([["0", large(0)]]);
  await stage.amidCrashes(async () => {
    await map.set("gone", "soon", PATIENT);
    await map.delete("gone", PATIENT);
    // That is more than the 8 MiB that may wait for a reader.
    for (let nth = 1; nth <= 10; nth++) {
      const key = `${nth < 4 ? nth : dice.between(0, 3)}`;
      model.set(key, nth < 10 ? large(nth) : `last${large(nth)}`);
      await map.set(key, model.get(key) ?? "", PATIENT);
    }
  });
  const seen: [string, string | undefined][] = [];
  while (!seen.at(-1)?.[1]?.startsWith("last")) {
    const { key, value } = (await changes.next()).value;
    seen.push([key, value]);
  }
  stage.equal("a slow reader gets the difference", [seen.length, new Map(seen)], [5, model]);
  await map.set("4", large(4), PATIENT);
  for (const call of [() => changes.next(), () => map.size, () => cluster.map("files")])
    await stage.fails("a read beyond the memory fails", call, /^NOT_DONE .*page by page/);
  await map.delete("4", PATIENT);
  stage.equal("a map that fits opens again", new Map(await cluster.map("files")), model);
}
