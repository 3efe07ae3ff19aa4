/** Replicas that find each other by a name, on a simulated network whose addresses are places. */

import assert from "node:assert/strict";
import { CallError, type OperatorRequest, weakHash } from "@holdfast/library";
import { makeConfig, membersOf } from "@holdfast/raft";
import { type Network, openReplica, type Receiver } from "@holdfast/replica";
import { hostPump, Random, Scheduler, SimDisk, VirtualClock } from "@holdfast/virtual";
import { Restorer } from "../src/backups/restorer.ts";
import { createMember, type Member } from "../src/create-member.ts";
import { Discovery } from "../src/discovery/discovery.ts";
import { PeerPort } from "../src/peer-port/peer-port.ts";

const LATENCY_MS = 2;
const REDIAL_MS = 300;
export const DATE_MS = 1.8e12;
export const REPLACE_AFTER_MS = 10_000;

export interface StartOptions {
  /** Default: an empty one. */
  readonly disk?: SimDisk;
  /** The name of its deployment. Default `visits`. */
  readonly name?: string;
  /** Default `visits:7101`, in any deployment. */
  readonly dnsName?: string;
  /** It has this list of members, and no discovery. */
  readonly list?: Readonly<Record<number, string>>;
  /** For its backups. Default: it writes none. */
  readonly folder?: SimDisk | undefined;
  readonly restore?: boolean;
}

/** One process. Its address is `10.0.0.<host>:7101`. */
export interface Pod {
  readonly host: number;
  readonly member: Member;
  readonly port: PeerPort;
  readonly disk: SimDisk;
  readonly failures: readonly Error[];
}

export function at(host: number): string {
  return `10.0.0.${host}:7101`;
}

export function clusterOf({ member }: Pod): number {
  return member.replica.status().clusterId;
}

export function troubleOf({ member }: Pod): string {
  return member.replica.status().trouble ?? "";
}

export class DiscoveryScene {
  readonly clock: VirtualClock;
  /** What DNS tells the replica at a host. By default, all running replicas of its deployment. */
  readonly answers: Map<number, readonly number[] | Error> = new Map();
  /** Further hosts that DNS gives to the replicas of a deployment. */
  readonly strangers: Map<string, readonly number[]> = new Map();
  /** The hosts behind the addresses in lists, such as `db1:7101`. */
  readonly names: Map<string, number> = new Map();
  /** Hosts that neither send nor receive anything. */
  readonly cutOff: Set<number> = new Set();
  /** Each request, as `call from to`. */
  readonly calls: string[] = [];
  /** The lines about changes of members, from all replicas. */
  readonly changes: string[] = [];
  /** The warnings about a neighbor that has another cluster or gets no place, from all replicas. */
  readonly warnings: string[] = [];
  /** Whether the replicas that start from now on have a secret or TLS. */
  provesPeers = false;
  /** Runs when an answer arrives, before the caller gets it. */
  onAnswer: (from: number, to: string) => Promise<void> | void = () => {};
  readonly #random = new Random(11);
  readonly #pods = new Map<number, Pod>();
  readonly #deployments = new Map<number, string>();
  readonly #receivers = new Map<number, Receiver>();

  constructor(scheduler: Scheduler) {
    this.clock = new VirtualClock(scheduler);
  }

