/** Interferes with a cluster: makes disks fail, and observes, drops or forges packets. */

import type { DiskErrorCode } from "@holdfast/replica";
import { decodePacket, encodePacket, laneOf, type Packet } from "@holdfast/replica";
import { receiver } from "@holdfast/testkit";
import type { DiskOperation } from "@holdfast/virtual";
import type { Cluster } from "./cluster.ts";

export interface DiskFault {
  /** The operation that fails from now on; undefined if all succeed. */
  operation: DiskOperation | undefined;
  code: DiskErrorCode;
}

/** Gives the member a disk that fails on demand. Call it before the member starts. */
export function faultyDisk(cluster: Cluster, id: number): DiskFault {
  const fault: DiskFault = { operation: undefined, code: "io" };
  cluster.member(id).disk = cluster.newDisk(id, (_count, operation) =>
    operation === fault.operation ? fault.code : undefined,
  );
  return fault;
}

/** Calls `look` with every packet that is sent. The packet is dropped if `look` returns false. */
export function tap(cluster: Cluster, look: (packet: Packet, raw: Uint8Array) => boolean): void {
  cluster.network.filter = (from, to, _lane, raw) => look(decodePacket(raw, from, to), raw);
}

/** Delivers a packet as if its sender had sent it. */
export function inject(cluster: Cluster, packet: Packet): void {
  cluster.network.deliver(packet.from, packet.to, laneOf(packet), encodePacket(packet));
}

/** Connects a member that never answers, so that packets to it reach `tap`. */
export function mute(cluster: Cluster, id: number): void {
  cluster.network.attach(id).start(receiver(id));
}
