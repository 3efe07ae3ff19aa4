/** TCP networks on loopback for tests. Their ports stay the same over restarts. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { openTcpNetwork, type TcpNetwork, type TcpNetworkOptions } from "@holdfast/node";
import type { NodeId } from "@holdfast/raft";
import type { Lane } from "@holdfast/replica";
import { freePorts, receiver, WAIT_MAX_MS } from "@holdfast/testkit";
import type { NetworkReport } from "holdfast/replica";

export type Limits = Partial<Omit<TcpNetworkOptions, "id" | "listen" | "peers">>;

export interface TcpWorld {
  open(id: NodeId, limits?: Limits): Promise<TcpNetwork>;
  addressOf(id: NodeId): string;
  close(): Promise<void>;
}

/** Short time limits, so that tests that wait for them are fast. */
export const QUICK = {
  handshakeMs: 400,
  peerTimeoutMs: 200,
  keepAliveMs: 100,
  backoffMs: 10,
  backoffMaxMs: 50,
} satisfies Limits;

/** For TLS: its handshakes take long on a busy machine, and many begin at once. */
export const PATIENT = { ...QUICK, handshakeMs: 10_000, peerTimeoutMs: 2000 } satisfies Limits;

const STEP_MS = 5;

export async function tcpWorld(ids: readonly NodeId[], shared: Limits = QUICK): Promise<TcpWorld> {
  const ports = await freePorts(ids.length);
  const addresses = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));

  const opened: TcpNetwork[] = [];
  const addressOf = (id: NodeId): string => {
    const address = addresses[id];
    assert.ok(address !== undefined);
    return address;
  };
  return {
    addressOf,
    open: async (id, limits = {}) => {
      const network = await openTcpNetwork({
        ...shared,
        ...limits,
        id,
        listen: addressOf(id),
        peers: addresses,
      });
      opened.push(network);
      return network;
    },
    close: async () => {
      for (const network of opened) await network.close();
    },
  };
}

/** A network with everything that it reported. */
export interface Station {
  readonly network: TcpNetwork;
  readonly arrivals: { from: NodeId; lane: Lane; text: string }[];
  readonly unreachable: NodeId[];
  readonly down: NodeId[];
  readonly reports: NetworkReport[];
}

export async function station(
  world: Pick<TcpWorld, "open">,
  id: NodeId,
  limits: Limits = {},
): Promise<Station> {
  const reports: NetworkReport[] = [];
  const report = (one: NetworkReport): unknown => reports.push(one);
  const network = await world.open(id, { ...limits, report });
  const made: Station = { network, arrivals: [], unreachable: [], down: [], reports };
  network.start(
    receiver(id, {
      received: (from, lane, packet) =>
        made.arrivals.push({ from, lane, text: Buffer.from(packet).toString("latin1") }),
      unreachable: (peer) => made.unreachable.push(peer),
      down: (peer) => made.down.push(peer),
    }),
  );
  return made;
}

/** Waits until `done` returns true. */
export function until(done: () => boolean, what: string): Promise<void> {
  return within(WAIT_MAX_MS, done, what);
}

/**
 * Like `until`, with a limit of `ms`. Counts steps, as the network counts ticks, so that a busy
 * machine delays both equally.
 */
export async function within(ms: number, done: () => boolean, what: string): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
    if (done()) return;
    await sleep(STEP_MS);
  }
  assert.ok(done(), `not within ${ms} ms: ${what}`);
}

/** Whether `from` is connected to `to` on every lane. */
export function isConnected(from: Station, to: NodeId): boolean {
  const stats = from.network.stats().find(({ peer }) => peer === to);
  return stats !== undefined && Object.values(stats.sending).every(({ connected }) => connected);
}

/** Sends `text` repeatedly until it arrives at `receiver`. */
export async function deliver(
  from: Station,
  receiver: Station,
  to: NodeId,
  text: string,
): Promise<void> {
  await until(() => {
    if (receiver.arrivals.some((one) => one.text === text)) return true;
    from.network.send(to, "append", Uint8Array.from(Buffer.from(text, "latin1")));
    return false;
  }, `packet ${text}`);
}
