/** Finds free ports of this machine. */

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";

/** Returns `count` different addresses of the loopback interface with free ports. */
export async function freeAddresses(count: number): Promise<readonly string[]> {
  // All ports are held until the last one is known, or they could be the same.
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports.map((port) => `127.0.0.1:${port}`);
}
