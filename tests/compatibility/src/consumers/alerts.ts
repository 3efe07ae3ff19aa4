/** Makes each of our alerts fire and end, on three servers and on three members of a program. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { RunningMember } from "@holdfast/node";
import { CLI, freeAddresses, freePorts } from "@holdfast/testkit";
import { connect, machine, open } from "holdfast";
import { Prometheus } from "./prometheus.ts";
import type { Scene } from "./scene.ts";
import { type Server, Servers } from "./servers.ts";

const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

type Shop = Awaited<ReturnType<typeof openShop>>;

export async function runAlerts(scene: Scene): Promise<void> {
  const backups = join(scene.dir, "backups");
  mkdirSync(backups);
  const flags = [
    "--quota-backend-bytes=100000",
    `--backup-dir=${backups}`,
    "--backup-every-ms=3000",
  ];
  const servers = await new Servers(scene, { flags }).found(3);
  const ports = await freePorts(3);
  const shop = await openShop(scene, ports);
  const prometheus = await Prometheus.start(scene, {
    db: servers.all.map(instanceOf),
    shop: ports.map((port) => `127.0.0.1:${port}`),
  });
  await scene.check("no alert on healthy clusters", async () => {
    await prometheus.finds("count(count_over_time(holdfast_healthy[1h]) > 15) == 6");
    await prometheus.fires();
    assert.deepEqual(
      await prometheus.query('last_over_time(ALERTS{alertstate="firing"}[10s])'),
      [],
    );
  });
  await checkStorage(scene, prometheus, servers, backups);
  await checkMembers(scene, prometheus, shop);
  await checkWork(scene, prometheus, shop);
  await checkProgram(scene, prometheus, shop);
  await checkLosses(scene, prometheus, servers);
  // The test `alert-rules` raises these for each code of a condition.
  assert.deepEqual(
    [...prometheus.unseen],
    ["HoldfastCertificate", "HoldfastMemberSlow", "HoldfastMemberCondition"],
  );
}

async function checkStorage(
  scene: Scene,
  prometheus: Prometheus,
  servers: Servers,
  backups: string,
): Promise<void> {
  const [first = assert.fail()] = servers.all;
  await scene.check("the quota is near", async () => {
    await servers.put(first, "k", "x".repeat(85_000));
    await prometheus.fires("HoldfastQuotaNear db");
    await servers.put(first, "k", "");
    await prometheus.fires();
  });
  await scene.check("backups are overdue, also on a member that has never had one", async () => {
    const alerts = servers.all.flatMap((one) =>
      ["Overdue", "Failing"].map((what) => `HoldfastBackup${what} db ${instanceOf(one)}`),
    );
    renameSync(backups, `${backups}.away`);
    await servers.kill(first);
    servers.restart(first);
    await prometheus.fires(...alerts);
    mkdirSync(backups);
    await prometheus.fires();
  });
}

async function checkMembers(scene: Scene, prometheus: Prometheus, shop: Shop): Promise<void> {
  const [{ member } = assert.fail()] = shop;
  await scene.check("the leader changes often", async () => {
    const other = (): number => (member.status().leader % shop.length) + 1;
    // One that fails is followed by the next.
    const changes = setInterval(() => member.members.lead(other()).catch(() => {}), 500);
    await prometheus.fires("HoldfastLeaderChangesOften shop").finally(() => clearInterval(changes));
    await prometheus.fires();
  });
}

/** Each alert says to run `holdfast status`, which must then name the culprit and its process. */
async function checkWork(scene: Scene, prometheus: Prometheus, shop: Shop): Promise<void> {
  const [{ member, instance } = assert.fail()] = shop;
  const members = shop.map((one) => one.member.status().address);
  const names = async (name: string): Promise<void> => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      CLI,
      "status",
      `--members=${members}`,
    ]);
    assert.match(stdout, new RegExp(`"${name}" .* ${process.pid}\\b`));
  };
  await scene.check("a client has a hung lock, a hung schedule and a failing one", async () => {
    const client = await connect({ members, log: QUIET });
    const hang = (): Promise<void> => new Promise(() => {});
    for (let nth = 0; nth < 15; nth++) client.lock("order:42", hang).catch(() => {});
    client.schedule("report", { everyMs: 1000 }, hang);
    client.schedule("mail", { everyMs: 1000 }, () => Promise.reject(new Error("No stamp")), {
      attempts: 1,
    });
    await prometheus.finds("holdfast_lock_longest_wait_seconds > 30");
    await prometheus.fires(
      "HoldfastLockBlocked shop",
      "HoldfastScheduleOverdue shop report",
      "HoldfastScheduleRunsLong shop report",
      "HoldfastScheduleFailed shop mail",
      "HoldfastOpenFailures shop",
    );
    for (const name of ["order:42", "report", "mail"]) await names(name);
    await client.close({ graceMs: 0 });
    for (const name of ["report", "mail"]) await member.schedules.remove(name);
  });
  await scene.check("a client loses its lease, and calls fail", async () => {
    // This is all that the members see of a client that has stopped renewing.
    const { store } = RunningMember.partsOf(member)?.port ?? assert.fail();
    await store.execute({ kind: "lease-grant", id: 7n, ttl: 5 });
    const [key, value] = [Buffer.from("order:43/7"), Buffer.from(`web ${process.pid}`)];
    await store.execute({ kind: "put", key, value, lease: 7n });
    await assert.rejects(member.kv.put("key", "value", { timeoutMs: 0 }));
    await prometheus.fires("HoldfastLeaseLost shop", `HoldfastCallsFail shop ${instance}`);
    await names("order:43");
    await prometheus.fires();
  });
}

