/** The npm package etcd3, while the leader is killed. */

import assert from "node:assert/strict";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import type { Scene } from "./scene.ts";
import { Servers } from "./servers.ts";
import { loseLeaderUnderLoad } from "./under-load.ts";

export async function runNpmClient(scene: Scene): Promise<void> {
  const servers = await new Servers(scene).found(3);
  const client = new Etcd3({ hosts: servers.urls });
  try {
    await scene.check("keys, transactions, leases, locks", () => basics(client));
    await scene.check("no write or event is lost with the leader", () =>
      loss(scene, servers, client),
    );
  } finally {
    client.close();
  }
}

async function basics(client: Etcd3): Promise<void> {
  await client.put("a/1").value("one");
  const swap = () => client.if("a/1", "Value", "==", "one").then(client.put("a/1").value("two"));
  assert.equal((await swap().commit()).succeeded, true);
  assert.equal((await swap().commit()).succeeded, false);
  const lease = client.lease(60);
  await lease.put("a/2").value("leased");
  assert.deepEqual(await client.getAll().prefix("a/").strings(), { "a/1": "two", "a/2": "leased" });
  await lease.revoke();
  assert.equal(await client.get("a/2").string(), null);
  const lock = await client.lock("door").acquire();
  await assert.rejects(client.lock("door").acquire(), EtcdLockFailedError);
  await lock.release();
}

async function loss(scene: Scene, servers: Servers, client: Etcd3): Promise<void> {
  const seen: string[] = [];
  const watcher = await client.watch().prefix("n/").create();
  watcher.on("put", ({ mod_revision: revision }) => seen.push(revision));
  const acknowledged = await loseLeaderUnderLoad(scene, servers, async (nth) => {
    const put = client.put(`n/${nth}`).value("v").exec();
    return (await put.catch(() => undefined))?.header.revision;
  });
  const last = String(Math.max(...acknowledged.map(Number)));
  await scene.processes.until("the watch has the last write", () => seen.includes(last));
  assert.deepEqual(
    acknowledged.filter((revision) => !seen.includes(revision)),
    [],
  );
  // Nothing else has changed keys meanwhile.
  assert.deepEqual(
    seen.map(Number),
    seen.map((_, at) => Number(seen[0]) + at),
  );
}
