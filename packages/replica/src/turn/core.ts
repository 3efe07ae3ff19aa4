/** The interface through which the parts of a replica use the core. The driver implements it. */

import type { Input, Raft, StepResult } from "@holdfast/raft";
import type { Packet } from "../wire/packet.ts";

export interface Core {
  /** The live state. Read only: change it with `step`. */
  readonly raft: Raft;
  /** The time of the core, in milliseconds. Never goes back. */
  now(): number;
  /** Passes an input to the core at once. Its effects are carried out at the end of the turn. */
  step(input: Input): StepResult;
  /** Ends the turn soon, even if nothing is stepped. */
  requestTurn(): void;
  /** Sends a packet to a peer. False if it was certainly not sent. */
  send(packet: Packet): boolean;
  /** Sends a packet at the end of the turn, together with the core's messages. */
  sendWithTurn(packet: Packet): void;
  /** Stops the replica with this error. */
  fail(error: Error): void;
  /**
   * Stops the replica with `DiskFailedError`: without a working disk it must not promise anything.
   */
  diskFailed(doing: string, cause: unknown): void;
  /** Stops the replica with `BrokenInvariantError`, because of a bug. */
  broken(error: unknown): void;
}
