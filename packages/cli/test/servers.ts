/** Real servers on this machine that tests can kill and restart. */

import assert from "node:assert/strict";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { StatusPage } from "@holdfast/server";
import { eventually, httpCall } from "@holdfast/testkit";
import { freeBasePort, Program } from "./program.ts";

export class Servers {
  readonly #t: TestContext;
  readonly #dir: string;
  #base: number;
  readonly #flags: readonly string[];
  readonly #programs = new Map<number, Program>();
  readonly ids: readonly number[];

  private constructor(
    t: TestContext,
    options: { dir: string; base: number; count: number; flags: readonly string[] },
  ) {
    this.#t = t;
    this.#dir = options.dir;
    this.#base = options.base;
    this.#flags = options.flags;
    this.ids = Array.from({ length: options.count }, (_, i) => i + 1);
  }

  static async start(
    t: TestContext,
    options: { readonly dir: string; readonly count: number; readonly flags: readonly string[] },
  ): Promise<Servers> {
    const base = await freeBasePort(options.count);
    const servers = new Servers(t, { ...options, base });
    for (const id of servers.ids) servers.start(id);
    // On a busy machine, processes take longer to start than to elect a leader.
    for (const program of servers.#programs.values()) await program.prints(/listens for clients/);
    await servers.leader();
    return servers;
  }

  /** Starts a server. `peers` overrides the node ids in its `--peers`. */
  start(id: number, peers = this.ids): void {
    const addresses = peers.map((peer) => `${peer}=${this.peerAddress(peer)}`);
    const program = new Program(this.#t, [
      "serve",
      `--id=${id}`,
      `--dir=${this.dir(id)}`,
      `--client=127.0.0.1:${this.#base + id - 1}`,
      `--peers=${addresses.join(",")}`,
      ...this.#flags,
    ]);
    this.#programs.set(id, program);
  }

  /** Gives all servers other addresses from the next start on. */
  async move(): Promise<void> {
    this.#base = await freeBasePort(this.ids.length);
  }

  dir(id: number): string {
    return join(this.#dir, String(id));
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

  #program(id: number): Program {
    const program = this.#programs.get(id);
    assert.ok(program !== undefined, `node ${id} was never started`);
    return program;
  }
}
