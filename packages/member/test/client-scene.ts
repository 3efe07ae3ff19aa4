/** Clients of simulated members, over connections that break, stall and can't be made. */

import assert from "node:assert/strict";
import type { Machine, MachineEvent } from "@holdfast/library";
import {
  ClientPort,
  ClusterHandle,
  type Line,
  type LineEvents,
  type LinkEvent,
} from "@holdfast/library";
import { hostPump, Random, Scheduler } from "@holdfast/virtual";
import { PeerPort } from "../src/peer-port/peer-port.ts";

import { MemberScene, type SimulatedMember } from "./member-scene.ts";

const LATENCY_MS = 1;
/** On a slow line, a part of a packet arrives this often. */
const PIECE_MS = 500;
/** As in production. */
const FRAME_BYTES_MAX = 17 << 20;
export const ADDRESSES: readonly string[] = ["host1:1", "host2:2", "host3:3"];

/** One end of a connection. */
interface End {
  readonly events: Pick<LineEvents, "received" | "closed"> & Partial<LineEvents>;
  /** The time at which the last packet arrives. */
  busyUntil: number;
}

/** A connection between a client and a member. */
export class SimulatedConnection {
  readonly address: string;
  /** Everything that is sent disappears, and neither side notices. */
  isStalled = false;
  /** Nothing arrives before this time, as if the member stood still. */
  heldUntil = 0;
  /** The line isn't drained before `heldUntil`. */
  hasBackpressure = false;
  /** How long a megabyte takes. */
  msPerMb = 0;
  #isBroken = false;
  readonly #scheduler: Scheduler;

  constructor(address: string, scheduler: Scheduler) {
    this.address = address;
    this.#scheduler = scheduler;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** The line of one end, which sends to the other one. */
  lineTo(other: () => End): Line {
    return {
      send: (packet) => {
        assert.ok(packet.length <= FRAME_BYTES_MAX, "the other end would break the connection");
        const end = other();
        const transferMs = (packet.length / 1e6) * this.msPerMb;
        for (let left = transferMs; left > 0; left -= PIECE_MS) {
          this.#later(end, () => end.events.arriving?.(), Math.min(left, PIECE_MS));
        }
        this.#later(end, () => {
          end.events.arriving?.();
          end.events.received(packet);
        });
      },
      drained: async () => {
        const heldMs = this.heldUntil - this.#scheduler.now;
        if (this.hasBackpressure && heldMs > 0)
          await new Promise<void>((end) => this.#scheduler.after(heldMs, end));
      },
      close: () => {
        const end = other();
        this.#later(end, () => {
          this.#isBroken = true;
          end.events.closed("closed");
        });
      },
    };
  }

  /** Loses everything that is on its way. */
  break(ends: readonly End[]): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    for (const { events } of ends) this.#scheduler.after(0, () => events.closed("reset"));
  }

  #later(end: End, run: () => void, transferMs = 0): void {
    const { now } = this.#scheduler;
    end.busyUntil = Math.max(end.busyUntil, now + LATENCY_MS, this.heldUntil) + transferMs;
    this.#scheduler.after(end.busyUntil - now, () => {
      if (!this.#isBroken && !this.isStalled) run();
    });
  }
}

/** The simulated network of the members has no addresses. */
class ScenePort extends PeerPort {
  override get members(): readonly string[] {
    return ADDRESSES;
  }

  override get leader(): PeerPort["leader"] {
    const { id, leader } = this.cluster?.replica.status() ?? assert.fail();
    return leader === id || ADDRESSES[leader - 1];
  }
}

export class ClientScene extends MemberScene {
  /** The number of packets that clients and members have sent. */
  packets = 0;
  readonly random: Random;
  /** All that are open. */
  readonly connections = new Map<SimulatedConnection, readonly End[]>();
  /** Whether clients can connect to members. */
  isOpen = true;
  /** The member at which a dialed address arrives; undefined if nothing ever answers there. */
  route: (address: string) => string | undefined = (address) => address;
  /** The addresses that were dialed, in order. */
  readonly dialed: string[] = [];
  /** What the clients have reported. */
  readonly linkEvents: LinkEvent["kind"][] = [];
  /** What the handles of clients have logged. */
  readonly clientEvents: MachineEvent[] = [];
  /** Sees each packet that a client sends. */
  onSend: (packet: Uint8Array) => void = () => {};
  readonly #scheduler: Scheduler;
  readonly #services = new Map<string, PeerPort>();
  readonly #clients = new Set<ClientPort>();

