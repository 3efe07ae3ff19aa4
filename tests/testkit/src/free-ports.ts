/** Ports of 127.0.0.1 that no program listens on, and that no other test will get. */

import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freeBase([0]));
  return ports;
}

/** As `host:port`. */
export async function freeAddresses(count: number): Promise<readonly string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

/** Addresses by id, from 1 on, as the option `members` has them. */
export async function freeMembers(count: number): Promise<Record<number, string>> {
  return Object.fromEntries((await freeAddresses(count)).map((address, at) => [at + 1, address]));
}

/**
 * The first of the ports that `holdfast cluster` takes: `count` for clients, as many for peers 100
 * higher, and the one before it for the page.
 */
export function freeBasePort(count: number): Promise<number> {
  return freeBase([-1, ...Array.from({ length: count }, (_, i) => [i, 100 + i]).flat()]);
}

/** Not from 32,768 on: the system could give those to another socket before a server starts. */
async function freeBase(offsets: readonly number[]): Promise<number> {
  for (;;) {
    const base = randomInt(11_000, 32_000);
    const claims = offsets.map(async (at) => (await reserve(base + at)) && isFree(base + at));
    if ((await Promise.all(claims)).every(Boolean)) return base;
  }
}

/**
 * Holds the UDP port with this number until the process ends. So tests in other processes pass
 * over the TCP port also while its server hasn't started yet, or is down.
 */
function reserve(port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = createSocket("udp4").unref();
    socket.once("error", (error: NodeJS.ErrnoException) => {
      socket.close(() => (error.code === "EADDRINUSE" ? resolve(false) : reject(error)));
    });
    socket.bind(port, "127.0.0.1", () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