  async start(number: number, host: number, options: StartOptions = {}): Promise<Pod> {
    const { clock } = this;
    const source = this.#random.fork(`${host} ${clock.now()}`);
    const random = (): number => source.word();
    const { list, name = "visits" } = options;
    const { disk = new SimDisk({ random: () => source.fraction(), clock }) } = options;
    const lookUp = (): Promise<readonly string[]> => this.#lookUp(host, name);
    const listensAt = (address: string): boolean => address === at(host);
    const discovery = list
      ? undefined
      : new Discovery({ name: options.dnsName ?? "visits:7101", clock, random, lookUp, listensAt });
    const members = membersOf(list ? Object.keys(list).map(Number) : [number]);
    const failures: Error[] = [];
    const { folder: target, restore } = options;
    const backups = target && { target, pathOf: String, everyMs: 2000, restore };
    const restorer = backups && new Restorer(backups, clock);
    this.#deployments.set(host, name);
    const member = await createMember(
      {
        ...{ clock, random, discovery, restorer, date: () => Math.floor(DATE_MS + clock.now()) },
        keyedHash: weakHash,
        peers: { random, hash: String, call: (to, request) => this.#call(host, to, request) },
        openReplica: (own) =>
          openReplica({
            ...{ ...own, disk, clock, random, preallocate: false, addresses: list ?? {} },
            config: makeConfig({ id: number, members }),
            network: { ...this.#networkOf(host), provesPeers: this.provesPeers },
            replaceAfterMs: REPLACE_AFTER_MS,
            onFailure: (error) => failures.push(error),
          }),
      },
      {
        declared: undefined,
        backups,
        observe: ({ kind, text }) => {
          if (kind === "members") this.changes.push(text);
          if (kind === "other-cluster" || kind === "unproven") this.warnings.push(text);
        },
      },
    );
    const { replica } = member;
    const answers = { roster: () => ({ clusterId: replica.status().clusterId }) };
    const port = new PeerPort({ replica, member, administration: member, clock, answers });
    const pod = { host, member, port, disk, failures };
    this.#pods.set(host, pod);
    return pod;
  }

  /** Starts the replicas with these numbers, each at the host with its number. */
  async startAll<T extends readonly number[]>(...numbers: T): Promise<{ [K in keyof T]: Pod }> {
    const pods: Pod[] = [];
    for (const number of numbers) pods.push(await this.start(number, number));
    return pods as { [K in keyof T]: Pod };
  }

  /** Kills the process, and resolves with its disk. */
  async stop({ host, member, port, disk }: Pod): Promise<SimDisk> {
    const left = disk.kill();
    for (const map of [this.#pods, this.#receivers, this.#deployments]) map.delete(host);
    port.close();
    member.discovery?.survey.close();
    await member.replica.close({ graceMs: 0 });
    return left;
  }

  async until(isTrue: () => boolean, withinMs = 30_000): Promise<void> {
    const end = this.clock.now() + withinMs;
    while (!isTrue()) {
      const troubles = [...this.#pods.values()].map((pod) => `${pod.host}: ${troubleOf(pod)}`);
      assert(this.clock.now() < end, `not in time: ${isTrue}\n${troubles.join("\n")}`);
      await this.clock.sleep(100);
    }
  }

  /** Waits until all are ready, and in one cluster. */
  async ready(pods: readonly Pod[], withinMs?: number): Promise<void> {
    await this.until(() => pods.every((pod) => troubleOf(pod) === ""), withinMs);
    assert.equal(new Set(pods.map(clusterOf)).size, 1);
  }

  async stopAll(): Promise<void> {
    for (const pod of [...this.#pods.values()]) await this.stop(pod);
  }

  async #lookUp(host: number, name: string): Promise<readonly string[]> {
    const all = [...this.#deployments].flatMap(([one, its]) => (its === name ? one : []));
    const answer = this.answers.get(host) ?? [...all, ...(this.strangers.get(name) ?? [])];
    if (answer instanceof Error) throw answer;
    return answer.map(at);
  }

  /** The host at this address; 0 if there is no way to it. */
  #route(from: number, address: string): number {
    const to = this.names.get(address) ?? Number(/^10\.0\.0\.(\d+):/.exec(address)?.[1] ?? 0);
    return this.cutOff.has(from) || this.cutOff.has(to) ? 0 : to;
  }

  async #call(from: number, to: string, request: OperatorRequest): Promise<unknown> {
    this.calls.push(`${request.call} ${from} ${to}`);
    await this.clock.sleep(LATENCY_MS);
    const port = this.#pods.get(this.#route(from, to))?.port;
    if (port === undefined) throw new CallError("NOT_REACHED", `${to}: down`, { reason: "unsent" });
    const answer = await port.operate(request, true).catch(({ message, reason }: CallError) => {
      throw new CallError("CALL_REFUSED", message, { reason });
    });
    await this.onAnswer(from, to);
    if (Object(request["signal"]).aborted === true) {
      throw new CallError("NOT_REACHED", `${to}: no answer in time`, { reason: "lost" });
    }
    return answer;
  }

  /** A node calls only the addresses that it was given, and reaches whoever is there. */
  #networkOf(host: number): Network {
    const links = new Map<number, Link>();
    let own: Receiver | undefined;
    const targetOf = ({ open }: Link): Receiver | undefined => {
      const target = open && this.#receivers.get(this.#route(host, open.address));
      return target === open?.target && this.#receivers.get(host) === own ? target : undefined;
    };
    const dial = (id: number, link: Link, receiver: Receiver): void => {
      const address = link.addresses[link.attempts++ % link.addresses.length] ?? "";
      const target = this.#receivers.get(this.#route(host, address));
      const greeting = target?.greeted(receiver.hello(id), () => false, `10.0.0.${host}`);
      const isWelcome = greeting && receiver.answered(id, greeting.answer) === "welcome";
      link.open = target && isWelcome ? { address, target, from: greeting.from } : undefined;
      if (link.open === undefined) receiver.unreachable(id);
    };
    const redial = (): void => {
      if (own === undefined || this.#receivers.get(host) !== own) return;
      for (const [id, link] of [...links]) if (targetOf(link) === undefined) dial(id, link, own);
      this.clock.setTimer(REDIAL_MS, redial);
    };
    return {
      start: (receiver) => {
        own = receiver;
        this.#receivers.set(host, receiver);
        this.clock.setTimer(LATENCY_MS, redial);
      },
      setPeer(id, addresses) {
        if (addresses.length === 0) links.delete(id);
        else links.set(id, Object.assign(links.get(id) ?? { attempts: 0 }, { addresses }));
      },
      send: (to, lane, packet) => {
        const link = links.get(to);
        const from = link?.open?.from;
        if (link === undefined || from === undefined) return false;
        this.clock.setTimer(LATENCY_MS, () => targetOf(link)?.received(from, lane, packet));
        return true;
      },
      acknowledgedMsAgo(peer) {
        const link = links.get(peer);
        return link && targetOf(link) ? 0 : Number.POSITIVE_INFINITY;
      },
      close: async () => {
        if (this.#receivers.get(host) === own) this.#receivers.delete(host);
      },
    };
  }
}

interface Link {
  addresses: readonly string[];
  attempts: number;
  /** `from` is the id that this node has proved. */
  open?: { readonly address: string; readonly target: Receiver; readonly from: number } | undefined;
}

export function withDiscovery(scene: (stage: DiscoveryScene) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 5_000_000 });
  return scheduler.run(async () => {
    const stage = new DiscoveryScene(scheduler);
    try {
      await scene(stage);
    } finally {
      await stage.stopAll();
    }
  }, hostPump);
}
