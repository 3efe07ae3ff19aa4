/**
 * Free ports of 127.0.0.1, below those that the system gives to outgoing connections: one of them
 * would take the port of a program that is still starting, or was killed.
 */

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

let next = randomInt(10_000, 20_000);

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = next++;
    const server = createServer().listen(port, "127.0.0.1");
    const isFree = await once(server, "listening").then(
      () => true,
      () => false,
    );
    if (!isFree) continue;
    await once(server.close(), "close");
    ports.push(port);
  }
  return ports;
}
