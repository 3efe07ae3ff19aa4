/** A cluster of real servers, each on a machine of its own. It grows, shrinks and restarts. */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { leaderAmong, type Program, statusAt } from "@holdfast/testkit";
import { type Machine, type Network, PEER_PORT } from "./network.ts";

const run = promisify(execFile);
const CLIENT_PORT = 7001;
/** Generous, as the machine may be busy. */
const WAIT_MS_MAX = 60_000;
const POLL_MS = 100;
const STATUS_MS_MAX = 1000;

/** Arguments of Node that run a release of the `holdfast` program. */
export type Release = readonly string[];

/** Nodes by their ids, for a list of peers. */
type Listed = readonly (readonly [number, Pick<Member, "machine">])[];

interface Member {
  readonly machine: Machine;
  readonly server: Program;
}

export class Cluster {
  /** What the next server that starts runs. */
  release: Release;
  readonly #network: Network;
  readonly #dir: string;
  readonly #application: readonly string[] | undefined;
  readonly #members = new Map<number, Member>();
  /** By the number of their machine. */
  readonly #processes = new Map<number, Program>();

  /** Members run `application` (a program and its flags) if given, otherwise `holdfast serve`. */
  constructor(network: Network, dir: string, release: Release, application?: readonly string[]) {
    this.#network = network;
    this.#dir = dir;
    this.release = release;
    this.#application = application;
  }

  get ids(): readonly number[] {
    return [...this.#members.keys()];
  }

  urlOf(id: number): string {
    return `http://${this.#member(id).machine.host}:${CLIENT_PORT}`;
  }

  machines(ids: readonly number[]): readonly Machine[] {
    return ids.map((id) => this.#member(id).machine);
  }

  /** Adds a node on a new machine. The first one founds the cluster. */
  async add(id: number): Promise<void> {
    const machine = await this.#network.addMachine();
    const [first, second] = this.ids;
    // A member of an application that lists only itself adds no other (identity-19).
    if (this.#application !== undefined && first !== undefined && second === undefined)
      await this.restart(first, [[id, { machine }]]);
    if (first !== undefined) await this.#askMembers("add", String(id), peerAddress(machine));
    this.#start(id, machine);
    await this.settle();
  }

  async remove(id: number): Promise<void> {
    await this.#askMembers("remove", String(id));
    const { server } = this.#member(id);
    this.#members.delete(id);
    await server.kill("SIGTERM");
    await this.settle();
  }

  /** Kills a node, and starts it again on a new machine with another address and no data. */
  async replace(id: number): Promise<void> {
    const { server } = this.#member(id);
    await server.kill("SIGKILL");
    const machine = await this.#network.addMachine();
    await this.#askMembers("replace", String(id), `--at=${peerAddress(machine)}`);
    this.#start(id, machine);
    await this.settle();
  }

  /** The node also lists the `newcomers`, which are no members yet. */
  async restart(id: number, newcomers: Listed = []): Promise<void> {
    const { server, machine } = this.#member(id);
    await server.kill("SIGTERM");
    this.#start(id, machine, newcomers);
    await this.settle();
  }

  /** Kills a node, and starts it again after `downMs`. */
  async crash(id: number, downMs: number): Promise<void> {
    const { server, machine } = this.#member(id);
    await server.kill("SIGKILL");
    await sleep(downMs);
    this.#start(id, machine);
    await this.settle();
  }

  /** Starts a client of the application, on a new machine or on that of an earlier client. */
  async startClient(machine?: Machine): Promise<Machine> {
    const at = machine ?? (await this.#network.addMachine());
    this.#launch(at, [`--peers=${this.#peers([...this.#members])}`]);
    return at;
  }

  /** Stops whatever runs on a machine for a while. */
  async pause(machineNumber: number, forMs: number): Promise<void> {
    const program = this.#processes.get(machineNumber);
    program?.pause();
    await sleep(forMs);
    program?.resume();
  }

  async kill(machineNumber: number): Promise<void> {
    await this.#processes.get(machineNumber)?.kill();
  }

  async leader(): Promise<number> {
    const urls = this.ids.map((id) => this.urlOf(id));
    const leader = await leaderAmong(urls, STATUS_MS_MAX);
    if (leader === undefined) throw new Error("The cluster has no leader");
    return leader;
  }

  /** Waits until all nodes are well and have a vote. */
  async settle(): Promise<void> {
    const giveUpAt = performance.now() + WAIT_MS_MAX;
    for (;;) {
      const trouble = await this.#trouble();
      if (trouble === undefined) return;
      if (performance.now() > giveUpAt) {
        throw new Error(`The cluster isn't well after ${WAIT_MS_MAX / 1000} s: ${trouble}`);
      }
      await sleep(POLL_MS);
    }
  }

  async #trouble(): Promise<string | undefined> {
    for (const [id, { server }] of this.#members) {
      if (server.hasExited) throw new Error(`Node ${id} has ended by itself`);
      const page = await statusAt(this.urlOf(id), STATUS_MS_MAX);
      if (page === undefined) return `node ${id} doesn't answer`;
      if (page.trouble !== undefined) return `node ${id} ${page.trouble}`;
    }
    const members = JSON.parse(await this.#askMembers("list", "--json")) as { part: string }[];
    const voters = members.filter(({ part }) => part === "voter");
    const isDone = voters.length === members.length && voters.length === this.#members.size;
    return isDone ? undefined : `its members are ${JSON.stringify(members)}`;
  }

  /** Runs `holdfast member`, and returns what it prints. */
  async #askMembers(...command: readonly string[]): Promise<string> {
    const peers = this.machines(this.ids).map(peerAddress);
    const args = [...this.release, "member", ...command, `--peer=${peers.join(",")}`];
    return (await run(process.execPath, args)).stdout;
  }

  #start(id: number, machine: Machine, newcomers: Listed = []): void {
    const others = [...this.#members].filter(([other]) => other !== id);
    const server = this.#launch(machine, [
      `--id=${id}`,
      `--peers=${this.#peers([[id, { machine }], ...others, ...newcomers])}`,
      // Relays use another address than the other nodes.
      `--listen=0.0.0.0:${PEER_PORT}`,
      `--client=http://0.0.0.0:${CLIENT_PORT}`,
      "--snapshot-entries=1000",
    ]);
    this.#members.set(id, { machine, server });
  }

  #peers(members: Listed): string {
    return members.map(([id, { machine }]) => `${id}=${peerAddress(machine)}`).join(",");
  }

  #launch(machine: Machine, flags: readonly string[]): Program {
    const dir = join(this.#dir, `machine-${machine.number}`);
    const program =
      this.#application === undefined ? [...this.release, "serve"] : this.#application;
    const command = [process.execPath, ...program, `--dir=${dir}`, ...flags];
    const started = this.#network.start(machine, command, `${dir}.log`);
    this.#processes.set(machine.number, started);
    return started;
  }

  #member(id: number): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`There is no node ${id}`);
    return member;
  }
}

function peerAddress({ peerHost }: Machine): string {
  return `${peerHost}:${PEER_PORT}`;
}
