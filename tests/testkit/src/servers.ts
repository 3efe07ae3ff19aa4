/** Processes of `holdfast serve` on this machine, which tests can kill and restart. */

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { eventually } from "./eventually.ts";
import { freeBasePort } from "./free-ports.ts";
import { type Running, startCli } from "./program.ts";
import { leaderAmong, type ServerStatus, statusAt } from "./status.ts";

export interface ServersOptions {
  readonly dir: string;
  readonly count: number;
  readonly flags: readonly string[];
  /** The highest id that has ports. Default: `count`. */
  readonly idMax?: number;
  /** Default: `startCli`. */
  readonly runner?: Runner;
}

/** Starts `holdfast` with these arguments. */
export type Runner = (t: TestContext, args: readonly string[]) => Running;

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
    this.runner = options.runner ?? startCli;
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
    this.#programs.set(id, this.runner(this.#t, [...args, ...this.#options.flags]));
  }

  commandLine(id: number, dir: string, list: string): readonly string[] {
    const client = this.url(id);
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
  status(id: number): Promise<ServerStatus | undefined> {
    return statusAt(this.url(id));
  }

  /** Waits for a leader and returns its id. */
  async leader(): Promise<number> {
    let leader: number | undefined;
    await eventually("there is a leader", async () => {
      leader = await leaderAmong(this.ids.map((id) => this.url(id)));
      return leader !== undefined;
    });
    return leader ?? assert.fail();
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
