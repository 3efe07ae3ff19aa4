/** What happens to the cluster while clients use it. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Judgment, WriteSummary } from "./clients.ts";
import type { Cluster, Release } from "./cluster.ts";
import type { Network } from "./network.ts";

/** What uses the cluster meanwhile, and judges it. */
export interface Load {
  /** Starts clients for node `id`. */
  start(id: number): void | Promise<void>;
  stop(id: number): Promise<void>;
  /** The writes that ended after `since`. */
  summary(since: number): WriteSummary;
  /** Reads everything from these nodes, and checks all that clients have seen. */
  judge(ids: readonly number[]): Promise<Judgment>;
}

export interface Scene {
  readonly cluster: Cluster;
  readonly clients: Load;
  readonly network: Network;
  /** The release that the upgrade installs. */
  readonly newRelease: Release;
  /** How long the network has a fault. */
  readonly faultMs: number;
}

export interface ClusterEvent {
  readonly name: string;
  /** Nothing breaks, so clients know the outcome of every write. */
  readonly isPlanned?: boolean;
  act(scene: Scene): Promise<void>;
}

/** Node ids: what the first ones send to the second ones is dropped. */
type Cut = readonly [from: readonly number[], to: readonly number[]];

export const GROW_TO_3: ClusterEvent = {
  name: "grow from 1 node to 3",
  isPlanned: true,
  act: (scene) => grow(scene, [2, 3]),
};

export const PARTITION: ClusterEvent = cutting(
  "the leader is in the smaller part of a partition",
  (ids) => {
    const minority = Math.floor((ids.length - 1) / 2);
    return apart(ids.slice(0, minority), ids.slice(minority));
  },
);

export const DEAF_LEADER: ClusterEvent = cutting(
  "the leader sends, but hears no node",
  ([leader = 0, ...others]) => [[others, [leader]]],
);

/** For a test that takes a few seconds. */
export const SHORT: readonly ClusterEvent[] = [GROW_TO_3, PARTITION, DEAF_LEADER];

export const ALL: readonly ClusterEvent[] = [
  GROW_TO_3,
  {
    name: "rolling restart",
    isPlanned: true,
    act: ({ cluster }) => restartAll(cluster),
  },
  {
    name: "rolling upgrade",
    isPlanned: true,
    act: async ({ cluster, newRelease }) => {
      cluster.release = newRelease;
      await restartAll(cluster);
    },
  },
  { name: "grow from 3 nodes to 5", isPlanned: true, act: (scene) => grow(scene, [4, 5]) },
  PARTITION,
  DEAF_LEADER,
  cutting("the leader hears, but no node hears it", ([leader = 0, ...others]) => [
    [[leader], others],
  ]),
  cutting("a follower sends, but hears no node", ([leader = 0, follower = 0, ...others]) => [
    [[leader, ...others], [follower]],
  ]),
  cutting("two sides are connected only by a node between them", (ids) =>
    apart(ids.slice(0, 2), ids.slice(3)),
  ),
  cutting("the leader sees only one node, which sees all", (ids) =>
    apart(ids.slice(0, 1), ids.slice(2)),
  ),
  slowing("200 ms delay, each way", { delayMs: 200, lossShare: 0 }),
  slowing("5 % loss", { delayMs: 0, lossShare: 0.05 }),
  {
    name: "replace the leader's machine",
    act: async ({ cluster }) => await cluster.replace(await cluster.leader()),
  },
  { name: "shrink from 5 nodes to 3", isPlanned: true, act: (scene) => shrink(scene, 3) },
  { name: "shrink from 3 nodes to 1", isPlanned: true, act: (scene) => shrink(scene, 1) },
];

async function grow({ cluster, clients }: Scene, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    await cluster.add(id);
    await clients.start(id);
  }
}

/** Removes the leader first, as that is the hardest. */
async function shrink({ cluster, clients }: Scene, size: number): Promise<void> {
  while (cluster.ids.length > size) {
    const id = await cluster.leader();
    await clients.stop(id);
    await cluster.remove(id);
  }
}

async function restartAll(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) await cluster.restart(id);
}

function apart(some: readonly number[], others: readonly number[]): readonly Cut[] {
  return [
    [some, others],
    [others, some],
  ];
}

/** `cutsFor` gets the ids of all nodes, the leader first. */
function cutting(name: string, cutsFor: (ids: readonly number[]) => readonly Cut[]): ClusterEvent {
  return {
    name,
    act: async ({ cluster, network, faultMs }) => {
      const leader = await cluster.leader();
      const ids = [leader, ...cluster.ids.filter((id) => id !== leader)];
      for (const [from, to] of cutsFor(ids)) {
        await network.cut(cluster.machines(from), cluster.machines(to));
      }
      await sleep(faultMs);
      await network.heal();
      await cluster.settle();
    },
  };
}

function slowing(name: string, slowness: Parameters<Network["slowDown"]>[0]): ClusterEvent {
  return {
    name,
    act: async ({ cluster, network, faultMs }) => {
      await network.slowDown(slowness);
      await sleep(faultMs);
      await network.heal();
      await cluster.settle();
    },
  };
}
