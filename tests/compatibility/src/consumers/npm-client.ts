/** The npm package etcd3, while servers fail. */

import assert from "node:assert/strict";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { checkFaults, FEW_CASES } from "./faults.ts";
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
  await faults(scene, servers);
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

/** With its defaults, the client would stay with a server that is silent or has no leader. */
async function faults(scene: Scene, servers: Servers): Promise<void> {
  const pickAny = { loadBalancingConfig: [{ pick_first: { shuffleAddressList: true } }] };
  const grpcOptions = {
    "grpc.service_config": JSON.stringify(pickAny),
    "grpc.keepalive_time_ms": 5000,
    "grpc.keepalive_timeout_ms": 2000,
    callInvocationTransformer(call: { metadata: { set(name: string, value: string): void } }) {
      call.metadata.set("hasleader", "true");
      return call;
    },
  };
  const client = new Etcd3({
    // As one target, of which gRPC takes an address that answers. Given a list, the client may
    // choose the silent server again, and wait for its handshake without a time limit.
    hosts: `ipv4:${servers.addresses.join()}`,
    grpcOptions,
  });
  try {
    const seen: string[] = [];
    const watcher = await client.watch().key("change").create();
    watcher.on("put", ({ value }) => seen.push(String(value)));
    await checkFaults(scene, servers, FEW_CASES, async (change, sound) => {
      await servers.put(sound, "change", change);
      await scene.processes.until(`the watch has ${change}`, () => seen.includes(change));
    });
  } finally {
    client.close();
  }
}
