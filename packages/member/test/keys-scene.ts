/** Handles on real members and clients, and the store as other programs see it. */

import type { Command, KeyValue, Store } from "@holdfast/kv";
import { bytesOf, type ClientPort, ClusterHandle } from "@holdfast/library";
import type { MemberReplica } from "../src/basics/member-replica.ts";
import { type ClientScene, withClients } from "./client-scene.ts";

export type Handle = ClusterHandle<object, object, object>;

export interface KeysScene {
  readonly stage: ClientScene;
  readonly leader: Handle;
  readonly follower: Handle;
  readonly followerId: number;
  readonly client: Handle;
  readonly clientPort: ClientPort;
  /** The copies of the members. */
  readonly stores: readonly Store[];
  readonly replicas: readonly MemberReplica[];
  sleep(ms: number): Promise<void>;
  /** Makes all members take the state and the store of this one. */
  adopt(id: number): Promise<void>;
  /** What etcdctl, or a process of the first release, does. */
  execute(command: Command): Promise<unknown>;
  stored(): Promise<readonly KeyValue[]>;
}

export function withKeys(scene: (keys: KeysScene) => Promise<void>): Promise<void> {
  return withClients(1, async (stage) => {
    const { clock, random } = stage;
    const members = await stage.startAll<object, object, object>();
    await members[0].cluster.kv.get("ready");
    const leader = members.find(({ replica }) => replica.status().role === "leader") ?? members[0];
    const follower = members.find((one) => one !== leader) ?? members[0];
    const clientPort = stage.connect();
    const platform = {
      clock,
      date: () => clock.now(),
      createController: () => new AbortController(),
      drawLeaseId: () => BigInt(random.word()) + 1n,
      holder: "client 1",
    };
    const close = (): Promise<void> => clientPort.close();
    const client: Handle = new ClusterHandle({
      port: clientPort,
      platform,
      machine: undefined,
      close,
    });
    const { store } = leader.port;
    await scene({
      stage,
      leader: leader.cluster,
      follower: follower.cluster,
      followerId: members.indexOf(follower) + 1,
      client,
      clientPort,
      stores: members.map(({ port }) => port.store.local),
      replicas: members.map(({ replica }) => replica),
      sleep: (ms) => new Promise((resolve) => clock.setTimer(ms, resolve)),
      adopt: (id) => leader.port.repairs.adopt(id),
      execute: (command) => store.execute(command),
      stored: async () => (await store.range({ key: bytesOf("\0"), rangeEnd: bytesOf("\0") })).kvs,
    });
  });
}

/** Collects what a loop yields, as it comes. */
export function collect<T, R>(changes: AsyncIterable<T>, show: (change: T) => R): (R | Error)[] {
  const seen: (R | Error)[] = [];
  const read = async (): Promise<void> => {
    for await (const change of changes) seen.push(show(change));
  };
  read().catch((error: Error) => seen.push(error));
  return seen;
}

export function keysOf(items: readonly { readonly key: string }[] = []): string[] {
  return items.map(({ key }) => key);
}
