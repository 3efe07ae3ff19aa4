/** A server of Debian's PostgreSQL on loopback, with its data in the directory of a scene. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@holdfast/testkit";
import type { Scene } from "./scene.ts";

const VERSIONS = "/usr/lib/postgresql";

export class Postgres {
  readonly url: string;
  readonly #scene: Scene;
  readonly #port: number;
  readonly #dir: string;
  readonly #bin = join(VERSIONS, readdirSync(VERSIONS).sort().at(-1) ?? "", "bin");
  /** PostgreSQL refuses to run as root. */
  readonly #user = process.getuid?.() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : undefined;

  private constructor(scene: Scene, port: number) {
    this.url = `postgres://postgres@127.0.0.1:${port}/postgres`;
    this.#scene = scene;
    this.#port = port;
    this.#dir = join(scene.dir, "postgres");
  }

  /** Creates an empty database, and starts its server. */
  static async create(scene: Scene): Promise<Postgres> {
    const [port = 0] = await freePorts(1);
    const postgres = new Postgres(scene, port);
    const [dir, user] = [postgres.#dir, postgres.#user];
    chmodSync(scene.dir, 0o755);
    mkdirSync(dir);
    if (user !== undefined) chownSync(dir, user.uid, user.gid);
    const args = ["--no-sync", "--auth=trust", "--username=postgres", "--no-locale", "-EUTF8", dir];
    const { isOk, output } = await scene.run(join(postgres.#bin, "initdb"), args, { ...user });
    assert.ok(isOk, output);
    await postgres.start();
    return postgres;
  }

  /** Resolves when the server accepts connections. */
  async start(): Promise<void> {
    const place = ["-D", this.#dir, "-h", "127.0.0.1", "-p", `${this.#port}`, "-k", this.#dir];
    const command = [join(this.#bin, "postgres"), ...place];
    const server = this.#scene.processes.start("postgres", command, {
      cwd: this.#dir,
      ...this.#user,
    });
    await server.prints(/ready to accept connections/);
  }

  /** Stops the server without a checkpoint, so that its next start is a recovery from a crash. */
  crash(): Promise<void> {
    return this.#scene.processes.stop("postgres", "SIGQUIT");
  }

  /** Runs statements with these variables of psql, and resolves with a line for each row. */
  async sql(input: string, variables: Readonly<Record<string, string>> = {}): Promise<string[]> {
    const settings = Object.entries({ ON_ERROR_STOP: "1", ...variables });
    const args = [this.url, "-XAtq", ...settings.map((pair) => `--set=${pair.join("=")}`)];
    const psql = join(this.#bin, "psql");
    const { isOk, stdout, output } = await this.#scene.run(psql, args, { input });
    assert.ok(isOk, output);
    return stdout.split("\n").filter((line) => line !== "");
  }

  /** Makes all inserts into a table wait. Resolves with the function that lets them go on. */
  async block(table: string): Promise<() => Promise<void>> {
    const hold = `begin; lock ${table} in share mode; select pg_sleep(600)`;
    const ended = this.sql(hold).catch(() => {});
    const holder = "from pg_stat_activity where wait_event = 'PgSleep'";
    const isHeld = async (): Promise<boolean> => (await this.sql(`select 1 ${holder}`)).length > 0;
    await this.#scene.processes.until("the table is locked", isHeld);
    return async () => {
      await this.sql(`select pg_terminate_backend(pid) ${holder}`);
      await ended;
    };
  }
}

function idOf(flag: "-u" | "-g"): number {
  return Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
}
