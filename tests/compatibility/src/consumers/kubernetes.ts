/** Kubernetes on three members with mutual TLS. Its watch cache would hide much of the store. */

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { CertificateAuthority, CLI } from "@holdfast/testkit";
import { Ctl } from "./ctl.ts";
import { ALL_CASES, checkFaults } from "./faults.ts";
import { KubeApi, type KubeWatch } from "./kube-api.ts";
import { customResources, deployment, expiringEvent } from "./kubernetes-objects.ts";
import type { Scene } from "./scene.ts";
import { Servers } from "./servers.ts";
import { loseLeaderUnderLoad } from "./under-load.ts";

const MAPS = "/api/v1/namespaces/default/configmaps";

/** What kubeadm adds to the addresses and certificates. */
const KUBEADM = [
  "--snapshot-count=10000",
  "--watch-progress-notify-interval=5s",
  "--feature-gates=InitialCorruptCheck=true",
];

export async function runKubernetes(scene: Scene, bin: string, hasCache: boolean): Promise<void> {
  const authority = new CertificateAuthority(scene.dir);
  const servers = await new Servers(scene, { authority, flags: KUBEADM }).found(3);
  const flags = [
    `--etcd-servers=${servers.urls.join()}`,
    `--watch-cache=${hasCache}`,
    "--etcd-compaction-interval=20s",
    "--event-ttl=5s",
  ];
  const kube = new KubeApi(scene, { bin, authority, flags });
  await scene.check("the API server starts", () => kube.start());
  await kube.until("/api/v1/namespaces/default", 200);
  const first = (await kube.list(MAPS)).metadata.resourceVersion;
  await scene.check("create, conflict, watch", () => changes(scene, kube, first));
  await scene.check("paged lists", () => pages(kube));
  if (hasCache) await scene.check("consistent lists come from the cache", () => progress(kube));
  await faults(scene, kube, servers);
  await scene.check("custom resources", () => customResources(kube));
  await scene.check("events expire", () => expiringEvent(kube));
  await scene.check("a Deployment gets its pods", () => deployment(scene, kube));
  await scene.check("no event is missed when the leader is killed", () =>
    loss(scene, kube, servers),
  );
  await scene.check("410 after a compaction", () =>
    kube.until(`${MAPS}?resourceVersion=${first}&resourceVersionMatch=Exact`, 410),
  );
  await scene.check("a restore from a backup", () => restore(scene, kube, servers, authority));
  await scene.check("205 objects of 1 MB, and a restart of everything", async () => {
    const data = { text: "x".repeat(1e6) };
    for (let at = 0; at < 205; at++)
      await kube.expect(201, "POST", MAPS, { ...named(`big-${at}`), data });
    await kube.kill();
    for (const server of servers.all) await servers.kill(server);
    for (const server of servers.all) servers.restart(server);
    await servers.ready();
    await kube.start();
    const { items } = await kube.list(MAPS);
    assert.equal(items.filter(({ metadata }) => metadata.name.startsWith("big-")).length, 205);
    assert.deepEqual((await kube.expect(200, "GET", `${MAPS}/big-204`)).data, data);
  });
}

function named(name: string): object {
  return { metadata: { name } };
}

async function changes(scene: Scene, kube: KubeApi, after: string): Promise<void> {
  const { events, stop } = await kube.watch(MAPS, after);
  const created = await kube.expect(201, "POST", MAPS, named("one"));
  await kube.expect(409, "POST", MAPS, named("one"));
  await kube.expect(200, "PUT", `${MAPS}/one`, { ...created, data: { a: "1" } });
  await kube.expect(409, "PUT", `${MAPS}/one`, { ...created, data: { a: "2" } });
  await kube.expect(200, "DELETE", `${MAPS}/one`);
  await scene.processes.until("the watch has all changes", () => events.length >= 3);
  stop();
  assert.deepEqual(
    events.map(({ type, object }) => [type, object.data?.["a"]]),
    [
      ["ADDED", undefined],
      ["MODIFIED", "1"],
      ["DELETED", "1"],
    ],
  );
}

/** All pages show the revision of the first one. */
async function pages(kube: KubeApi): Promise<void> {
  for (let at = 10; at < 35; at++) await kube.expect(201, "POST", MAPS, named(`page-${at}`));
  const sizes: (number | undefined)[][] = [];
  for (let next: string | undefined = ""; next !== undefined; ) {
    const { items, metadata } = await kube.list(`${MAPS}?limit=10&continue=${next}`);
    await kube.expect(201, "POST", MAPS, named(`page-later-${sizes.length}`));
    sizes.push([items.length, metadata.remainingItemCount]);
    next = metadata.continue;
  }
  assert.deepEqual(sizes, [
    [10, 15],
    [10, 5],
    [5, undefined],
  ]);
}

