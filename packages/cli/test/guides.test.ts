/**
 * Follows docs/guide/members.md, recovery.md and the restores of the manual on servers under load,
 * with the commands that are written there, and compares their output with the pages. After each
 * procedure one more disk is lost, and no acknowledged write may be.
 */

import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, renameSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, startCli, tmpDir } from "@holdfast/testkit";
import { connect, type OpenOptions, open, share } from "holdfast";
import { assertShown, hasMessage } from "./guide.ts";
import { GuideCluster } from "./guide-cluster.ts";
import { GuideReplicas } from "./guide-replicas.ts";
import {
  add,
  backUp,
  backups,
  beginAlone,
  diverge,
  goOn,
  grow,
  loseAllDisks,
  members,
  recoverCommand,
  recovery,
} from "./guide-steps.ts";
import { holdfast, runHere } from "./in-process.ts";
import { serveHere } from "./server-here.ts";
import { counter } from "./spin-machine.ts";
import { contentsOf, flipBitIn } from "./store-scenes.ts";
import { everything } from "./writers.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const MACHINE = ["--machine", fileURLToPath(new URL("spin-machine.js", import.meta.url))];
/** Without snapshots, damage to the log costs entries. */
const WHOLE_LOG = { flags: ["--snapshot-entries=0"] };
const AsyncFunction = (async () => {}).constructor as FunctionConstructor;
/** The scenes mostly wait for timers. */
const TOGETHER = { concurrency: 4 };

// A dozen servers share this process and keep restarting, so it saves the CPU time of their TLS
// handshakes. The replicas, which have processes of their own, use a secret.
process.env["HOLDFAST_SECRET"] = "none";

