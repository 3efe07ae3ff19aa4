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
