/** Free ports for the readers. They are pinned with a release, so they can't use the test kit. */
import { once } from "node:events";
import { createServer } from "node:net";
/** Addresses that no program listens on, numbered from 1. */
export async function freeAddresses(count) {
    const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
    await Promise.all(servers.map((server) => once(server, "listening")));
    const ports = servers.map((server) => server.address().port);
    await Promise.all(servers.map((server) => once(server.close(), "close")));
    return Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}