/** The cache of a quiet resource learns only from a progress request that it is up to date. */
async function progress(kube: KubeApi): Promise<void> {
  await kube.expect(201, "POST", MAPS, named("progress"));
  await kube.list("/api/v1/namespaces/default/secrets");
  const reads = (await kube.until("/metrics", 200)).match(
    /^apiserver_watch_cache_consistent_read_total.*"secrets".*/gm,
  );
  assert.match(String(reads), /fallback="false".*success="true"/);
  assert.doesNotMatch(String(reads), /fallback="true"/);
}

async function faults(scene: Scene, kube: KubeApi, servers: Servers): Promise<void> {
  let watch: KubeWatch | undefined;
  await checkFaults(scene, servers, ALL_CASES, async (change) => {
    // A call that goes to the faulty server may fail and still be applied.
    const exists = async (): Promise<boolean> =>
      [201, 409].includes((await kube.send("POST", MAPS, named(change))).status);
    await scene.processes.until(`${change} exists`, exists, 500);
    const isSeen = async (): Promise<boolean> => {
      // Like a controller, it begins again when the API server has ended the watch.
      if (watch?.isOver() !== false) watch = await kube.watch(MAPS, "0").catch(() => undefined);
      return watch?.events.some(({ object }) => object.metadata.name === change) === true;
    };
    await scene.processes.until(`the watch has ${change}`, isSeen, 500);
  });
  watch?.stop();
}

async function loss(scene: Scene, kube: KubeApi, servers: Servers): Promise<void> {
  const { events, stop } = await kube.watch(MAPS, (await kube.list(MAPS)).metadata.resourceVersion);
  const acknowledged = await loseLeaderUnderLoad(scene, servers, async (nth) => {
    const { status } = await kube.send("POST", MAPS, named(`load-${nth}`));
    return status === 201 ? `load-${nth}` : undefined;
  });
  await kube.expect(201, "POST", MAPS, named("load-last"));
  const seen = (): string[] => events.map(({ type, object }) => `${type} ${object.metadata.name}`);
  await scene.processes.until("the watch has the last one", () =>
    /load-last|ERROR/.test(String(seen())),
  );
  stop();
  const stored = (await kube.list(MAPS)).items.map(({ metadata }) => metadata.name);
  const expected = stored.filter((name) => name.startsWith("load-")).map((name) => `ADDED ${name}`);
  assert.deepEqual(seen().sort(), expected.sort());
  assert.deepEqual(
    acknowledged.filter((name) => !stored.includes(name)),
    [],
  );
}

/** The API server goes on running, and must notice that what it knows is gone. */
async function restore(
  scene: Scene,
  kube: KubeApi,
  servers: Servers,
  authority: CertificateAuthority,
): Promise<void> {
  const [first = assert.fail(), ...others] = servers.all;
  const { certificateFile, keyFile, caFile } = authority.sign("operator");
  const tls = [`--cert=${certificateFile}`, `--key=${keyFile}`, `--cacert=${caFile}`];
  const ctl = Ctl.at(scene, [first.clientUrl]).with(...tls);
  await kube.expect(201, "POST", MAPS, named("saved"));
  await ctl.ok("snapshot save backup");
  const lost = await kube.expect(201, "POST", MAPS, named("lost"));
  for (const server of servers.all) {
    await servers.kill(server);
    rmSync(servers.dirOf(server), { recursive: true });
  }
  const restored = await scene.run(process.execPath, [
    CLI,
    "snapshot",
    "restore",
    "backup",
    first.name,
  ]);
  assert.ok(restored.isOk, restored.output);
  servers.start(first, `${first.name}=${first.peerUrl}`, "new");
  await servers.ready([first]);
  for (const other of others) {
    const added = await ctl.ok(`member add ${other.name} --peer-urls=${other.peerUrl}`);
    servers.start(other, /ETCD_INITIAL_CLUSTER="(.*)"/.exec(added)?.[1] ?? "", "existing");
    await servers.ready([other]);
  }
  // With the version 0, it answers from its cache.
  await kube.until(`${MAPS}/lost?resourceVersion=0`, 404);
  await kube.until(`${MAPS}/saved?resourceVersion=0`, 200);
  const { metadata } = await kube.expect(201, "POST", MAPS, named("lost"));
  assert.ok(Number(metadata.resourceVersion) > Number(lost.metadata.resourceVersion));
}
