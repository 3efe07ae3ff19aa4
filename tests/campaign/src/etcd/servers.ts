/** Starts an etcd, or a server of ours, with one member and an empty store. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openServer } from "@holdfast/server";
import { eventually, freeAddresses, Program } from "@holdfast/testkit";

export interface Endpoint {
  readonly url: string;
  stop(): Promise<void>;
}

/** It runs in this process. */
export async function startHoldfast(): Promise<Endpoint> {
  const dir = await newDirectory();
  const [listen = ""] = await freeAddresses(1);
  const peers = { 1: listen };
  const server = await openServer({ id: 1, listen, peers, dir, client: "127.0.0.1:0" });
  return {
    url: `http://${server.address}`,
    async stop() {
      await server.close();
      await rm(dir, { recursive: true, force: true });
    },
  };
}

/** Resolves once it has a leader. */
export async function startEtcd(program: string): Promise<Endpoint> {
  const dir = await newDirectory();
  const url = `http://${await freeAddresses(1)}`;
  const settings = {
    "data-dir": dir,
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": "http://127.0.0.1:0",
    logger: "zap",
    "log-level": "panic",
    // The lowest one, because it would take most of the time.
    "bcrypt-cost": "4",
    // Otherwise 3.5.30 can deny root for a moment, after a burst of changes of users.
    "backend-batch-limit": "1",
  };
  const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  // Saves CPU time: more threads would mostly look for work, and the heap is small.
  const env = { ...process.env, GOMAXPROCS: "1", GOGC: "400" };
  // In another process group, Ctrl-C doesn't end it before the comparison.
  const etcd = new Program([program, ...flags], { detached: true, env });
  const stop = async (): Promise<void> => {
    await etcd.kill();
    await rm(dir, { recursive: true, force: true, maxRetries: 10 });
  };
  const isHealthy = async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok === true;
  await eventually("etcd has a leader", async () => etcd.hasExited || (await isHealthy()));
  if (!etcd.hasExited) return { url, stop };
  await stop();
  throw new Error(`${program} has ended: ${etcd.output}`);
}

/** In memory where that is possible, because syncing would take most of the time. */
async function newDirectory(): Promise<string> {
  const make = (parent: string): Promise<string> => mkdtemp(join(parent, "holdfast-etcd-"));
  if (process.env["TMPDIR"] !== undefined) return await make(tmpdir());
  return await make("/dev/shm").catch(() => make(tmpdir()));
}
