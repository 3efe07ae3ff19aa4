/** Ports of 127.0.0.1 that no program listens on. */

import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Ports that tests of this process may still use, even if nothing listens there now. */
const given = new Set<number>();

/** Not from 32,768 on: the system could give those to another socket before a server starts. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = randomInt(11_000, 32_000);
    if (given.has(port)) continue;
    given.add(port);
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
