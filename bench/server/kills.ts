/**
 * Kills a server with a store of 500 MB, four times its cache, at random moments, also while it
 * starts. After each start it must have the last acknowledged write of every key, or a later one.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { LoadClient, ProgramGroup } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { flagsOf } from "../harness/etcd-servers.ts";
import { serverCommand } from "../harness/packed.ts";
import { grouped, handOver } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { placeOf, untilRead } from "./growth-costs.ts";
import { requireMetric, WrittenKeys } from "./written-keys.ts";

const KILLS = scaled(100);
const KEYS = scaled(50_000);
const VALUE_BYTES = 10_000;
const CACHE_MB = Math.floor((KEYS * VALUE_BYTES) / 4e6);
/** About a dozen checkpoints. */
const PUTS_MAX = scaled(10_000);
/** Values are read after every so many starts; revisions after each. */
const VALUES_EVERY = 10;

const random = new Random(1);
const keys = new WrittenKeys(KEYS, VALUE_BYTES);

await inScratchDirectory(async (dir) => {
  const place = await placeOf("server", dir);
  const flags = [...flagsOf(place, `${place.name}=${place.peerUrl}`), `--cache-mb=${CACHE_MB}`];
  const group = new ProgramGroup();
  let [kills, next] = [0, 0];
  const kill = async (): Promise<void> => {
    await group.stop(place.name, "SIGKILL");
    group.restart(place.name);
    if (++kills % 10 === 0)
      console.log(`${kills} kills, ${grouped(keys.writes)} acknowledged puts`);
  };
  try {
    group.start(place.name, [...(await serverCommand("holdfast", dir)), ...flags]);
    for (let starts = 0; ; starts++) {
      await untilRead(group, place, 0);
      await keys.check(place, starts % VALUES_EVERY > 0 && kills < KILLS);
      if (kills >= KILLS) break;
      const client = new LoadClient(new URL(place.clientUrl).host);
      const pick = (): number => (next < KEYS ? next++ : random.below(KEYS));
      // The other callers still have their puts in flight.
      await Promise.race(
        keys.write(client, starts === 0 ? KEYS : 1 + random.below(PUTS_MAX), pick),
      );
      await kill();
      client.close();
      if (kills < KILLS && random.chance(1, 5)) await sleep(random.below(3000)).then(kill);
    }
    console.log(`No acknowledged write was lost in ${kills} kills`);
    await requireMetric(place, "holdfast_store_on_disk_bytes");
  } finally {
    await group.killAll();
  }
});
handOver([{ kills: KILLS, writes: keys.writes }]);
