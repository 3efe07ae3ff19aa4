/** The two guides, and the steps that several of their procedures share. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { eventually } from "@holdfast/testkit";
import { fromEnv } from "holdfast";
import { Guide } from "./guide.ts";
import type { GuideCluster } from "./guide-cluster.ts";
import { everything, type Write } from "./writers.ts";

export const members: Guide = new Guide("members.md");
export const recovery: Guide = new Guide("recovery.md");

/** "Add", which is written for a node 4 that knows member 1. */
export async function add(
  cluster: GuideCluster,
  id: number,
  { known = 1, flags = [] }: { known?: number; flags?: string[] } = {},
): Promise<void> {
  const says = members.section("Add");
  const renumbered = (beginning: string): string =>
    says(beginning).text.replaceAll(/\b[14]\b/g, (old) => String(old === "4" ? id : known));
  await cluster.run([renumbered("holdfast member add"), ...flags].join(" "));
  const [, given] = renumbered("HOLDFAST_ID=").split("=");
  cluster.start(Number(given), { list: cluster.local(renumbered("4=")) });
}

/** "Add", from a cluster of one to three. */
export async function grow(cluster: GuideCluster, first: number): Promise<void> {
  for (const id of [1, 2, 3].filter((other) => other !== first)) {
    cluster.edit(id, { dir: cluster.local(`data/added${id}`) });
    await add(cluster, id, { known: first });
  }
  members.section("Add")("If a member has only itself in its list");
  cluster.edit(first, { list: cluster.servers.list([1, 2, 3]) });
}

/**
 * "Restore a backup" from step 3, for the directory that `restore` or `recover` has announced with
 * this output. Then the first member loses its disk.
 */
export async function goOn(cluster: GuideCluster, output: string): Promise<void> {
  const says = recovery.section("Restore a backup");
  const { servers } = cluster;
  const [, dir = "", number = ""] = /^Wrote (.*): node (\d)/m.exec(output) ?? [];
  const id = Number(number);
  cluster.becomes(output);
  if (id === 1) {
    const words = cluster.local(says("holdfast serve").text).split(" ").slice(1);
    servers.run(id, words.with(words.indexOf("--dir") + 1, dir));
    servers.ids = [id];
    cluster.edit(id, { dir, list: words[words.indexOf("--peers") + 1] ?? "" });
  } else {
    const variables = ["HOLDFAST_ID", "HOLDFAST_MEMBERS", "HOLDFAST_DIR"].map((name) => {
      const { text } = recovery.section("A majority is lost")(name);
      return [name, cluster.local(text.slice(name.length + 1).replaceAll(/\b3\b/g, number))];
    });
    const { id, dir, members = {} } = fromEnv(Object.fromEntries(variables));
    cluster.start(id, { dir, list: `${Object.entries(members).map((one) => one.join("="))}` });
  }
  await cluster.isWhole();
  assert.equal((await everything(servers, id)).revision, cluster.firstRevision);
  says("Restart all clients");
  await cluster.makesProgress(3);
  await grow(cluster, id);
  await cluster.survivesLossOf(id);
}

/** Once each member has a scheduled backup with the last write. */
export async function loseAllDisks(cluster: GuideCluster): Promise<void> {
  const { servers } = cluster;
  await cluster.stopClients();
  const stoppedAt = Date.now();
  for (const id of servers.ids) {
    await eventually(`node ${id} has backed up the last write`, async () => {
      const askedAt = Date.now();
      const text = await (await fetch(`${servers.url(id)}/metrics`)).text();
      const [, age] = /^holdfast_backup_age_seconds (.*)/m.exec(text) ?? [];
      return askedAt - 1000 * Number(age) > stoppedAt;
    });
  }
  for (const id of servers.ids) await cluster.wipe(id);
}

/** The command of "A majority is lost" that writes, for the directory of this member. */
export function recoverCommand(id: number): string {
  const { text } = recovery.section("A majority is lost")("holdfast recover data/node-1 --to");
  return text.replace("node-1", `node-${id}`);
}

/** The first command of "Back up", which asks member 2. */
export function backUp(cluster: GuideCluster): Promise<string> {
  return cluster.run(recovery.section("Back up")("holdfast snapshot save monday.snap"));
}

/**
 * Starts member 2 from an old copy, so that it goes on with 3 without writes that 1 has. Returns
 * the acknowledged writes of both histories, once member 1 has stopped.
 */
export async function diverge(
  cluster: GuideCluster,
): Promise<Record<"ofMember" | "ofCluster", readonly Write[]>> {
  const { servers } = cluster;
  const copy = cluster.local("data/copy");
  await cluster.stopClients();
  const common = cluster.acknowledged();
  await cluster.stop(3, 2);
  cpSync(cluster.dir(2), copy, { recursive: true });
  cluster.start(2);
  await cluster.makesProgress(3);
  await cluster.stopClients();
  await servers.caughtUp(1);
  const ofMember = cluster.acknowledged();
  const { term } = (await servers.status(1)) ?? assert.fail();
  await cluster.stop(1, 2);
  cluster.edit(2, { dir: copy });
  // The guide says that a loss may go unnoticed if its term is used again.
  for (;;) {
    for (const id of [2, 3]) cluster.start(id);
    if (((await servers.status(await servers.leader()))?.term ?? 0) > term) break;
    await cluster.stop(2, 3);
  }
  await cluster.makesProgress(ofMember.length);
  await cluster.stopClients();
  cluster.start(1);
  assert.match(await servers.failure(1), /The cluster has lost committed entries/);
  const later = cluster.acknowledged().filter((write) => !ofMember.includes(write));
  return { ofMember, ofCluster: [...common, ...later] };
}
