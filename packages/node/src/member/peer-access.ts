/** How a node calls other members over TCP. */

import { createHash, randomInt } from "node:crypto";
import type { PeerAccess } from "@holdfast/member";

export function peerAccess(call: PeerAccess["call"], ignoresCertificateNames = false): PeerAccess {
  return {
    call,
    ignoresCertificateNames,
    random: () => randomInt(2 ** 32),
    hash: (text) => createHash("sha256").update(text).digest("hex"),
  };
}