  constructor(scheduler: Scheduler, seed: number) {
    super(scheduler, seed);
    this.#scheduler = scheduler;
    this.random = new Random(seed);
  }

  override async start<S extends object, C extends object, Q extends object>(
    id: number,
    machine?: Machine<S, C, Q>,
  ): Promise<SimulatedMember<S, C, Q>> {
    const member = await super.start(id, machine);
    const port = new ScenePort({
      replica: member.replica,
      member: member.port,
      clock: this.clock,
      administration: member.port,
    });
    this.#services.set(addressOf(id), port);
    return member;
  }

  override async crash(id: number): Promise<void> {
    const address = addressOf(id);
    this.#services.get(address)?.close();
    this.#services.delete(address);
    for (const [connection, ends] of this.connections) {
      if (connection.address !== address) continue;
      // A machine that loses its power doesn't say so.
      if (this.random.chance(1, 2)) connection.break(ends);
      else connection.isStalled = true;
    }
    await super.crash(id);
  }

  /** `Client` may have a bug. */
  connect(
    members: readonly string[] = ADDRESSES,
    Client: typeof ClientPort = ClientPort,
  ): ClientPort {
    const random = this.random.fork(`client ${this.#clients.size}`);
    const client = new Client({
      members,
      clock: this.clock,
      random: () => random.fraction(),
      observe: ({ kind }) => void this.linkEvents.push(kind),
      dialer: { dial: (address, events) => this.dial(address, events) },
    });
    this.#clients.add(client);
    return client;
  }

  /** The handle of a new client. */
  handle<S, C extends object, Q extends object>(
    machine: Machine<S, C, Q>,
    members: readonly string[] = ADDRESSES,
  ): ClusterHandle<S, C, Q> {
    const port = this.connect(members);
    const platform = {
      clock: this.clock,
      date: () => this.clock.now(),
      createController: () => new AbortController(),
      drawLeaseId: () => BigInt(this.random.word()) + 1n,
      holder: "client",
      observe: (event: MachineEvent) => void this.clientEvents.push(event),
    };
    return new ClusterHandle({ port, platform, machine, close: (waitMs) => port.close(waitMs) });
  }

  override async closeAll(): Promise<void> {
    await Promise.all(Array.from(this.#clients, (client) => client.close()));
    for (const service of this.#services.values()) service.close();
    await super.closeAll();
  }

  dial(dialed: string, events: LineEvents): Line {
    this.dialed.push(dialed);
    const address = this.route(dialed);
    if (address === undefined) return { send() {}, drained: () => Promise.resolve(), close() {} };
    const connection = new SimulatedConnection(address, this.#scheduler);
    const client: End = { events, busyUntil: 0 };
    let member: End = { events: { received() {}, closed() {} }, busyUntil: 0 };
    this.#scheduler.after(2 * LATENCY_MS, () => {
      const service = this.#services.get(address);
      if (service === undefined || !this.isOpen) {
        events.closed("connection refused");
        return;
      }
      member = {
        events: service.serve(this.#noted(connection.lineTo(() => client)), {
          isOnThisMachine: false,
        }),
        busyUntil: 0,
      };
      this.connections.set(connection, [client, member]);
      events.opened();
    });
    return this.#noted(
      connection.lineTo(() => member),
      (packet) => this.onSend(packet),
    );
  }

  #noted(line: Line, onSend?: (packet: Uint8Array) => void): Line {
    const send = (packet: Uint8Array): void => {
      this.packets++;
      onSend?.(packet);
      line.send(packet);
    };
    return { ...line, send };
  }
}

function addressOf(id: number): string {
  return ADDRESSES[id - 1] ?? "";
}

export function withClients(
  seed: number,
  scene: (stage: ClientScene) => Promise<void>,
): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 20_000_000 });
  return scheduler.run(async () => {
    const stage = new ClientScene(scheduler, seed);
    try {
      await scene(stage);
    } finally {
      await stage.closeAll();
    }
  }, hostPump);
}