describe("recovery.md", TOGETHER, () => {
  test("a command that never returns is dropped, and what came before is kept", async (t) => {
    const says = recovery.section("A command never returns");
    const cluster = await GuideCluster.open(t, { runner: startCli, flags: MACHINE });
    const { servers } = cluster;
    await cluster.stopClients();
    const leader = await servers.leader();
    const client = await connect({ members: [servers.peerAddress(leader)], machine: counter, log });
    await client.do.add(5);
    const call = assert.rejects(client.do.spin(Number.POSITIVE_INFINITY));
    await servers.prints(leader, /hasn't returned/).finally(() => void client.close());
    await call;
    const [, entry = ""] = /\(entry (\d+)\)/.exec(servers.output(leader)) ?? [];
    const report = says("holdfast: ").text.replace("/data", `/data-${leader}`);
    assert.ok(hasMessage(servers.output(leader), cluster.local(report)), servers.output(leader));

    says("Stop all members");
    for (const id of servers.ids) await servers.crash(id);
    const shown = says("holdfast recover");
    const dryRun = shown.text.replace("253", entry);
    const plan = await cluster.run(dryRun);
    assertShown(shown, plan, (text) => text);
    assert.match(plan, /Entry \d+ is: .*spin.*Nothing was written/s);
    servers.runner = serveHere;
    await goOn(cluster, await cluster.run(`${dryRun} ${says("--to").text}`));
    await using next = await connect({ members: [servers.peerAddress(1)], machine: counter, log });
    assert.equal(await next.ask.total(), 5);
  });

  test("a key whose value is lost is put again, and the compaction ends the damage", async (t) => {
    const says = recovery.section("A value is damaged");
    const dir = tmpDir(t);
    await using cluster = await open({ dir, cacheBytes: 0, log });
    const { kv } = cluster;
    await kv.put("lost", "<lost>".padEnd(1000));
    // The store gets packs at 32 MiB, and the older snapshots must have that pack too.
    for (let nth = 0; nth < 70; nth++)
      await kv.put(`large/${nth}`, new Uint8Array(1e6), { timeoutMs: 60_000 });
    flipBitIn(dir, /\.pack$/, "<lost>");
    await assert.rejects(kv.get("lost"), { reason: "unreadable" });
    assert.match(cluster.explain().join(), /can't read the value of "lost"/);

    says("Put the key again");
    await kv.put("lost", "found");
    says("Compact the history");
    const [, revision] = /compact to revision (\d+)/.exec(cluster.explain().join()) ?? [];
    await kv.compact(Number(revision));

    const isSetAside = () => readdirSync(dir).some((name) => name.endsWith(".pack.damaged"));
    await eventually("the pack is written again", isSetAside);
    assert.doesNotMatch(cluster.explain().join(), /can't read/);
    assert.equal((await kv.get("large/0"))?.bytes.length, 1e6);
  });

  test("a backup under load has every write that was acknowledged before, and becomes a new cluster", async (t) => {
    const says = backups.section("Begin with one member");
    const cluster = await GuideCluster.open(t, { flags: [...MACHINE, "--snapshot-entries=50"] });
    await cluster.makesProgress(100);
    const [before, load] = [cluster.acknowledged(), cluster.makesProgress()];
    await backUp(cluster);
    await load;
    await cluster.run(backups.section("Take a backup by hand")("holdfast snapshot verify"));
    await cluster.run(backups.section("Take a backup by hand")("holdfast snapshot inspect"));

    says("Stop the old cluster");
    await cluster.stopClients();
    await cluster.stop(1, 2, 3);
    cluster.keepsOnly(before);
    const output = await cluster.run(says("holdfast snapshot restore"));
    const { text: look } = backups.section("Test a backup")("const restored");
    const program = cluster.local(look.replace("scratch", "restored"));
    const printed: unknown[] = [];
    const quietly = (options: OpenOptions<object, object, object>) => share({ ...options, log });
    const console = { log: (total: unknown) => printed.push(total) };
    await new AsyncFunction("share", "counter", "console", program)(quietly, counter, console);
    assert.deepEqual(printed, [0]);
    await beginAlone(cluster, output, { hasMachine: true });
  });

  test("all three disks are lost twice, and scheduled backups have every acknowledged write", async (t) => {
    const says = backups.section("Restore the cluster");
    const to = tmpDir(t);
    const here = (text: string): string => text.replaceAll("/backups/app", to);
    const flags = [`--backup-dir=${to}`, "--backup-every-ms=900", "--backup-keep=2"];
    const cluster = await GuideCluster.open(t, { runner: startCli, flags });
    const { servers } = cluster;
    const list = servers.list([1, 2, 3]);
    const { clusterId } = (await servers.status(1)) ?? assert.fail();
    await loseAllDisks(cluster);

    // A program has founded a new cluster without the backups, and now backs it up beside them.
    const dir = tmpDir(t);
    await (await share({ dir, log })).close();
    const program = `${here(backups.section("Change the schedule")("const").text)} return cluster;`;
    const again = (options: OpenOptions<object, object, object>) => share({ ...options, dir, log });
    const backupsIn = (): string[] => readdirSync(to).filter((name) => name.endsWith(".snap"));
    const earlier = backupsIn();
    const empty = await new AsyncFunction("share", program)(again);
    await eventually("it has a backup", () => backupsIn().some((name) => !earlier.includes(name)));
    await empty.close();

    const chosen = `--cluster ${clusterId}`;
    cluster.becomes(await cluster.run(`${here(says("holdfast snapshot restore").text)} ${chosen}`));
    for (const id of [1, 2, 3]) cluster.start(id, { list });
    await cluster.survivesLossOf(2);

    const { pairs } = await everything(servers, 1);
    await loseAllDisks(cluster);
    for (const id of servers.ids) {
      servers.run(id, [...servers.commandLine(id, cluster.dir(id), list), "--backup-restore"]);
    }
    for (const id of servers.ids) assert.deepEqual((await everything(servers, id)).pairs, pairs);
  });

  test("the snapshot in a directory is restored, with revisions that don't rely on the clock", async (t) => {
    const cluster = await GuideCluster.open(t, { count: 1 });
    const before = cluster.acknowledged();
    const { applied } = (await cluster.servers.status(1)) ?? assert.fail();
    await eventually("there is a snapshot", async () => {
      await cluster.makesProgress();
      return ((await cluster.servers.status(1))?.snapshot?.index ?? 0) >= applied;
    });
    await cluster.stopClients();
    await cluster.stop(1);
    await cluster.run(backups.section("Take a backup by hand")("holdfast snapshot save /"));
    cluster.keepsOnly(before);

    const restore = backups.section("Begin with one member")("holdfast snapshot restore");
    const flag = backups.section("Revisions and tokens")("--revision");
    await beginAlone(cluster, await cluster.run(`${restore.text} ${flag.text} 5000`));
    assert.equal(cluster.firstRevision, 5000);
  });

  test("the last of three nodes becomes a new cluster, with every acknowledged write", async (t) => {
    const says = recovery.section("A majority is lost");
    const cluster = await GuideCluster.open(t);
    await cluster.makesProgress(40);
    await cluster.stopClients();
    await cluster.servers.caughtUp(1);
    says("Stop all members");
    for (const id of [1, 2, 3]) await cluster.servers.crash(id);
    const needless = await cluster.attempt(`holdfast recover ${cluster.dir(1)} ${cluster.dir(2)}`);
    assert.equal(needless.code, 1);
    assert.match(
      needless.stderr,
      /No recovery is needed: a majority can start \(members 1 and 2\)/,
    );

    for (const id of [2, 3]) await cluster.wipe(id);
    const before = contentsOf(cluster.dir(1));
    await cluster.run(says("holdfast recover"));
    const unconfirmed = await cluster.run(recoverCommand(1).replace(" --confirm", ""));
    assert.match(unconfirmed, /\nNothing was written/);
    assert.ok(!existsSync(cluster.path("recovered")));
    await goOn(cluster, await cluster.run(says("holdfast recover /var/lib/app/data --")));
    assert.deepEqual(contentsOf(cluster.path("old")), before, "the old directory stays as it is");
  });

  test("a lone member with a damaged value keeps every other key, or repairs the bit", async (t) => {
    const says = recovery.section("Files are damaged");
    const home = tmpDir(t);
    const at = (name: string): string => join(home, name);
    const dir = at("node-1");
    const logo = "a picture".padEnd(200, ".");
    {
      // Only a store above 64 MiB has a checksum for each value.
      await using member = await open({ dir: at("first"), log });
      await member.kv.put("images/logo", logo);
      for (let nth = 0; nth < 68; nth++) await member.kv.put(`${nth}`, "x".repeat(1_000_000));
      await holdfast("snapshot save", at("all.snap"), "--dir", at("first"));
    }
    // The log of a restored member has no copy of the value.
    await holdfast("snapshot restore", at("all.snap"), dir);
    await (await open({ dir, log })).close();
    flipBitIn(dir, /\.snap$/, logo);
    const command = says("holdfast recover");
    const local = (text: string): string => text.replaceAll("/var/lib/app/data", dir);

    const { stdout } = await runHere(local(command.text).split(" ").slice(1));

    assertShown(command, stdout, local);
    const repair = recovery.section("Flipped bits")("--repair-bits");
    for (const [{ text: flag }, kept] of [[says("--drop-damaged")], [repair, logo]] as const) {
      const to = at(`recovered${flag}`);
      await holdfast("recover", dir, flag, "--to", to, "--confirm");
      await using member = await open({ dir: to, log });
      assert.equal((await member.kv.get("images/logo"))?.value, kept);
      assert.equal((await member.kv.get("67"))?.value, "x".repeat(1_000_000));
    }
  });

  test("the files that the last node has set aside become a new cluster, with its number", async (t) => {
    const cluster = await GuideCluster.open(t, WHOLE_LOG);
    const before = cluster.acknowledged();
    await cluster.makesProgress();
    await cluster.stopClients();
    await cluster.servers.caughtUp(3);
    const { key } = cluster.acknowledged().reduce((a, b) => (a.endedAt > b.endedAt ? a : b));
    for (const id of [1, 2]) await cluster.wipe(id);
    await cluster.stop(3);
    flipBitIn(cluster.dir(3), /^wal-/, `value of ${key}`);
    cluster.start(3);
    await cluster.servers.prints(3, /sets its data aside/);
    await cluster.stop(3);

    cluster.keepsOnly(before);
    const { text: flag } = recovery.section("A majority is lost")("--lost");
    await beginAlone(cluster, await cluster.run(`${recoverCommand(3)} ${flag}`));
  });

  test("H13 a node with a truncated log keeps the old files, and joins again", async (t) => {
    const inspect = recovery.section("A member doesn't start")("holdfast wal inspect");
    const cluster = await GuideCluster.open(t, WHOLE_LOG);
    await cluster.servers.caughtUp(1);
    await cluster.servers.crash(1);
    await cluster.run(inspect);
    const newest = readdirSync(cluster.dir(1)).findLast((name) => name.endsWith(".log")) ?? "";
    const file = join(cluster.dir(1), newest);
    truncateSync(file, Math.floor(statSync(file).size / 2));
    assert.ok((await cluster.attempt(inspect.text)).stdout.includes(`damaged at ${newest}`));

    cluster.start(1);
    await cluster.servers.prints(
      1,
      /sets its data aside and joins again as a new member: Write-ahead log damaged/,
    );
    assert.ok(existsSync(`${file}.lost`));
    await cluster.survivesLossOf(2);
  });

  test("all directories and addresses can change while the cluster is down", async (t) => {
    recovery.section("Recover a cluster");
    recovery.section("Bring a majority back");
    const cluster = await GuideCluster.open(t);
    await cluster.stop(1, 2, 3);
    await cluster.servers.move();
    for (const id of [1, 2, 3]) {
      const dir = cluster.path(`moved${id}`);
      renameSync(cluster.dir(id), dir);
      cluster.start(id, { dir, list: cluster.servers.list([1, 2, 3]) });
    }
    await cluster.survivesLossOf(1);
  });
});

describe("members.md", TOGETHER, () => {
  const skip = process.platform !== "linux" && "only Linux has all of 127.0.0.0/8";
  const ips = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];

  test("a replica without a name prints holdfast init, which works once", async (t) => {
    const command = members.section("The first start")("holdfast init");
    const { text: init } = command;
    const replicas = await GuideReplicas.at(t, ["127.0.0.1"]);
    assert.match((await replicas.run(init)).stderr, /^holdfast init: No replica answers at /);
    await replicas.start().prints(new RegExp(`run \`${init}\` once`));
    assertShown(command, (await replicas.run(init)).stdout, (text) => replicas.local(text));
    const again = await replicas.run(init);
    assert.equal(again.code, 1);
    assert.match(again.stderr, /^holdfast init: This replica belongs to a cluster already/);
    assert.match(await replicas.succeeds("holdfast member list"), /^\d{4} .* 127\.0\.0\.1:/m);
  });

  test("three replicas go back to one", { skip }, async (t) => {
    members.section("Scaling");
    const says = members.section("Other numbers of voters");
    const replicas = await GuideReplicas.at(t, ips);
    const [first, second, third] = [replicas.start(0), replicas.start(1), replicas.start(2)];
    await replicas.succeeds("holdfast put color blue");
    await third.kill("SIGTERM");
    for (const id of [3, 2]) {
      const { text: remove } = says(`holdfast member remove ${id}`);
      const voting = new RegExp(`^${id} +(leader|voter|leaving)`, "m");
      // A removal whose outcome is unknown may have been made.
      const isRemoved = async (): Promise<boolean> =>
        (await replicas.run(remove)).code === 0 ||
        !voting.test(await replicas.succeeds("holdfast member list"));
      await eventually(remove, isRemoved, 1000);
    }
    await first.prints(/admits member 2 at \S+ as a learner/);
    await second.kill("SIGTERM");
    assert.match(await replicas.succeeds("holdfast get color"), /^blue/);
  });

  test("a cluster moves from a list to one name by a rolling restart", { skip }, async (t) => {
    members.section("Move from a list");
    const replicas = await GuideReplicas.at(t, ips);
    const servers = ips.map((_, ordinal) => replicas.startWithList(ordinal));
    await Promise.all(servers.map((server) => server.prints(/listens for clients/)));
    await replicas.succeeds("holdfast put color blue");
    const refusal = await replicas.run(`holdfast init --members ${replicas.addresses[0]}`);
    assert.match(refusal.stderr, /has a list of members, so it needs no holdfast init/);
    for (const [ordinal, server] of servers.entries()) {
      await server.kill("SIGTERM");
      await replicas.start(ordinal).prints(/listens for clients/);
    }
    assert.match(await replicas.succeeds("holdfast get color"), /^blue/);
    const status = await replicas.succeeds("holdfast status");
    for (const address of replicas.addresses) assert.ok(status.includes(address), status);
  });

  test("a node is added, removed, and added again with its old directory", async (t) => {
    const cluster = await GuideCluster.open(t);
    await cluster.run(members.section("Dry run")("holdfast member add"));
    await cluster.run(members.section("Add, remove and replace members")("holdfast member list"));
    members.section("A list of members");
    await add(cluster, 4, { known: 3 });
    await cluster.survivesLossOf(1);

    const says = members.section("Remove");
    const { text: lead } = members.section("Transfer leadership")("holdfast member lead");
    await cluster.run(lead.replace("2", "3"));
    await cluster.run(says("holdfast member remove"));
    await cluster.stop(3);
    cluster.servers.ids = [1, 2, 4];
    assert.doesNotMatch(await cluster.run("holdfast member list"), /^3 /m);
    // Its list has only the member that is gone.
    await cluster.survivesLossOf(4);

    await add(cluster, 3, { known: 1 });
    await cluster.survivesLossOf(2);
  });

  test("a learner is added, and leadership is transferred", async (t) => {
    const cluster = await GuideCluster.open(t);
    await add(cluster, 4, { flags: [members.section("Add")("--learner").text] });
    await cluster.survivesLossOf(4, [4]);
    const lead = members.section("Transfer leadership")("holdfast member lead");
    assert.match(await cluster.run(lead), /^2 +leader/m);
    await cluster.survivesLossOf(2, [4]);
  });

  test("a cluster of one grows, and nodes that aren't added wait and say what to do", async (t) => {
    const cluster = await GuideCluster.open(t, { count: 1 });
    const { servers } = cluster;
    await cluster.stop(1);
    for (const id of [1, 2, 3]) servers.start(id, [1, 2, 3]);
    for (const id of [2, 3]) {
      await eventually(`node ${id} says why it waits`, async () => {
        const { trouble = "" } = (await servers.status(id)) ?? {};
        return trouble.includes(`is new, and the cluster has no member ${id}: run `);
      });
    }
    await cluster.stop(2, 3);
    await grow(cluster, 1);
    await cluster.survivesLossOf(1);
  });

  test("a first member that has founded a second cluster stops, and then takes its old place", async (t) => {
    members.section("A second cluster");
    const cluster = await GuideCluster.open(t, { count: 1 });
    for (const id of [2, 3]) await add(cluster, id, { known: 1 });
    await cluster.isWhole();
    await cluster.servers.prints(1, /has only itself in its list of members/);
    await cluster.stopClients();
    await cluster.wipe(1);
    cluster.start(1);
    assert.match(await cluster.servers.failure(1), /has founded a second cluster/);
    cluster.start(1);
    await cluster.isWhole();
    assert.ok(readdirSync(cluster.dir(1)).some((name) => name.endsWith(".lost")));
    cluster.edit(1, { list: cluster.servers.list([1, 2, 3]) });
    await cluster.survivesLossOf(1);
  });

  test("D7 lost disks are replaced under load: the same command, an empty directory, and no lost write", async (t) => {
    const replace = members.section("Replace a lost disk or host")("holdfast member replace");
    const cluster = await GuideCluster.open(t);
    const leader = await cluster.servers.leader();
    for (const id of [leader, (leader % 3) + 1]) await cluster.survivesLossOf(id);

    await cluster.makesProgress();
    await cluster.wipe(3);
    await cluster.run(replace);
    const address = cluster.local(replace.text).split(" ").at(-1);
    cluster.start(3, { list: `3=${address},${cluster.servers.list([1])}` });
    await cluster.survivesLossOf(1);
  });

  test("swapped directories are rejected, and changed peers change nothing", async (t) => {
    const cluster = await GuideCluster.open(t);
    const { servers } = cluster;
    await Promise.all([servers.crash(1), servers.crash(2)]);
    for (const id of [1, 2]) {
      cluster.start(id, { dir: servers.dir(3 - id) });
      assert.match(await servers.failure(id), /belongs to member \d, not to member \d/);
    }
    cluster.start(1, { dir: servers.dir(1), list: servers.list([1, 2, 3, 4, 5]) });
    cluster.start(2, { dir: servers.dir(2), list: servers.list([2]) });
    await cluster.survivesLossOf(1);
  });

  test("D7 an older copy of a directory is rejected, and the newest one is accepted", async (t) => {
    const cluster = await GuideCluster.open(t);
    members.section("An old copy");
    const [newest, copy] = [cluster.dir(1), cluster.path("copy")];
    await cluster.stop(1);
    cpSync(newest, copy, { recursive: true });
    cluster.start(1);
    await cluster.makesProgress();
    await cluster.servers.caughtUp(1);
    // Followers send each other nothing, so only as a leader is this start known to both peers.
    const { text: lead } = members.section("Transfer leadership")("holdfast member lead");
    await cluster.run(lead.replace("2", "1"));
    await cluster.makesProgress();

    await cluster.servers.crash(1);
    cluster.start(1, { dir: copy });
    const refusal = /This directory is an older copy: member \d remembers/;
    assert.match(await cluster.servers.failure(1), refusal);
    await cluster.makesProgress();
    cluster.start(1, { dir: newest });
    await cluster.survivesLossOf(2);
  });

  test("after an old copy has lost writes, the history of the member that has them is kept", async (t) => {
    const cluster = await GuideCluster.open(t);
    cluster.keepsOnly((await diverge(cluster)).ofMember);
    await backUp(cluster);
    await cluster.stop(2, 3);
    await goOn(cluster, await cluster.run(recoverCommand(1)));
  });

  test("after an old copy has lost writes, the history of the cluster is kept", async (t) => {
    const { text: recover } = recovery.section("Choose a history")("holdfast recover");
    const cluster = await GuideCluster.open(t);
    cluster.keepsOnly((await diverge(cluster)).ofCluster);
    renameSync(cluster.dir(1), cluster.path("away"));
    cluster.start(1);
    assert.match(
      await cluster.run(`${recover} /var/lib/app/away`),
      /Everything up to entry \d+ is kept/,
    );
    await cluster.survivesLossOf(2);
  });
});

test("every section and every instruction of the two guides was followed", () => {
  assert.deepEqual(members.unfollowed(), [
    // These are lines of output that look like numbered steps.
    "Dry run: members 1 2 3 +4 -> 1 2 3 4",
    "Dry run: members 1 2 3 4",
    // priorities-guide.test.ts follows the commands of these sections.
    "Choose where the leader runs",
    "Who takes over",
    "A slow leader",
    "Learners as read replicas",
    "holdfast member list",
    "holdfast member priority 1 0",
  ]);
  // This section has rules, but no steps.
  assert.deepEqual(recovery.unfollowed(), ["Empty members and other clusters"]);
});
