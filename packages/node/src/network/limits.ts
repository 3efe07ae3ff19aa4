/** Sizes and time limits of the connections between peers. */

export interface LaneLimits {
  /** Maximum size of a packet. */
  readonly packetBytesMax: number;
  /**
   * Maximum bytes queued for sending. Further packets are dropped. A single larger packet is
   * allowed if the queue is empty.
   */
  readonly queueBytesMax: number;
  /** Time limit for connecting and the handshake. */
  readonly handshakeMs: number;
  /**
   * A connection counts as lost if data was sent and the peer hasn't acknowledged any for this
   * time.
   */
  readonly peerTimeoutMs: number;
  /**
   * Sends an empty frame after this time without traffic, so that a dead connection is found before
   * it is needed. The vote lane sends one every half of this time in any case, to measure the round
   * trip.
   */
  readonly keepAliveMs: number;
  /**
   * Delay after the first failed attempt to connect. Doubles with each failure. A connection that
   * has lasted for `backoffMaxMs` is made again at once.
   */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
}

export const DEFAULT_LIMITS: LaneLimits = {
  packetBytesMax: 16 << 20,
  queueBytesMax: 16 << 20,
  handshakeMs: 3000,
  peerTimeoutMs: 2000,
  keepAliveMs: 2000,
  backoffMs: 50,
  backoffMaxMs: 1000,
};

/** A pause between two attempts is the backoff times a random factor, up to this far from 1. */
export const JITTER = 0.5;

/** For the handshake, and for a slow name lookup, whose last answer is used after 250 ms. */
const CALL_MS = 500;

/**
 * The longest time between two calls of a peer, in ms. Leaders and followers call alike, whatever
 * their timeouts, and all releases have these limits: they can be lowered, but this time can't.
 *
 * If the host of the called node was away, an attempt first runs into its time limit. That can't
 * happen if both are on one host, which refuses at once.
 */
export function callGapMs(isOnOneHost: boolean): number {
  const { backoffMaxMs, handshakeMs } = DEFAULT_LIMITS;
  return (isOnOneHost ? 0 : handshakeMs) + backoffMaxMs * (1 + JITTER) + CALL_MS;
}
