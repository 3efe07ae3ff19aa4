/** What the programs that write and read the fixtures of fc882c7 need beside the library. */
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
export const CLI = "node_modules/@holdfast/cli/dist/src/main.js";
export const TIMING = {
    electionTimeoutMs: 400,
    electionTimeoutMaxMs: 800,
    heartbeatMs: 40,
};
export const PATIENT = { timeoutMs: 60_000 };
/** Addresses that nothing listens on, by number from 1. */
export async function freeAddresses(count) {
    const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
    await Promise.all(servers.map((server) => once(server, "listening")));
    const ports = servers.map((server) => server.address().port);
    await Promise.all(servers.map((server) => once(server.close(), "close")));
    return Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}
/** Whoever runs the program limits the time. */
export async function until(isDone) {
    while (!(await isDone()))
        await sleep(20);
}
