/**
 * Mistakes of an operator with the directories and peers of real servers, under load. Each must end
 * in a clear error message, the other servers must continue, and no acknowledged write may be lost.
 */

import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
} from "node:fs";
import { join } from "node:path";
import { before, type TestContext, test } from "node:test";
import { eventually, httpCall } from "@holdfast/testkit";
import { put } from "./kv-client.ts";
import { Servers } from "./servers.ts";
import { tmpDir } from "./tmp-dir.ts";
import { Client, checkHistory, everything } from "./writers.ts";

const REPLACE_AFTER_MS = 3000;
const BUSY_PAUSE_MS = 25;
/** Clients write less often while a test waits for a timer or a process. */
const WAITING_PAUSE_MS = 200;

class Scene {
  readonly servers: Servers;
  /** Also those that have stopped, as each check is of all writes so far. */
  readonly #clients: Client[] = [];

  private constructor(servers: Servers) {
    this.servers = servers;
  }

  static async open(t: TestContext): Promise<Scene> {
    const flags = [
      "--election-timeout-ms=300",
      "--snapshot-entries=100",
      `--replace-after-ms=${REPLACE_AFTER_MS}`,
    ];
    const scene = new Scene(await Servers.start(t, { dir: tmpDir(t), count: 3, flags }));
    t.after(() => scene.stop());
    return scene;
  }

  /** Starts a client for each server. */
  async begin(): Promise<void> {
    const clients = this.#clients;
    for (const i of [0, 1, 2]) clients.push(new Client(`c${clients.length}`, this.servers, i));
    await this.makesProgress();
  }

  /** Waits until more writes are acknowledged. */
  async makesProgress(): Promise<void> {
    const atFirst = this.#acknowledged();
    for (const client of this.#clients) client.pauseMs = BUSY_PAUSE_MS;
    await eventually("writes are acknowledged", () => this.#acknowledged() > atFirst + 20);
    for (const client of this.#clients) client.pauseMs = WAITING_PAUSE_MS;
  }

  async health(id: number): Promise<number | undefined> {
    return (await httpCall(`${this.servers.url(id)}/health`).catch(() => undefined))?.status;
  }

  /** Checks that every server has each acknowledged write exactly once. */
  async end(): Promise<void> {
    const { servers } = this;
    for (const id of servers.ids) {
      await eventually(`node ${id} is healthy`, async () => (await this.health(id)) === 200);
    }
    await this.makesProgress();
    this.stop();
    await Promise.all(this.#clients.map((client) => client.done));
    const stored = await everything(servers, 1);
    checkHistory(
      this.#clients.flatMap((client) => client.writes),
      stored,
    );
    for (const id of servers.ids) assert.deepEqual(await everything(servers, id), stored);
  }

  stop(): void {
    for (const client of this.#clients) client.stop();
  }

  #acknowledged(): number {
    const writes = this.#clients.flatMap((client) => client.writes);
    return writes.filter(({ outcome }) => outcome?.kind === "acknowledged").length;
  }
}

// The tests share one cluster, and each leaves it healthy.
let scene: Scene;
let servers: Servers;
before(async (t) => {
  assert.ok("after" in t);
  scene = await Scene.open(t);
  servers = scene.servers;
});

// First, while the whole log is in one file.
test("H13 a node with a truncated log keeps the old files, and joins again", async () => {
  await scene.begin();
  const dir = servers.dir(1);
  await servers.crash(1);
  const newest = readdirSync(dir).filter((name) => name.endsWith(".log"));
  const log = join(dir, newest.at(-1) ?? "");
  truncateSync(log, Math.floor(statSync(log).size / 2));

  servers.start(1);
  await eventually("node 1 is healthy", async () => (await scene.health(1)) === 200);
  assert.match(
    servers.output(1),
    /sets its data aside and joins again as a new node: Write-ahead log damaged/,
  );
  assert.ok(existsSync(`${log}.lost`));
  await scene.end();
});

test("D7 an older copy of a directory is rejected, and the newest one is accepted", async () => {
  await scene.begin();
  const dir = servers.dir(1);
  await servers.stop(1);
  cpSync(dir, `${dir}-copy`, { recursive: true });
  servers.start(1);
  await servers.caughtUp(1);
  await scene.makesProgress();

  await servers.crash(1);
  renameSync(dir, `${dir}-newest`);
  renameSync(`${dir}-copy`, dir);
  servers.start(1);
  assert.match(await servers.failure(1), /This directory is an older copy: node \d remembers/);
  await scene.makesProgress();

  rmSync(dir, { recursive: true });
  renameSync(`${dir}-newest`, dir);
  servers.start(1);
  await scene.end();
});

test("swapped directories are rejected, and changed peers change nothing", async () => {
  await scene.begin();
  const [one, two] = [servers.dir(1), servers.dir(2)];
  const swap = (): void => {
    renameSync(one, `${one}-`);
    renameSync(two, one);
    renameSync(`${one}-`, two);
  };
  await Promise.all([servers.crash(1), servers.crash(2)]);
  swap();
  for (const id of [1, 2]) {
    servers.start(id);
    assert.match(await servers.failure(id), /belongs to node \d, not to node \d/);
  }
  swap();
  servers.start(1, [1, 2, 3, 4, 5]);
  servers.start(2, [2]);
  await scene.end();
});

test("all addresses can change while the cluster is down", async () => {
  await scene.begin();
  for (const id of servers.ids) await servers.stop(id);
  await servers.move();
  for (const id of servers.ids) servers.start(id);
  await scene.end();
});

test("D7 lost disks are replaced under load: the same command, an empty directory, and no lost write", async () => {
  await scene.begin();
  const leader = await servers.leader();
  for (const id of [leader, (leader % 3) + 1]) {
    await servers.crash(id);
    rmSync(servers.dir(id), { recursive: true });
    servers.start(id);
    await scene.makesProgress();
    await eventually(`node ${id} is healthy`, async () => (await scene.health(id)) === 200);
  }
  await scene.end();
});

test("nodes that aren't members of the cluster wait, and say what to do", async (t) => {
  const servers = await Servers.start(t, { dir: tmpDir(t), count: 1, flags: [] });
  assert.equal((await put(servers.url(1), "foo", "bar")).kind, "acknowledged");
  await servers.stop(1);
  for (const id of [1, 2, 3]) servers.start(id, [1, 2, 3]);
  for (const id of [2, 3]) {
    await eventually(`node ${id} says why it waits`, async () => {
      const { trouble = "" } = (await servers.status(id)) ?? {};
      return trouble.includes(`is new, and the cluster has no node ${id}: run `);
    });
  }
  assert.equal((await everything(servers, 1)).pairs.length, 1);
});
