/** The pages about members and recovery, and the steps that several of their procedures share. */

import assert from "node:assert/strict";
import { cpSync, renameSync, rmSync } from "node:fs";
import { eventually } from "@holdfast/testkit";
import { fromEnv } from "holdfast";
import { Guide } from "./guide.ts";
import type { GuideCluster } from "./guide-cluster.ts";
import { everything, type Write } from "./writers.ts";

export const members: Guide = new Guide("members.md");
export const recovery: Guide = new Guide("recovery.md");
export const backups: Guide = new Guide("backups.md");

/** "Add", which is written for a member 4. With `known`, its list has only one other member. */
export async function add(
  cluster: GuideCluster,
  id: number,
  { known, flags = [] }: { known?: number; flags?: string[] } = {},
): Promise<void> {
  const says = members.section("Add");
  const renumbered = (text: string): string =>
    text.replaceAll(/\b[14]\b/g, (old) => String(old === "4" ? id : (known ?? old)));
  const command = says("holdfast member add");
  const isAsShown = id === 4 && flags.length === 0;
  await cluster.run(isAsShown ? command : [renumbered(command.text), ...flags].join(" "));
  const list = known === undefined ? valueIn(says("HOLDFAST_MEMBERS=").text) : says("4=").text;
  const given = valueIn(renumbered(says("HOLDFAST_ID=").text));
  cluster.start(Number(given), { list: cluster.local(renumbered(list)) });
}

/** "Add", from a cluster of one to three. */
export async function grow(cluster: GuideCluster, first: number): Promise<void> {
  for (const id of [1, 2, 3].filter((other) => other !== first)) {
    cluster.edit(id, { dir: cluster.path(`added${id}`) });
    await add(cluster, id, { known: first });
  }
  members.section("Add")("Put the same list");
  cluster.edit(first, { list: cluster.servers.list([1, 2, 3]) });
}

/**
 * "A majority is lost" from step 4, for the directory that `recover` has announced with this
 * output. Then the recovered member loses its disk.
 */
export async function goOn(cluster: GuideCluster, output: string): Promise<void> {
  const says = recovery.section("A majority is lost");
  const { servers } = cluster;
  const { id } = announcedIn(output);
  cluster.becomes(output);
  for (const beginning of ["mv /var/lib/app/data ", "mv /var/lib/app/recovered "]) {
    const { text } = says(beginning);
    const [, from = "", to = ""] = cluster.local(text.replace("/data", `/data-${id}`)).split(" ");
    renameSync(from, to);
  }
  says("Give the other members empty directories");
  for (const other of [1, 2, 3]) {
    if (other !== id) rmSync(servers.dir(other), { recursive: true, force: true });
    cluster.start(other, { list: servers.list([1, 2, 3]) });
  }
  await cluster.isWhole();
  assert.equal((await everything(servers, id)).revision, cluster.firstRevision);
  says("Restart every Node program");
  await cluster.survivesLossOf(id);
}

/**
 * "Begin with one member" from step 3, for the directory that `restore` or `recover` has announced
 * with this output. With a machine, that member is the server of the page. Then it loses its disk.
 */
export async function beginAlone(
  cluster: GuideCluster,
  output: string,
  { hasMachine = false } = {},
): Promise<void> {
  const says = backups.section("Begin with one member");
  const { servers } = cluster;
  const { id, dir } = announcedIn(output);
  cluster.becomes(output);
  if (!hasMachine) {
    const variables = ["HOLDFAST_ID", "HOLDFAST_MEMBERS"].map((name) => {
      return [name, cluster.local(valueIn(says(name).text).replaceAll(/\b1\b/g, String(id)))];
    });
    const settings = fromEnv({ ...Object.fromEntries(variables), HOLDFAST_DIR: dir });
    const list = Object.entries(settings.members ?? {}).map((one) => one.join("="));
    cluster.start(settings.id, { dir, list: list.join() });
  } else {
    const words = cluster.local(says("holdfast serve").text).split(" ").slice(1);
    // All servers of this cluster get the machine of the test, in place of that of the page.
    assert.equal(words.at(-2), "--machine");
    // The test reads and writes through a client port, which the server of the page doesn't need.
    servers.run(id, [...words.slice(0, -2), `--client=${servers.url(id)}`]);
    servers.ids = [id];
    cluster.edit(id, { dir, list: words[words.indexOf("--peers") + 1] ?? "" });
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
  const { text } = recovery.section("A majority is lost")("holdfast recover /var/lib/app/data --");
  return text.replace("/data", `/data-${id}`);
}

/** The first command of "Take a backup by hand", which asks member 2. */
export function backUp(cluster: GuideCluster): Promise<string> {
  return cluster.run(backups.section("Take a backup by hand")("holdfast snapshot save"));
}

/**
 * Starts member 2 from an old copy, so that it goes on with 3 without writes that 1 has. Returns
 * the acknowledged writes of both histories, once member 1 has stopped.
 */
export async function diverge(
  cluster: GuideCluster,
): Promise<Record<"ofMember" | "ofCluster", readonly Write[]>> {
  const { servers } = cluster;
  const copy = cluster.path("copy");
  await cluster.stopClients();
  const common = cluster.acknowledged();
  await cluster.stop(3, 2);
  cpSync(cluster.dir(2), copy, { recursive: true });
  cluster.start(2);
  // A loss goes unnoticed if the cluster gets past the lost entries in the same term. The old copy
  // may use this term again, and its members write about 20 entries of their own at each start.
  await cluster.makesProgress(120);
  await cluster.stopClients();
  await servers.caughtUp(1);
  const ofMember = cluster.acknowledged();
  const { term } = (await servers.status(1)) ?? assert.fail();
  await cluster.stop(1, 2);
  cluster.edit(2, { dir: copy });
  // For the same reason, the clients write again only in a later term.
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

/** The value of a line such as `NAME=value`. */
export function valueIn(setting: string): string {
  return /=(\S+)/.exec(setting)?.[1] ?? assert.fail(setting);
}

function announcedIn(output: string): { readonly id: number; readonly dir: string } {
  const [, dir = "", id] = /^Wrote (.*): member (\d)/m.exec(output) ?? assert.fail(output);
  return { id: Number(id), dir };
}
