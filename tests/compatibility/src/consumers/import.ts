/** `holdfast import` from a real etcd that is written to, and `make-mirror` as the way back. */

import assert from "node:assert/strict";
import { CLI, freeAddresses } from "@holdfast/testkit";
import { Ctl } from "./ctl.ts";
import type { Scene } from "./scene.ts";
import { Servers } from "./servers.ts";

export async function runImport(scene: Scene): Promise<void> {
  const servers = await new Servers(scene).found(3);
  const ours = Ctl.at(scene, servers.addresses);
  const source = await startEtcd(scene, "source");
  const etcd = Ctl.at(scene, [source]);
  const lease = (await etcd.ok("lease grant 600")).split(" ")[1];
  for (const key of ["a", "b", "c"]) await etcd.ok(`put ${key} old`);
  await etcd.ok(`put leased v --lease=${lease}`);
  const all = "get a --from-key";
  await scene.check("it copies, and follows through the loss of our leader", async () => {
    const flags = ["--from", `http://${source}`, "--to", servers.urls.join()];
    scene.processes.start("import", [process.execPath, CLI, "import", ...flags]);
    await ours.until(all, /leased/);
    await servers.withoutLeader(() => etcd.ok("put a new"));
    await etcd.ok("del b");
    await scene.processes.stop("import", "SIGINT");
    assert.equal(await ours.ok(all), await etcd.ok(all));
    await ours.ok(`lease timetolive ${lease} --keys`, /attached keys\(\[leased\]\)/);
  });
  await scene.check("our revision is above etcd's, where a watch can't resume", async () => {
    const revision = await etcd.revision();
    assert.ok((await ours.revision()) > revision);
    await ours.fails(`watch a --rev=${revision + 1}`, /compacted/);
  });
  await scene.check("make-mirror is the way back", async () => {
    const address = await startEtcd(scene, "target");
    ours.start("mirror", `make-mirror ${address}`);
    await ours.ok("put z last");
    const target = Ctl.at(scene, [address]);
    await target.until(all, /last/);
    assert.equal(await target.ok(all), await ours.ok(all));
  });
}

/** Resolves with its address for clients. */
async function startEtcd(scene: Scene, name: string): Promise<string> {
  const [address = ""] = await freeAddresses(1);
  const flags = [
    `--data-dir=${name}`,
    `--listen-client-urls=http://${address}`,
    `--advertise-client-urls=http://${address}`,
    "--listen-peer-urls=http://127.0.0.1:0",
  ];
  scene.processes.start(name, ["etcd", ...flags], {
    cwd: scene.dir,
    env: { PATH: process.env["PATH"] },
  });
  await Ctl.at(scene, [address]).until("endpoint health", /is healthy/);
  return address;
}