async function checkProgram(scene: Scene, prometheus: Prometheus, shop: Shop): Promise<void> {
  const [{ member, dir, instance } = assert.fail()] = shop;
  await scene.check("members differ, and a command throws", async () => {
    await assert.rejects(member.do.sell(), /sold out/);
    await member.do.open();
    await prometheus.fires("HoldfastMembersDiffer shop", "HoldfastCommandsThrow shop");
    await member.members.adopt(1);
    await prometheus.fires();
  });
  await scene.check("a schedule has failed, and is overdue", async () => {
    const stop = new AbortController();
    const fail = () => Promise.reject(new Error("No broom"));
    member.schedule("sweep", { everyMs: 1000 }, fail, { attempts: 1, signal: stop.signal });
    await prometheus.fires("HoldfastScheduleFailed shop sweep", "HoldfastOpenFailures shop");
    stop.abort();
    const lasting = ["HoldfastScheduleFailed shop sweep", "HoldfastScheduleOverdue shop sweep"];
    await prometheus.fires(...lasting, "HoldfastOpenFailures shop");
    await member.schedules.dismiss("sweep");
    await prometheus.fires("HoldfastScheduleOverdue shop sweep");
  });
  await scene.check("a wrong clock has made a schedule stuck", async () => {
    const { store } = RunningMember.partsOf(member)?.port ?? assert.fail();
    const after = Date.now() + 3_600_000;
    const record = { createdAt: 0, rules: [], after, next: after + 1000, runs: 0, failedRuns: 0 };
    const key = Buffer.from("\xffonce/\xffschedule/sweep", "latin1");
    await store.execute({ kind: "put", key, value: Buffer.from(JSON.stringify(record)) });
    await prometheus.fires("HoldfastSchedulesStuck shop");
    assert.deepEqual(await member.schedules.repair(), ["sweep"]);
    await prometheus.fires("HoldfastScheduleOverdue shop sweep");
  });
  // This comes late, because a member without its directory stops for good.
  await scene.check("a member has trouble", async () => {
    renameSync(dir, `${dir}.away`);
    await prometheus.fires(
      `HoldfastMemberUnhealthy shop ${instance}`,
      "HoldfastMemberDown shop 1",
      "HoldfastNoSpareVoter shop",
      "HoldfastScheduleOverdue shop sweep",
    );
  });
  await scene.check("a whole cluster is down", async () => {
    await Promise.all(shop.map(({ close }) => close()));
    await prometheus.fires("HoldfastClusterDown shop");
  });
}

async function checkLosses(scene: Scene, prometheus: Prometheus, servers: Servers): Promise<void> {
  const [first = assert.fail(), second = assert.fail(), third = assert.fail()] = servers.all;
  const fires = (...alerts: string[]) => prometheus.fires("HoldfastClusterDown shop", ...alerts);
  /** A member without a leader can't confirm that its backup is current. */
  const alone = (server: Server): string[] =>
    ["NoLeader", "BackupOverdue", "BackupFailing"].map(
      (what) => `Holdfast${what} db ${instanceOf(server)}`,
    );
  const noSpare = "HoldfastNoSpareVoter db";
  await scene.check("a member is paused, or cut off", async () => {
    await servers.withFault(third, "paused", () => fires("HoldfastMemberDown db 3", noSpare));
    await servers.withFault(second, "cut off from its peers", () =>
      fires("HoldfastMemberDown db 2", noSpare, ...alone(second)),
    );
    await fires();
  });
  await scene.check("one member is down, then a majority, then all", async () => {
    await servers.kill(first);
    await fires("HoldfastMemberDown db 1", noSpare);
    await servers.kill(second);
    await fires("HoldfastMemberDown db 1", "HoldfastMemberDown db 2", ...alone(third));
    await servers.kill(third);
    await fires("HoldfastClusterDown db");
  });
}

function instanceOf({ metricsUrl }: Server): string {
  return new URL(metricsUrl).host;
}

/** Members with a nondeterministic machine. They have no server, and serve their own metrics. */
async function openShop(scene: Scene, ports: readonly number[]) {
  const addresses = await freeAddresses(ports.length);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const opening = ports.map(async (port, at) => {
    const id = at + 1;
    const shop = machine({
      state: () => ({ openedBy: 0 }),
      commands: {
        open(state) {
          state.openedBy = id;
        },
        sell(): void {
          throw new TypeError("sold out");
        },
      },
    });
    const dir = join(scene.dir, `shop${id}`);
    // A background check would stop the member whose directory is away.
    const timing = { scrubEveryMs: 0 };
    const member = await open({ id, dir, members, timing, machine: shop, log: QUIET });
    const http = createServer((_, response) => {
      response.writeHead(200, { "content-type": "text/plain" }).end(member.metrics());
    }).listen(port, "127.0.0.1");
    const close = (): Promise<void> => {
      http.close().closeAllConnections();
      return member.close();
    };
    scene.after(close);
    return { member, dir, instance: `127.0.0.1:${port}`, close };
  });
  return await Promise.all(opening);
}
