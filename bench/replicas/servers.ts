/** Starts the servers of a cluster for a benchmark, and sends requests to them. */

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "@holdfast/raft";
import { Child } from "../harness/child.ts";
import type { Answer, LoadAnswer, Request } from "./cluster-talk.ts";

const IDS: readonly NodeId[] = [1, 2, 3];
const LEADER_WAIT_MS = 10_000;

export type Server = Child<Request, Answer>;

export interface Cluster {
  readonly servers: readonly Server[];
  readonly leader: Server;
  readonly follower: Server;
}

/** Starts three servers and waits until they have elected a leader. */
export async function startCluster(servers: Map<NodeId, Server>, dir: string): Promise<Cluster> {
  const addresses: Record<NodeId, string> = {};
  for (const id of IDS) {
    const home = join(dir, String(id));
    await mkdir(home, { recursive: true });
    const server: Server = new Child("./cluster-member.js", [String(id), home], import.meta.url);
    servers.set(id, server);
    addresses[id] = expect(await server.next(), "listening").address;
  }
  for (const server of servers.values()) {
    expect(await server.ask({ kind: "join", addresses }), "joined");
  }
  return electedAmong(servers);
}

/** Waits until all servers report the same leader. */
export async function electedAmong(servers: ReadonlyMap<NodeId, Server>): Promise<Cluster> {
  const until = performance.now() + LEADER_WAIT_MS;
  while (performance.now() < until) {
    const known = new Set<NodeId>();
    for (const server of servers.values()) {
      known.add(expect(await server.ask({ kind: "whoLeads" }), "leads").leader);
    }
    const [first = 0] = known;
    const leader = servers.get(first);
    if (known.size === 1 && leader !== undefined) {
      const follower = [...servers.values()].find((server) => server !== leader);
      if (follower !== undefined) return { servers: [...servers.values()], leader, follower };
    }
    await sleep(50);
  }
  throw new Error(`No leader after ${LEADER_WAIT_MS} ms`);
}

export function expect<K extends Answer["kind"]>(
  reply: Answer,
  kind: K,
): Extract<Answer, { kind: K }> {
  if (reply.kind === "failed") throw new Error(`A server failed: ${reply.message}`);
  if (reply.kind !== kind) throw new Error(`Expected ${kind} from a server, got ${reply.kind}`);
  return reply as Extract<Answer, { kind: K }>;
}

export async function load(
  server: Server,
  clients: number,
  durationMs: number,
): Promise<LoadAnswer> {
  const loaded = expect(await server.ask({ kind: "load", clients, durationMs }), "loaded");
  if (loaded.failures > 0) throw new Error(`${loaded.failures} proposals failed`);
  return loaded;
}

/** Processor time of all servers so far, in µs. */
export async function cpuUs({ servers }: Cluster): Promise<number> {
  let sum = 0;
  for (const server of servers) sum += expect(await server.ask({ kind: "cpu" }), "used").cpuUs;
  return sum;
}
