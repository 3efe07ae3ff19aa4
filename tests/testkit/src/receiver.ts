/** A receiver with a minimal handshake, for tests that are about packets. */

import type { NodeId } from "@holdfast/raft";
import type { Receiver } from "@holdfast/replica";

export interface Heard {
  received?(from: NodeId, lane: "vote" | "append" | "snapshot", packet: Uint8Array): unknown;
  unreachable?(peer: NodeId): unknown;
  down?(peer: NodeId): unknown;
}

/** Accepts every other node that wants to reach this one. Ids must be below 256. */
export function receiver(id: NodeId, heard: Heard = {}): Receiver {
  return {
    hello: (to) => Uint8Array.of(id, to),
    senderOf: ([from = 0]) => ({ id: from, address: "" }),
    greeted: ([from = 0, to = 0]) => {
      const isWelcome = to === id && from !== id && from !== 0;
      return {
        from,
        verdict: isWelcome ? "welcome" : "other-node",
        answer: Uint8Array.of(id, Number(isWelcome)),
      };
    },
    answered: (from, [who, isWelcome]) =>
      who === from && isWelcome === 1 ? "welcome" : "other-node",
    received: (from, lane, packet) => {
      heard.received?.(from, lane, packet);
      return true;
    },
    unreachable: (peer) => {
      heard.unreachable?.(peer);
    },
    down: (peer) => {
      heard.down?.(peer);
    },
  };
}
