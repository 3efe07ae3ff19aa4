/** Makes links between members thin, and counts what the members send. */

import { type Packet, peekKind } from "@holdfast/replica";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";

/** The lowest bandwidth that the manual allows, 8 Mbit/s. */
export const THIN_BYTES_PER_MS = 1000;

export interface Sent {
  bytes: number;
  readonly firstAt: number;
  lastAt: number;
}

/** Slows the links to and from these hosts. Returns what is sent from now on, on all links. */
export function throttle(
  { world, members, clock }: ScriptedCluster,
  hosts: readonly Host[],
  bytesPerMs: number = THIN_BYTES_PER_MS,
): ReadonlyMap<Packet["kind"] | undefined, Sent> {
  const links = members.flatMap((from) =>
    members
      .filter((to) => to !== from && (hosts.includes(from) || hosts.includes(to)))
      .map((to) => ({ from: from.node, to: to.node })),
  );
  world.network.slow(links, 1000 * bytesPerMs);
  const traffic = new Map<Packet["kind"] | undefined, Sent>();
  world.network.filter = (_from, _to, _lane, packet) => {
    const kind = peekKind(packet);
    const sent = traffic.get(kind) ?? { bytes: 0, firstAt: clock.now(), lastAt: 0 };
    sent.bytes += packet.length;
    sent.lastAt = clock.now();
    traffic.set(kind, sent);
    return true;
  };
  return traffic;
}

export function isLeading(host: Host): boolean {
  return programOf(host).member?.parts?.replica.status().role === "leader";
}
