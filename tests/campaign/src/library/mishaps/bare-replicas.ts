/**
 * Three replicas of a program that uses `openReplica` directly. Its machine keeps a list of all
 * commands, and it writes one at a time, so the list of acknowledged commands is an exact model.
 *
 * These replicas have no member around them, and a mishap chooses the disk and the options of each
 * start. So they can't run in a `ScriptedCluster`, and share only its assertions.
 */

import { assert, makeConfig, membersOf, type RaftConfig } from "@holdfast/raft";
import {
  type Clock,
  combineMachines,
  joinCommand,
  type Network,
  openReplica,
  type Replica,
  type ReplicaOptions,
  ResultLostError,
  type VersionedMachine,
} from "@holdfast/replica";
import { Dice } from "@holdfast/sim";
import {
  NodeClock,
  Process,
  type Random,
  type Scheduler,
  SimDisk,
  SimNetwork,
} from "@holdfast/virtual";
import { setDiskTimes } from "../../members/realism.ts";
import { Checker, PATIENT, type Setting } from "../checks/checker.ts";

const ADDRESSES = { 1: "[fd00::1]:1", 2: "[fd00::2]:2", 3: "[fd00::3]:3" };

/** How a start differs from the usual one. */
export type Changes = Partial<Omit<ReplicaOptions<unknown>, "config" | "disk" | "clock">> & {
  readonly config?: Partial<RaftConfig>;
};

/** What a new process has, for changes that build on it. */
export interface Parts {
  readonly list: VersionedMachine<unknown>;
  readonly network: Network;
  readonly clock: Clock;
}

export type Setup = Changes | ((parts: Parts) => Changes);

/** A machine of the cluster, and the last process on it. */
export class Host {
  readonly id: number;
  disk: SimDisk;
  process: Process | undefined;
  opened: Replica<unknown> | undefined;
  /** Why the start was refused, or the replica has stopped. */
  error: unknown;
  commands: string[] = [];

  constructor(id: number, disk: SimDisk) {
    this.id = id;
    this.disk = disk;
  }

  get replica(): Replica<unknown> {
    if (this.opened === undefined) throw this.error ?? new Error(`Member ${this.id} is down`);
    return this.opened;
  }

  get files(): ReadonlyMap<string, Uint8Array> {
    return new Map(this.disk.names().map((name) => [name, this.disk.bytesOf(name).slice()]));
  }
}

export class BareReplicas extends Checker {
  readonly dice: Dice;
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** In random order. */
  readonly hosts: readonly [Host, Host, Host];
  acknowledged: string[] = [];
  readonly #network: SimNetwork;
  #common: Changes = {};
  #written = 0;

  constructor(setting: Setting, random: Random) {
    super(setting);
    const { plan, scheduler } = setting;
    this.random = random;
    this.dice = new Dice(random.fork("dice"));
    this.scheduler = scheduler;
    this.#network = new SimNetwork(scheduler, random.fork("network"), { carrying: "connections" });
    this.#network.weather = { delayMs: this.dice.between(1, 5), jitterMs: 1, lost: 0, repeated: 0 };
    this.hosts = this.dice.shuffled([1, 2, 3]).map((id) => {
      const disk = new SimDisk({ random: () => random.fraction(), clock: this.clock });
      if (plan.realism !== undefined) setDiskTimes(disk, plan.realism);
      return new Host(id, disk);
    }) as [Host, Host, Host];
  }

  /** Founds the cluster and writes to it. All later starts have these options too. */
  async found(common: Changes = {}): Promise<void> {
    this.#common = common;
    for (const host of this.hosts) await this.start(host);
    await this.verify();
  }

