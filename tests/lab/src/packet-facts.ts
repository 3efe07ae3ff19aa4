/** Which of the replica's packets are requests, and which response answers which request. */

import { decodePacket, laneOf } from "@holdfast/replica";
import type { ReadFacts } from "./call-port.ts";

export const packetFacts: ReadFacts = (bytes, from, to) => {
  const packet = decodePacket(bytes, from, to);
  const lane = laneOf(packet);
  switch (packet.kind) {
    case "vote-request":
    case "vote-response":
      return {
        isRequest: packet.kind === "vote-request",
        lane,
        key: `vote ${packet.electionTerm} ${packet.preVote}`,
      };
    case "timeout-now":
      return { isRequest: true, isOneWay: true, lane, key: "timeout-now", term: packet.term };
    case "append-request":
    case "snapshot-request":
      return {
        isRequest: true,
        isOneWay: packet.seq === 0,
        lane,
        key: `${lane} ${packet.seq}`,
        term: packet.term,
      };
    case "append-response":
    case "snapshot-response":
      return {
        isRequest: false,
        lane,
        key: `${lane} ${packet.seq}`,
        ...(packet.seq === 0 && { refusesBelow: packet.term }),
      };
    case "forward-request":
      return { isRequest: true, isOneWay: true, lane, key: "forward" };
    case "forward-response":
      return { isRequest: false, lane, key: "forward" };
    case "read-request":
    case "read-response":
      return { isRequest: packet.kind === "read-request", lane, key: `read ${packet.id}` };
  }
};
