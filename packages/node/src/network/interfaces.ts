/**
 * What the network interfaces of this machine say about its addresses. Listing them takes a netlink
 * socket, which a sandbox may forbid, as systemd's `RestrictAddressFamilies` usually does.
 */

import { networkInterfaces } from "node:os";

/** Whether an interface has this IP address. False if that can't be known. */
export function isOwnIp(ip: string): boolean {
  try {
    const all = Object.values(networkInterfaces()).flat();
    return all.some((one) => one?.address === ip);
  } catch {
    return false;
  }
}
