/** Delay, loss and repetition of packets on links without faults. */

import { peekKind } from "@holdfast/replica";
import type { Random } from "../random.ts";

/**
 * Delay, loss and repetition of packets. Packets can overtake each other, unless a connection keeps
 * their order.
 */
export interface Weather {
  /** Minimum delay of a packet, in ms. */
  readonly delayMs: number;
  /** Random additional delay, in ms: the maximum, or the average if `tail` is `long`. */
  readonly jitterMs: number;
  /**
   * Share of packets that is lost, per mille. Connections retransmit them after a delay instead.
   */
  readonly lost: number;
  /** Share of packets that arrives twice, per mille. Ignored on connections. */
  readonly repeated: number;
  /**
   * Distribution of the additional delay: uniform, or exponential with a few very late packets.
   * Default `even`.
   */
  readonly tail?: "even" | "long";
  /** Share of responses that is delayed by another 200 to 2400 ms, per mille. Default 0. */
  readonly lateReplies?: number;
  /** Share of packets that is replayed later, per mille. Ignored on connections. Default 0. */
  readonly replayed?: number;
  /** Maximum time until a replay, in ms. Default 120,000. */
  readonly replayMs?: number;
}

/** The default: no loss, and packets rarely overtake each other. */
export const FAIR: Weather = { delayMs: 1, jitterMs: 1, lost: 0, repeated: 0 };

export const REPLAY_MS = 120_000;

const WORDS = 4294967296;
const LATE_MS_MIN = 200;
const LATE_MS_MAX = 2400;

/** Draws the delay of a packet, in ms. */
export function drawDelay(weather: Weather, random: Random): number {
  const { delayMs, jitterMs } = weather;
  if (jitterMs === 0) return delayMs;
  // In (0, 1], so the logarithm is finite.
  const draw = (random.word() + 1) / WORDS;
  if (weather.tail !== "long") return delayMs + draw * jitterMs;
  // The last bit of a logarithm may differ between machines, so round.
  return delayMs + Math.round(-Math.log(draw) * jitterMs * 1024) / 1024;
}

/** Draws the additional delay of a late response, in ms. 0 for other packets. */
export function drawLateness(weather: Weather, random: Random, packet: Uint8Array): number {
  const { lateReplies = 0 } = weather;
  if (lateReplies === 0 || !isReply(packet) || !random.chance(lateReplies, 1000)) return 0;
  return LATE_MS_MIN + random.below(LATE_MS_MAX - LATE_MS_MIN + 1);
}

function isReply(packet: Uint8Array): boolean {
  switch (peekKind(packet)) {
    case "vote-response":
    case "append-response":
    case "snapshot-response":
    case "forward-response":
      return true;
    default:
      return false;
  }
}
