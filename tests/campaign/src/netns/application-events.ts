/** What happens to the members and clients of an application. */

import { setTimeout as sleep } from "node:timers/promises";
import type { ApplicationClients } from "./application-clients.ts";
import { type ClusterEvent, DEAF_LEADER, GROW_TO_3, PARTITION } from "./events.ts";

/** Longer than the time to live of the lock, so that another process gets it. */
const PAUSE_MS = 8000;

/** `isShort`: for a test that takes less than a minute. */
export function applicationEvents(
  clients: ApplicationClients,
  { isShort, rounds }: { readonly isShort: boolean; readonly rounds: number },
): readonly ClusterEvent[] {
  const holder: ClusterEvent = {
    name: "the process with the lock is stopped, and goes on",
    act: async ({ cluster }) => await cluster.pause(clients.lastHolder(), PAUSE_MS),
  };
  const killed: ClusterEvent = {
    name: "kill -9 of the leader, then of a client",
    async act({ cluster, faultMs }) {
      await cluster.crash(await cluster.leader(), faultMs);
      await clients.stop(1);
      await clients.start(1);
    },
  };
  if (isShort) return [GROW_TO_3, killed, holder];
  const round: readonly ClusterEvent[] = [
    killed,
    holder,
    PARTITION,
    {
      name: "the leader is stopped, and goes on",
      act: async ({ cluster, faultMs }) => {
        const [machine] = cluster.machines([await cluster.leader()]);
        await cluster.pause(machine?.number ?? 0, faultMs);
        await cluster.settle();
      },
    },
    DEAF_LEADER,
    {
      name: "clients lose their connections to two members",
      act: async ({ cluster, network, faultMs }) => {
        const members = cluster.machines(cluster.ids.slice(0, 2));
        await network.cut(clients.machines, members);
        await network.cut(members, clients.machines);
        await sleep(faultMs);
        await network.heal();
      },
    },
    {
      name: "kill -9 of all members, one after the other",
      act: async ({ cluster }) => {
        for (const id of cluster.ids) await cluster.crash(id, 0);
      },
    },
  ];
  return [GROW_TO_3, ...Array.from({ length: rounds }, () => round).flat()];
}
