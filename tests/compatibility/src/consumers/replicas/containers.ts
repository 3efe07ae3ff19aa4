/**
 * Stands in for a container runtime. A container is the command of the example's Dockerfile in a
 * network namespace on one bridge. It shares files and user with this process, so each volume is a
 * folder, whose path replaces the mount path in the variables.
 */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CLI, holdNetwork, httpCall, inNetworkOf, type Program } from "@holdfast/testkit";
import { WORKING_TREE } from "../../checkout.ts";
import type { Scene } from "../scene.ts";
import { Dns, type DnsOptions } from "./dns.ts";

export const EXAMPLE: string = join(WORKING_TREE, "examples/containers");
/** The secret that the operator has made for the replicas and their clients. */
export const SECRET: string = randomBytes(32).toString("hex");

export interface ContainerSpec {
  readonly name: string;
  /** The last part of its addresses, from 2 to 254. */
  readonly host: number;
  readonly variables: Readonly<Record<string, string>>;
  /** The name of the volume at each mount path. */
  readonly volumes: ReadonlyMap<string, string>;
}

interface Container {
  readonly host: number;
  readonly holder: Program;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export function ipOf(host: number, family: 4 | 6 = 4): string {
  return family === 4 ? `10.244.0.${host}` : `fdaa:0:1::${host}`;
}

export class Containers {
  readonly dns: Dns;
  readonly #scene: Scene;
  readonly #running = new Map<string, Container>();

  private constructor(scene: Scene, dns: Dns) {
    this.#scene = scene;
    this.dns = dns;
  }

  /** This process must have a network and mounts of its own. It gets the host number 1. */
  static async open(scene: Scene, options: DnsOptions): Promise<Containers> {
    await ip(scene, [
      "link add br0 type bridge",
      "link set br0 address 02:00:00:00:00:01",
      ...setUp("br0", 1),
    ]);
    return new Containers(scene, await Dns.open(scene, ipOf(1), options));
  }

  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  hostOf(name: string): number {
    return this.#get(name).host;
  }

  folderOf(volume: string): string {
    return join(this.#scene.dir, "volumes", volume);
  }

  async start({ name, host, variables, volumes }: ContainerSpec): Promise<void> {
    const scene = this.#scene;
    const holder = await holdNetwork();
    // An address that is used again has the same hardware address, so no ARP cache is outdated.
    const mac = `02:00:00:00:00:${host.toString(16).padStart(2, "0")}`;
    await ip(scene, [
      `link add c${host} type veth peer name eth0 address ${mac} netns ${holder.pid}`,
      `link set c${host} master br0 up`,
    ]);
    await ip(scene, setUp("eth0", host), holder);
    const env: Record<string, string | undefined> = { PATH: process.env["PATH"] };
    for (const [variable, value] of Object.entries(variables)) {
      const volume = volumes.get(value);
      env[variable] = volume === undefined ? value : this.folderOf(volume);
    }
    for (const volume of volumes.values()) {
      mkdirSync(join(this.folderOf(volume), "lost+found"), { recursive: true, mode: 0o700 });
    }
    const dockerfile = readFileSync(join(EXAMPLE, "Dockerfile"), "utf8");
    const [, ...args]: string[] = JSON.parse(/^CMD (.*)$/m.exec(dockerfile)?.[1] ?? "");
    const command = ["nsenter", ...inNetworkOf(holder), process.execPath, ...args];
    scene.processes.start(name, command, { cwd: WORKING_TREE, env });
    this.#running.set(name, { host, holder, env });
  }

  /** `crash` is the loss of its machine: the others don't even see its connections end. */
  async stop(name: string, how: "SIGTERM" | "crash"): Promise<void> {
    const { host, holder } = this.#get(name);
    if (how === "crash") await ip(this.#scene, [`link set c${host} down`]);
    await this.#scene.processes.stop(name, how === "crash" ? "SIGKILL" : how);
    this.#running.delete(name);
    await ip(this.#scene, [`link delete c${host}`]);
    await holder.kill();
  }

  /** Whether the container answers a health check in time. */
  async answers(name: string, port: number, path: string): Promise<boolean> {
    const url = `http://${ipOf(this.hostOf(name))}:${port}${path}`;
    return (await httpCall(url, undefined, 1000).catch(() => undefined))?.status === 200;
  }

  /** Runs `holdfast` in the container, and resolves with its output. */
  async holdfast(name: string, line: string): Promise<string> {
    const { holder, env } = this.#get(name);
    const args = [...inNetworkOf(holder), process.execPath, CLI, ...line.split(" ")];
    const { isOk, stdout, output } = await this.#scene.run("nsenter", args, { env });
    assert.ok(isOk, `holdfast ${line}: ${output}`);
    return stdout;
  }

  /** The running containers that vote, the leader first, as the command in this one shows them. */
  async voters(name: string): Promise<readonly string[]> {
    const list = await this.holdfast(name, "member list");
    const having = (part: string): readonly string[] =>
      this.names.filter((one) => {
        const address = `(${ipOf(this.hostOf(one))}|\\[${ipOf(this.hostOf(one), 6)}\\])`;
        return new RegExp(`^\\d+ +${part} +${address}:`, "m").test(list);
      });
    return [...having("leader"), ...having("voter")];
  }

  #get(name: string): Container {
    return this.#running.get(name) ?? assert.fail(`The container ${name} doesn't run`);
  }
}

function setUp(device: string, host: number): readonly string[] {
  return [
    "link set lo up",
    `address add ${ipOf(host)}/24 dev ${device}`,
    `address add ${ipOf(host, 6)}/64 dev ${device} nodad`,
    `link set ${device} up`,
  ];
}

async function ip(scene: Scene, commands: readonly string[], holder?: Program): Promise<void> {
  const inside = holder === undefined ? [] : ["nsenter", ...inNetworkOf(holder)];
  const [program = "", ...args] = [...inside, "ip", "-batch", "-"];
  const { isOk, output } = await scene.run(program, args, { input: `${commands.join("\n")}\n` });
  assert.ok(isOk, output);
}
