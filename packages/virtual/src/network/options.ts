/** Options of a simulated network. */

import type { NodeId } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";

/** Called before a packet leaves. Returning false drops it. */
export type PacketFilter = (from: NodeId, to: NodeId, lane: Lane, packet: Uint8Array) => boolean;

/**
 * How packets travel.
 * - `raw`: each packet on its own. It may be lost, repeated or overtaken.
 * - `connections`: one connection per lane and direction, in order and without gaps until it
 *   breaks, like TCP. A cut link stalls it, and breaks it after `peerTimeoutMs`. The next packet
 *   after a pause connects again; packets sent during the pause are lost.
 */
export type Carrying = "raw" | "connections";

export interface NetworkOptions {
  /** Default `raw`. */
  readonly carrying?: Carrying | undefined;
  /** Maximum bytes queued per lane of a clogged, slow or cut link. Default 1 MiB. */
  readonly queueBytesMax?: number | undefined;
  /** Maximum unread bytes in all sockets of a paused process. Default 1 MiB. */
  readonly socketBytesMax?: number | undefined;
  /** How long a connection survives a cut or a silent receiver, in ms. Default 2000. */
  readonly peerTimeoutMs?: number | undefined;
}
