/** What the recipe `minority` needs of a world. The library's and discovery's worlds provide it. */

import { type Budget, budgetFor, type HostedBackups, type Member } from "@holdfast/member";
import type { Dice } from "@holdfast/sim";
import { SimDisk, type VirtualClock } from "@holdfast/virtual";
import type { LargePacketFate } from "../deployments/pod-network.ts";
import type { Checker } from "../library/checks/checker.ts";
import type { Handle, Program } from "../library/world/program.ts";

export const VOLUME_BYTES = 32e6;
export const BACKUP_MS = 10_000;

/** A process that has opened the library. */
export interface Caller {
  readonly cluster: Handle;
  /** Undefined for a client. */
  readonly member: Member | undefined;
}

/** A client. `isHome` says whether it uses the address that it was given. */
export type Client = Handle & { isHome(): boolean };
/** With `balancer`, the client can reach the members only through a load balancer. */
export type Connect = (name: string, route?: "balancer") => Client;

/** A machine that runs one process after the other. */
export interface Machine {
  /** Undefined while the machine is down. */
  program(): Program | undefined;
  /** Undefined until the process is open. */
  caller(): Caller | undefined;
  disk(): SimDisk | undefined;
  start(): void;
  kill(): void;
  /** From now on, its member may stop with an error. */
  allowStops(): void;
  /** Limits its links to the other members, in both directions. */
  throttle(bytesPerSecond: number): void;
  /** Cuts its links to the other members in one direction. */
  cutOneWay(): void;
  /** From now on, its links to the other members carry only small packets. */
  loseLargePackets(fate: LargePacketFate): void;
  /** Cuts both links between two running members, and returns the function that heals them. */
  cutFrom(other: Machine): () => void;
  /** Starts a client that first connects to this machine, in a world that has clients. */
  readonly connect?: Connect;
  /** In such a world, keeps large packets from reaching its member until the result is called. */
  readonly starve?: () => () => void;
}

export interface Testbed {
  readonly checker: Checker;
  readonly dice: Dice;
  /** All run at first. Three have a voter, and the others a learner or a client. */
  readonly machines: readonly Machine[];
  /** Starts a further replica, in a world in which the cluster admits it by itself. */
  scaleUp?(): Machine;
}

/** Gives the disk its size, and derives the member's limits from that as a real start does. */
export function budgetOn({ faults }: SimDisk): Budget {
  faults.capacityBytes = VOLUME_BYTES;
  const availableBytes = faults.currentCapacityBytes;
  return budgetFor({ memoryBytes: 8e9, volumeBytes: () => VOLUME_BYTES, availableBytes });
}

export function backupsFor({ process }: Program, clock: VirtualClock): HostedBackups {
  const target = new SimDisk({ random: () => 0.5, clock, process });
  return { target, pathOf: String, everyMs: BACKUP_MS, keep: 1 };
}