  /** Replaces the process. Resolves when the new one is open, refused or dead. */
  async start(host: Host, setup: Setup = {}): Promise<void> {
    this.crash(host);
    const { scheduler, random } = this;
    const process = new Process(scheduler);
    Object.assign(host, {
      process,
      disk: host.disk.kill({ process }),
      error: undefined,
      commands: [],
    });
    const clock = new NodeClock({ scheduler, process, random });
    const [list, network] = [listOf(host), byPortNumber(this.#network.attach(host.id, process))];
    const changes = typeof setup === "function" ? setup({ list, network, clock }) : setup;
    const config = { id: host.id, members: membersOf([1, 2, 3]), heartbeatMs: 250 };
    const onFailure = (error: unknown): void => {
      host.error = error;
    };
    openReplica({
      ...{ disk: host.disk, network, clock, onFailure, random: () => random.word() },
      ...{ addresses: ADDRESSES, segmentBytes: 2000, replaceAfterMs: 1000 },
      machine: combineMachines({ list }),
      ...this.#common,
      ...changes,
      config: makeConfig({ ...config, ...this.#common.config, ...changes.config }),
    }).then((replica) => {
      host.opened = replica;
    }, onFailure);
    await this.until("a start ends", () => !process.isAlive || Boolean(host.opened ?? host.error));
  }

  /** Kills the process, or cuts the power. Afterwards the caller may use the disk. */
  crash(host: Host): void {
    if (host.process?.isAlive !== true) return;
    host.process.kill();
    host.opened = undefined;
    this.#network.detach(host.id);
    const next = { process: new Process(this.scheduler) };
    const isKill = this.dice.chance(50);
    if (isKill) this.#network.exited(host.id);
    host.disk = isKill ? host.disk.kill(next) : host.disk.crash({ keep: "some" }, next);
  }

  async write({ replica }: Host, count: number = this.dice.between(2, 6)): Promise<void> {
    for (let left = count; left > 0; left--) {
      const text = `${++this.#written}`.padEnd(this.dice.between(1, 100), ".");
      await replica.propose(commandOf(text), PATIENT).catch((error: unknown) => {
        if (!(error instanceof ResultLostError)) throw error;
      });
      this.acknowledged.push(text);
    }
  }

  /** The leader, and then the followers. */
  async byRole(): Promise<readonly [Host, Host, Host]> {
    const leads = ({ opened }: Host): boolean => opened?.status().role === "leader";
    await this.until("a leader is elected", () => this.hosts.filter(leads).length === 1);
    const [leader, one, other] = this.hosts.toSorted((a, b) => Number(leads(b)) - Number(leads(a)));
    assert(
      leader !== undefined && one !== undefined && other !== undefined,
      "replicas: three hosts",
    );
    return [leader, one, other];
  }

  /** The cluster takes writes, and each replica has exactly the acknowledged ones. */
  async verify(): Promise<void> {
    await this.write(this.dice.pick(this.hosts));
    for (const host of this.hosts) {
      const found = await host.replica.read(() => host.commands, PATIENT);
      this.equal("all have what was acknowledged", found, this.acknowledged);
    }
  }

  async expectStop(host: Host, code: string): Promise<void> {
    await this.until(`stops with ${code}`, () => host.error !== undefined);
    this.equal(`stops with ${code}`, Object(host.error).code === code || `${host.error}`, true);
  }

  /** `wanted` is the `reason` of the error, or its `code` if it has no reason. */
  async expectRefusal(wanted: string, call: () => unknown): Promise<void> {
    const error = await (async () => void (await call()))().catch(Object);
    this.equal("a bad call is refused", error?.reason ?? error?.code ?? error, wanted);
  }
}

export function commandOf(text: string): Uint8Array {
  return joinCommand("list", Buffer.from(text));
}

function listOf(host: Host): VersionedMachine<unknown> {
  return {
    version: 2,
    apply: (bytes) => host.commands.push(Buffer.from(bytes).toString()),
    snapshot: () => [Buffer.from(JSON.stringify(host.commands))],
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      host.commands = JSON.parse(text);
    },
  };
}

/** The simulated network has numbers as addresses, so only the port says where a peer is. */
function byPortNumber(network: Network): Network {
  return {
    start: (receiver) => network.start(receiver),
    send: (to, lane, packet) => network.send(to, lane, packet),
    setPeer: (id, addresses) =>
      network.setPeer?.(
        id,
        addresses.map((one) => one.slice(-1)),
      ),
    close: () => network.close(),
  };
}
