/** Servers and commands as real processes, for which the name in the guide has given addresses. */

import { join } from "node:path";
import type { TestContext } from "node:test";
import {
  CLI,
  type Ended,
  eventually,
  freePorts,
  Program,
  TEST_SECRET,
  tmpDir,
} from "@holdfast/testkit";
import { members, valueIn } from "./guide-steps.ts";

/** Takes the place of a hosts file, which a test can't change. */
const RESOLVER = `
  import dns from "node:dns";
  const { lookup } = dns;
  const found = process.env.REPLICAS.split(",").map((address) => ({ address, family: 4 }));
  dns.lookup = (host, ...rest) =>
    host === "visits" ? setImmediate(rest.at(-1), null, found) : lookup(host, ...rest);`;

export class GuideReplicas {
  readonly #t: TestContext;
  readonly #ips: readonly string[];
  readonly #port: number;
  readonly #root: string;

  private constructor(t: TestContext, ips: readonly string[], port: number) {
    this.#t = t;
    this.#ips = ips;
    this.#port = port;
    this.#root = tmpDir(t);
  }

  static async at(t: TestContext, ips: readonly string[]): Promise<GuideReplicas> {
    const [port = 0] = await freePorts(1);
    return new GuideReplicas(t, ips, port);
  }

  get addresses(): readonly string[] {
    return this.#ips.map((ip) => `${ip}:${this.#port}`);
  }

  /** Starts a replica with the variables of the guide. Without an ordinal, it has no name. */
  start(ordinal?: number): Program {
    const { text } = members.section("One DNS name")("HOLDFAST_ID=");
    const args = ["serve", "--client=http://127.0.0.1:0"];
    if (ordinal === undefined) return this.#program(args, this.#variables(0));
    const HOLDFAST_ID = valueIn(text).replace("0", String(ordinal));
    const listen = `--listen=${this.addresses[ordinal]}`;
    return this.#program([...args, listen], { ...this.#variables(ordinal), HOLDFAST_ID });
  }

  startWithList(ordinal: number): Program {
    const { HOLDFAST_DIR: dir } = this.#variables(ordinal);
    const place = [`--id=${ordinal + 1}`, `--dir=${dir}`, `--peers=${this.addresses}`];
    return this.#program(["serve", "--client=http://127.0.0.1:0", ...place], {});
  }

  /** Runs a command as in the container of a replica. */
  run(command: string): Promise<Ended> {
    return this.#program(command.split(" ").slice(1), this.#variables(0)).ended();
  }

  /** Resolves with the output of the command once it succeeds. */
  async succeeds(command: string): Promise<string> {
    let ended: Ended | undefined;
    const isDone = async (): Promise<boolean> => {
      ended = await this.run(command);
      return ended.code === 0;
    };
    await eventually(command, isDone, 1000);
    return ended?.stdout ?? "";
  }

  /** Puts the port of these replicas in place of that of the guide. */
  local(text: string): string {
    return text.replace("7101", String(this.#port));
  }

  #variables(ordinal: number): Record<"HOLDFAST_DISCOVER" | "HOLDFAST_DIR", string> {
    const says = members.section("One DNS name");
    const name = valueIn(says("HOLDFAST_DISCOVER=").text);
    return {
      HOLDFAST_DISCOVER: this.local(name),
      HOLDFAST_DIR: join(this.#root, String(ordinal), valueIn(says("HOLDFAST_DIR=").text)),
    };
  }

  #program(args: readonly string[], variables: object): Program {
    const resolver = `--import=data:text/javascript,${encodeURIComponent(RESOLVER)}`;
    const env = { ...variables, HOLDFAST_SECRET: TEST_SECRET, REPLICAS: this.#ips.join() };
    return new Program([process.execPath, resolver, CLI, ...args], { t: this.#t, env });
  }
}
