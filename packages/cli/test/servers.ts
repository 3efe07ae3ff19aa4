/** Real servers on this machine that tests can kill and restart. */

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { StatusPage } from "@holdfast/server";
import { eventually, httpCall } from "@holdfast/testkit";
import { freeBasePort, Program, type Running } from "./program.ts";

export interface ServersOptions {
  readonly dir: string;
  readonly count: number;
  readonly flags: readonly string[];
  /** The highest id that has ports. Default: `count`. */
  readonly idMax?: number;
  /** Default: `Program`. */
  readonly runner?: Runner;
}

type Runner = new (t: TestContext, args: readonly string[]) => Running;

export class Servers {
  readonly #t: TestContext;
  readonly #options: ServersOptions;
  #base: number;
  readonly #programs = new Map<number, Running>();
  /** The members, for those that look for the leader or write. */
  ids: readonly number[];
  runner: Runner;

  private constructor(t: TestContext, options: ServersOptions, base: number) {
    this.#t = t;
    this.#options = options;
    this.#base = base;
    this.runner = options.runner ?? Program;
    this.ids = Array.from({ length: options.count }, (_, i) => i + 1);
  }

  static async start(t: TestContext, options: ServersOptions): Promise<Servers> {
    const servers = new Servers(t, options, await freeBasePort(options.idMax ?? options.count));
    for (const id of servers.ids) servers.start(id);
    // On a busy machine, processes take longer to start than to elect a leader.
    for (const id of servers.ids) await servers.prints(id, /listens for clients/);
    await servers.leader();
    return servers;
  }

  /** Starts a server. `peers` overrides the node ids in its `--peers`. */
  start(id: number, peers: readonly number[] = this.ids): void {
    this.run(id, this.commandLine(id, this.dir(id), this.list(peers)));
  }

  /** Starts a server with these arguments, and the flags of all. */
  run(id: number, args: readonly string[]): void {
    this.#programs.set(id, new this.runner(this.#t, [...args, ...this.#options.flags]));
  }

  commandLine(id: number, dir: string, list: string): readonly string[] {
    const client = new URL(this.url(id)).host;
    return ["serve", `--id=${id}`, `--dir=${dir}`, `--client=${client}`, `--peers=${list}`];
  }

  /** The value of `--peers`. */
  list(ids: readonly number[]): string {
    return ids.map((id) => `${id}=${this.peerAddress(id)}`).join(",");
  }

  /** Gives all servers other addresses from the next start on. */
  async move(): Promise<void> {
    this.#base = await freeBasePort(this.#options.idMax ?? this.#options.count);
  }

  dir(id: number): string {
    return join(this.#options.dir, String(id));
  }

  url(id: number): string {
    return `http://127.0.0.1:${this.#base + id - 1}`;
  }

  /** Address for the other servers and for operators. */
  peerAddress(id: number): string {
    return `127.0.0.1:${this.#base + 100 + id - 1}`;
  }

  /** `kill -9`. */
  async crash(id: number): Promise<void> {
    await this.#program(id).kill("SIGKILL");
  }

  async stop(id: number): Promise<number | null> {
    return (await this.#program(id).kill("SIGTERM")).code;
  }

  /** Waits until the server has ended by itself, and returns its error message. */
  async failure(id: number): Promise<string> {
    const program = this.#program(id);
    await eventually(`node ${id} ends by itself`, () => program.hasExited);
    assert.equal((await program.exited).code, 1);
    return program.stderr;
  }

  output(id: number): string {
    const { stdout, stderr } = this.#program(id);
    return stdout + stderr;
  }

  /** Waits for output since the last start of a server. Fails if it ends first. */
  async prints(id: number, pattern: RegExp): Promise<void> {
    await eventually(`node ${id} prints ${String(pattern)}`, () => {
      if (this.#program(id).hasExited) assert.match(this.output(id), pattern);
      return pattern.test(this.output(id));
    });
  }

  /** Returns undefined if the server doesn't respond. */
  async status(id: number): Promise<StatusPage | undefined> {
    const response = await httpCall(`${this.url(id)}/status`).catch(() => undefined);
    return response?.status === 200 ? (JSON.parse(response.text) as StatusPage) : undefined;
  }

  /**
   * Waits for a leader and returns its id. If two nodes claim to lead, the one with the higher term
   * counts.
   */
  async leader(): Promise<number> {
    let leader: StatusPage | undefined;
    await eventually("there is a leader", async () => {
      const pages = await Promise.all(this.ids.map((id) => this.status(id)));
      const leaders = pages.filter((page) => page?.role === "leader");
      leader = leaders.sort((a, b) => (b?.term ?? 0) - (a?.term ?? 0))[0];
      return leader !== undefined;
    });
    assert.ok(leader !== undefined);
    return leader.id;
  }

  /** Waits until a node has applied everything that is committed now. */
  async caughtUp(id: number): Promise<void> {
    const target = (await this.status(await this.leader()))?.commit ?? 0;
    await eventually(`node ${id} applies up to ${target}`, async () => {
      return ((await this.status(id))?.applied ?? 0) >= target;
    });
  }

  #program(id: number): Running {
    const program = this.#programs.get(id);
    assert.ok(program !== undefined, `node ${id} was never started`);
    return program;
  }
}
