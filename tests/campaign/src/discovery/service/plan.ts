/** What a seed determines for the program that the replicas of a deployment run. */

import { Dice } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";

/**
 * - `deploy`: a rollout of the next release, with a new command and perhaps a new version.
 * - `burst`: all replicas call many slow commands at once, while another one joins.
 * - `takeover`: a replica is killed, paused or cut off amid a scheduled task.
 */
export const SERVICE_EPISODES = ["deploy", "burst", "takeover"] as const;

export type ServiceEpisode = (typeof SERVICE_EPISODES)[number];

export interface ServicePlan {
  /** They follow the first episode or disaster of the run. */
  readonly episodes: readonly ServiceEpisode[];
  /** What the next release adds. */
  readonly change: "command" | "version";
  /** The first release runs Holdfast 0.11, so the cluster lacks format 8 until a `deploy`. */
  readonly upgradesHoldfast?: boolean;
  readonly everyMs: number;
  readonly missed: "latest" | "all";
  readonly snapshotEvery: number;
  readonly packBytes: number;
  /** All values leave memory. */
  readonly hasValuesOnDisk: boolean;
  /** Default: that of the product, so memory holds the whole log of a run. */
  readonly logMemoryBytes?: number;
  readonly hasSizedDisks: boolean;
  /** Whether clients call etcd's methods, and whether they enable auth. */
  readonly etcd: "none" | "open" | "auth";
  /** By the index of the replica. The others have the default. */
  readonly priorities: readonly number[];
}

/** Uses a random stream of its own, so the rest of the seed's plan stays the same. */
export function drawServicePlan(seed: number, only?: ServiceEpisode): ServicePlan {
  const dice = new Dice(new Random(seed).fork("service"));
  const isDrawn = {
    deploy: dice.chance(50),
    burst: dice.chance(20),
    takeover: dice.fork("takeover").chance(15),
  };
  const episodes = SERVICE_EPISODES.filter((one) => isDrawn[one]);
  return {
    episodes: only === undefined ? episodes : [only],
    change: dice.pick(["command", "version"]),
    upgradesHoldfast: dice.fork("holdfast").chance(60),
    everyMs: dice.between(5000, 12_000),
    missed: dice.pick(["latest", "all"]),
    snapshotEvery: dice.spreadWhole(40, 200),
    packBytes: dice.spreadWhole(1000, 16_000),
    hasValuesOnDisk: dice.chance(35),
    ...(dice.chance(25) && { logMemoryBytes: dice.spreadWhole(1, 2000) }),
    hasSizedDisks: dice.chance(50),
    etcd: dice.pick(["none", "none", "open", "auth", "auth"]),
    priorities: dice.chance(25) ? Array.from({ length: 5 }, () => dice.between(0, 3)) : [],
  };
}
