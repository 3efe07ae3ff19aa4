/** Three processes of the soak's application, with TLS and backups, as a platform runs them. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  CertificateAuthority,
  CLI,
  eventually,
  freeAddresses,
  freePorts,
  httpCall,
  INSTALLED,
  Program,
} from "@holdfast/testkit";
import { applicationFiles } from "./application.ts";

export class Instance {
  readonly id: number;
  /** Whether a load balancer would send requests to this instance. */
  isReady = false;
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #calls = new Set<Promise<unknown>>();
  #program: Program | undefined;

  constructor(id: number, dir: string, env: NodeJS.ProcessEnv) {
    this.id = id;
    this.#dir = dir;
    const dirs = { HOLDFAST_DIR: `${id}/data`, HOLDFAST_BACKUP_DIR: `${id}/backups` };
    this.#env = { ...process.env, ...env, ...dirs, HOLDFAST_ID: String(id) };
    mkdirSync(join(dir, dirs.HOLDFAST_BACKUP_DIR), { recursive: true });
  }

  async start(): Promise<void> {
    const logFile = join(this.#dir, `${this.id}.log`);
    const command = [process.execPath, "--expose-gc", "server.mjs"];
    const program = new Program(command, { cwd: this.#dir, env: this.#env, logFile });
    this.#program = program;
    await eventually(`member ${this.id} is ready`, async () => {
      assert.ok(!program.hasExited, `Member ${this.id} has exited`);
      return (await httpCall(this.#url("/ready")).catch(() => undefined))?.status === 200;
    });
    this.isReady = true;
  }

  /** Drains the instance as a load balancer does, and expects a clean exit after SIGTERM. */
  async stop(): Promise<void> {
    this.isReady = false;
    await Promise.allSettled(this.#calls);
    void this.#program?.kill("SIGTERM");
    const ended = await this.#program?.ended();
    assert.equal(ended?.code, 0, `Member ${this.id} has ended with the code ${ended?.code}`);
  }

  /** How the process has ended, if it has, and the end of its log. */
  get lastWords(): string {
    const { exitCode, signalCode } = this.#program?.child ?? {};
    return `Member ${this.id}, exit ${exitCode ?? signalCode}:\n${this.#program?.output.slice(-3000)}`;
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Sends a request once, and rejects unless it succeeds. */
  async call<T>(path: string, body?: object): Promise<T> {
    const call = httpCall(this.#url(path), body && JSON.stringify(body));
    this.#calls.add(call);
    const { status, text } = await call
      .catch((error) => assert.fail(`${path} of member ${this.id} has failed: ${error}`))
      .finally(() => this.#calls.delete(call));
    assert.equal(status, 200, `${path} of member ${this.id} has answered ${status}: ${text}`);
    return JSON.parse(text) as T;
  }

  /** Makes this member the leader, with the command that an operator would use. */
  async lead(): Promise<void> {
    const command = [process.execPath, CLI, "member", "lead", String(this.id)];
    const program = new Program(command, { cwd: this.#dir, env: this.#env });
    assert.equal((await program.ended()).code, 0, program.output);
  }

  /** The metrics whose names begin with `holdfast_backup_`, by the rest of their names. */
  async backupMetrics(): Promise<ReadonlyMap<string, number>> {
    const { text } = await httpCall(`http://127.0.0.1:${this.#env["METRICS_PORT"]}/metrics`);
    const lines = text.matchAll(/^holdfast_backup_(\w+)\S* (\S+)$/gm);
    return new Map(Array.from(lines, ([, name = "", value]) => [name, Number(value)]));
  }

  /** The size of the data and the backups. */
  diskBytes(): number {
    const dir = join(this.#dir, String(this.id));
    return readdirSync(dir, { recursive: true, encoding: "utf8" })
      .map((file) => statSync(join(dir, file), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, size) => sum + size, 0);
  }

  #url(path: string): string {
    return `http://127.0.0.1:${this.#env["PORT"]}${path}`;
  }
}

/** Prepares the empty directory `dir` for three instances, which are not started yet. */
export async function deploy(dir: string, roundMs: number): Promise<readonly Instance[]> {
  symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"));
  for (const [name, code] of applicationFiles()) writeFileSync(join(dir, name), code);
  new CertificateAuthority(dir).sign("tls");
  const env = {
    HOLDFAST_TLS_CERTIFICATE: join(dir, "tls.crt"),
    HOLDFAST_TLS_KEY: join(dir, "tls.key"),
    HOLDFAST_TLS_CA: join(dir, "ca.crt"),
    HOLDFAST_MEMBERS: (await freeAddresses(3)).join(","),
    SWEEP_EVERY_MS: String(5 * roundMs),
    HOLDFAST_BACKUP_EVERY_MS: String(Math.min(15 * roundMs, 60_000)),
    HOLDFAST_BACKUP_KEEP: "3",
  };
  const ports = (await freePorts(6)).map(String);
  return [1, 2, 3].map(
    (id) => new Instance(id, dir, { ...env, PORT: ports[id - 1], METRICS_PORT: ports[id + 2] }),
  );
}
