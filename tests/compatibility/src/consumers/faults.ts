/** Faults that close no connection, so that a consumer must notice them by itself. */

import assert from "node:assert/strict";
import type { Scene } from "./scene.ts";
import type { Fault, Server, Servers } from "./servers.ts";

export type Case = readonly [role: "leader" | "follower", fault: Fault];

/** Each fault once. */
export const FEW_CASES: readonly Case[] = [
  ["leader", "paused"],
  ["leader", "cut off from its peers"],
  ["follower", "cut off from its clients"],
];

/** The cluster doesn't notice that a server has lost its clients, so there one role is enough. */
export const ALL_CASES: readonly Case[] = [
  ...FEW_CASES,
  ["follower", "paused"],
  ["follower", "cut off from its peers"],
];

/** Makes a change with a new name, and resolves when the consumer has seen it. */
export type SeeChange = (name: string, soundServer: Server) => Promise<void>;

/** Checks that the consumer sees a change while the server that it was using has the fault. */
export async function checkFaults(
  scene: Scene,
  servers: Servers,
  cases: readonly Case[],
  seeChange: SeeChange,
): Promise<void> {
  for (const [at, [role, fault]] of cases.entries()) {
    await scene.check(`it sees a change while its server, a ${role}, is ${fault}`, async () => {
      const leader = await servers.leader();
      const victim = servers.all.find((one) => (one === leader) === (role === "leader"));
      const others = servers.all.filter((one) => one !== victim);
      const [sound] = others;
      assert.ok(victim !== undefined && sound !== undefined);
      // Otherwise the consumer might be using another server, and notice nothing.
      for (const { relay } of others) relay.close();
      await seeChange(`before-${at}`, sound);
      for (const { relay } of others) relay.open();
      await servers.withFault(victim, fault, () => seeChange(`during-${at}`, sound));
    });
  }
}
