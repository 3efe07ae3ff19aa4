/** Patroni with three servers of PostgreSQL. It uses the JSON gateway. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@holdfast/testkit";
import { ALL_CASES, checkFaults } from "./faults.ts";
import type { Scene } from "./scene.ts";
import { Servers, textAt } from "./servers.ts";

interface Database {
  readonly name: string;
  readonly dir: string;
  readonly port: number;
  /** Of Patroni. */
  readonly api: string;
}

const VERSIONS = "/usr/lib/postgresql";

/** The settings that Patroni keeps in the store. */
const SHARED = { ttl: 20, loop_wait: 2, retry_timeout: 8, postgresql: { use_pg_rewind: true } };

export async function runPatroni(scene: Scene): Promise<void> {
  const servers = await new Servers(scene).found(3);
  const patroni = new Patroni(scene, servers.addresses);
  for (const name of ["pg1", "pg2", "pg3"]) await patroni.add(name);
  await scene.check("bootstrap", async () => {
    await patroni.sql(await patroni.primary(), "create table steps (name text)");
    await patroni.replicates("bootstrap");
  });
  await scene.check("the primary stays when our leader is killed", async () => {
    const before = await patroni.primary();
    await servers.withoutLeader(() => patroni.replicates("without the leader"));
    assert.equal(await patroni.primary(), before);
  });
  await scene.check("switchover", async () => {
    const before = await patroni.primary();
    const next = patroni.databases.find((one) => one !== before);
    const body = JSON.stringify({ leader: before.name, candidate: next?.name });
    // It is refused until Patroni has published that the replica is healthy.
    const ask = async (): Promise<boolean> =>
      (await fetch(`http://${before.api}/switchover`, { method: "POST", body })).status !== 412;
    await scene.processes.until("the switchover is accepted", ask, 1000);
    assert.equal(await patroni.primary(before), next);
    await patroni.replicates("switchover");
  });
  const lost = await patroni.primary();
  await scene.check("failover", async () => {
    await patroni.kill(lost);
    await patroni.primary(lost);
    await patroni.replicates("failover", lost);
  });
  await scene.check("rejoin", async () => {
    patroni.start(lost);
    await patroni.replicates("rejoin");
    assert.equal(await patroni.sql(lost, "select count(*), pg_is_in_recovery() from steps"), "5|t");
  });
  await checkFaults(scene, servers, ALL_CASES, async (change, sound) => {
    await servers.put(sound, "/service/holdfast/config", JSON.stringify({ ...SHARED, change }));
    for (const { name, api } of patroni.databases) {
      // It answers from the copy that its watch keeps current.
      const hasIt = async (): Promise<boolean> =>
        (await textAt(`http://${api}/config`)).includes(change);
      await scene.processes.until(`${name} has the change ${change}`, hasIt, 500);
    }
  });
  await scene.check("replication goes on after these faults", () => patroni.replicates("faults"));
}

class Patroni {
  readonly databases: Database[] = [];
  readonly #scene: Scene;
  readonly #hosts: readonly string[];
  readonly #bin = join(VERSIONS, readdirSync(VERSIONS).sort().at(-1) ?? "", "bin");
  /** PostgreSQL refuses to run as root. */
  readonly #user = process.getuid?.() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : undefined;

  constructor(scene: Scene, hosts: readonly string[]) {
    this.#scene = scene;
    this.#hosts = hosts;
    chmodSync(scene.dir, 0o755);
  }

  async add(name: string): Promise<void> {
    const [port = 0, apiPort] = await freePorts(2);
    const database = { name, dir: join(this.#scene.dir, name), port, api: `127.0.0.1:${apiPort}` };
    mkdirSync(database.dir);
    if (this.#user !== undefined) chownSync(database.dir, this.#user.uid, this.#user.gid);
    // JSON is YAML.
    writeFileSync(join(database.dir, "patroni.yml"), JSON.stringify(this.#settings(database)));
    this.databases.push(database);
    this.#scene.after(() => killPostgres(database));
    this.start(database);
  }

  start({ name, dir }: Database): void {
    const options = { ...this.#user, cwd: dir, env: { PATH: "/usr/bin:/bin", HOME: dir } };
    this.#scene.processes.start(name, ["/usr/bin/patroni", "patroni.yml"], options);
  }

  async kill(database: Database): Promise<void> {
    await this.#scene.processes.stop(database.name);
    killPostgres(database);
  }

  /** Waits until exactly one is the primary, and that isn't `old`. */
  async primary(old?: Database): Promise<Database> {
    let primaries: Database[] = [];
    const isClear = async (): Promise<boolean> => {
      const texts = await Promise.all(
        this.databases.map(({ api }) => textAt(`http://${api}/patroni`)),
      );
      primaries = this.databases.filter((_, at) =>
        /"role": "(master|primary)"/.test(texts[at] ?? ""),
      );
      const isRunning = texts.some((text) => /"running".*"role": "(master|primary)"/.test(text));
      return isRunning && primaries.length === 1 && primaries[0] !== old;
    };
    await this.#scene.processes.until("there is one primary", isClear, 500);
    return primaries[0] ?? assert.fail();
  }

  /** Writes a row, and waits until all have it. */
  async replicates(step: string, except?: Database): Promise<void> {
    const insert = `insert into steps select '${step}' except table steps`;
    for (const database of this.databases.filter((one) => one !== except)) {
      const hasRow = async (): Promise<boolean> => {
        await this.sql(await this.primary(), insert);
        return (await this.sql(database, `select * from steps where name = '${step}'`)) === step;
      };
      await this.#scene.processes.until(`${database.name} has the row`, hasRow, 500);
    }
  }

  async sql({ port }: Database, text: string): Promise<string> {
    const args = ["-h", "127.0.0.1", "-p", String(port), "-U", "postgres", "-XAtc", text];
    return (await this.#scene.run(join(this.#bin, "psql"), args)).output.trim();
  }

  #settings({ name, dir, port, api }: Database): object {
    const postgres = { username: "postgres" };
    return {
      scope: "holdfast",
      name,
      etcd3: { hosts: this.#hosts },
      restapi: { listen: api, connect_address: api },
      watchdog: { mode: "off" },
      bootstrap: {
        dcs: SHARED,
        initdb: ["no-sync", "data-checksums", { auth: "trust" }],
      },
      postgresql: {
        listen: `127.0.0.1:${port}`,
        connect_address: `127.0.0.1:${port}`,
        data_dir: join(dir, "data"),
        bin_dir: this.#bin,
        pgpass: join(dir, "pgpass"),
        authentication: { superuser: postgres, replication: { username: "replicator" } },
        parameters: { unix_socket_directories: dir },
        basebackup: { checkpoint: "fast" },
      },
    };
  }
}

/** It outlives its Patroni. */
function killPostgres({ dir }: Database): void {
  try {
    const pid = Number.parseInt(readFileSync(join(dir, "data/postmaster.pid"), "utf8"), 10);
    // At once, and with all its children.
    if (pid > 0) process.kill(pid, "SIGQUIT");
  } catch {
    // It doesn't run.
  }
}

function idOf(flag: "-u" | "-g"): number {
  return Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
}
