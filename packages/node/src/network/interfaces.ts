/**
 * What the network interfaces of this machine say about its addresses. Listing them takes a netlink
 * socket, which a sandbox may forbid, as systemd's `RestrictAddressFamilies` usually does.
 */

import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { anyHost } from "../basics/address.ts";
import { listen } from "./listen.ts";

/** The address at which a server listens on this port of all interfaces. */
export async function onAllInterfaces(port: number | string): Promise<string> {
  const interfaces = listInterfaces();
  if (interfaces !== undefined) return `${anyHost(interfaces)}:${port}`;
  return `${(await mayUseIpv6()) ? "[::]" : "0.0.0.0"}:${port}`;
}

/** Whether an interface has this IP address. False if that can't be known. */
export function isOwnIp(ip: string): boolean {
  const all = Object.values(listInterfaces() ?? {}).flat();
  return all.some((one) => one?.address === ip);
}

function listInterfaces(): ReturnType<typeof networkInterfaces> | undefined {
  try {
    return networkInterfaces();
  } catch {
    return undefined;
  }
}

/** The same sandbox may forbid IPv6 on a machine that has it, so only a try can tell. */
async function mayUseIpv6(): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await listen(server, "[::1]:0", { host: "::1", port: 0 });
    return true;
  } catch {
    return false;
  } finally {
    server.close();
  }
}
