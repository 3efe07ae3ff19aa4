/**
 * Follows docs/guide/members.md and recovery.md on servers under load, with the commands that are
 * written there. After each procedure one more disk is lost, and no acknowledged write may be.
 */

import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, renameSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, startCli, tmpDir } from "@holdfast/testkit";
import { connect, type OpenOptions, open } from "holdfast";
import { GuideCluster } from "./guide-cluster.ts";
import { GuideReplicas } from "./guide-replicas.ts";
import {
  add,
  backUp,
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
    const filled = (beginning: string): string => says(beginning).text.replace("253", entry);
    const report = filled("holdfast: ").replace("node-1", `node-${leader}`).replace(" ...", "");
    assert.ok(servers.output(leader).includes(cluster.local(report)), servers.output(leader));

    says("Stop all members");
    for (const id of servers.ids) await servers.crash(id);
    const dryRun = filled("holdfast recover");
    assert.match(await cluster.run(dryRun), /Entry \d+ is: .*spin.*Nothing was written/s);
    servers.runner = serveHere;
    await goOn(cluster, await cluster.run(`${dryRun} ${says("--to").text}`));
    await using next = await connect({ members: [servers.peerAddress(1)], machine: counter, log });
    assert.equal(await next.ask.total(), 5);
  });

  test("a backup under load has every write that was acknowledged before, and becomes a new cluster", async (t) => {
    const says = recovery.section("Restore a backup");
    const cluster = await GuideCluster.open(t, { flags: [...MACHINE, "--snapshot-entries=50"] });
    await cluster.makesProgress(100);
    const [before, load] = [cluster.acknowledged(), cluster.makesProgress()];
    await backUp(cluster);
    await load;
    const verified = await cluster.run(recovery.section("Back up")("holdfast snapshot verify"));
    assert.match(verified, /^monday.snap is in good order/);
    const shown = await cluster.run(recovery.section("Back up")("holdfast snapshot inspect"));
    assert.match(shown, /size +up to entry +term +cluster/);

    says("Stop the old cluster");
    await cluster.stopClients();
    await cluster.stop(1, 2, 3);
    cluster.keepsOnly(before);
    const output = await cluster.run(says("holdfast snapshot restore"));
    const program = `${cluster.local(says("const restored").text)} await restored.close();`;
    const printed: unknown[] = [];
    const quietly = (options: OpenOptions<object, object, object>) => open({ ...options, log });
    const console = { log: (total: unknown) => printed.push(total) };
    await new AsyncFunction("open", "counter", "console", program)(quietly, counter, console);
    assert.deepEqual(printed, [0]);
    await goOn(cluster, output);
  });

  test("all three disks are lost twice, and scheduled backups have every acknowledged write", async (t) => {
    const scheduled = recovery.section("Scheduled backups");
    const says = recovery.section("All disks are gone");
    const to = tmpDir(t);
    const here = (text: string): string => text.replaceAll("/var/backups/holdfast", to);
    const flags = here(scheduled("--backup-dir").text)
      .replace("3600000", "900")
      .replace(/24$/, "2");
    const cluster = await GuideCluster.open(t, { runner: startCli, flags: flags.split(" ") });
    const { servers } = cluster;
    const list = servers.list([1, 2, 3]);
    const { clusterId } = (await servers.status(1)) ?? assert.fail();
    says("Stop all members");
    await loseAllDisks(cluster);

    // A program starts with an empty disk, and backs up its new cluster.
    const program = `${here(scheduled("const member").text)} return member;`;
    const again = (options: OpenOptions<object, object, object>) =>
      open({ ...options, dir: tmpDir(t), log });
    const empty = await new AsyncFunction("open", program)(again);
    await eventually("it has a backup", () => empty.status().backup.file !== undefined);
    await empty.close();

    const chosen = says("--cluster").text.replace("4711", String(clusterId));
    cluster.becomes(await cluster.run(`${here(says("holdfast snapshot restore").text)} ${chosen}`));
    says("Start all members as usual");
    for (const id of [1, 2, 3]) cluster.start(id, { list });
    says("Restart all clients");
    await cluster.survivesLossOf(2);

    const { pairs } = await everything(servers, 1);
    await loseAllDisks(cluster);
    const { text: flag } = recovery.section("Restore automatically")("--backup-restore");
    for (const id of servers.ids) {
      servers.run(id, [...servers.commandLine(id, cluster.dir(id), list), flag]);
    }
    for (const id of servers.ids) assert.deepEqual((await everything(servers, id)).pairs, pairs);
    const { text: copy } = recovery.section("Copy them to object storage")("rclone");
    assert.match(copy, /^rclone copy .* --include '\*\.snap'/);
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
    await cluster.run(recovery.section("Back up")("holdfast snapshot save data/"));
    cluster.keepsOnly(before);

    const { text: restore } = recovery.section("Restore a backup")("holdfast snapshot restore");
    const { text: flag } = recovery.section("Revisions and tokens")("--revision");
    await goOn(cluster, await cluster.run(`${restore} ${flag} 5000`));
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
    const needless = await cluster.attempt("holdfast recover data/node-1 data/node-2");
    assert.equal(needless.code, 1);
    assert.match(needless.stderr, /No recovery is needed: a majority can start \(nodes 1 and 2\)/);

    for (const id of [2, 3]) await cluster.wipe(id);
    const before = contentsOf(cluster.dir(1));
    await cluster.run(says("holdfast recover data/node-1"));
    const unconfirmed = await cluster.run(recoverCommand(1).replace(" --confirm", ""));
    assert.match(unconfirmed, /\nNothing was written/);
    assert.ok(!existsSync(cluster.local("data/recovered")));
    await goOn(cluster, await cluster.run(recoverCommand(1)));
    says("**Never start an old directory again.**");
    assert.deepEqual(
      contentsOf(cluster.servers.dir(1)),
      before,
      "the old directory stays as it is",
    );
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
      await holdfast("snapshot save", at("all.snap"), "--peer", member.status().address);
    }
    // The log of a restored member has no copy of the value.
    await holdfast("snapshot restore", at("all.snap"), dir);
    await (await open({ dir, log })).close();
    flipBitIn(dir, /\.snap$/, logo);
    const { text, shown } = says("holdfast recover");
    const local = (line: string): string => line.replace("data/node-1", dir);

    const { stdout } = await runHere(local(text).split(" ").slice(1));

    for (const line of shown) {
      const expected = local(line).replace(/entry \d+ .*/, "");
      assert.ok(stdout.includes(expected), `${line}\nnot in\n${stdout}`);
    }
    for (const [flag, kept] of [["--drop-damaged"], ["--repair-bits", logo]] as const) {
      const to = at(`recovered${flag}`);
      await holdfast("recover", dir, says(flag).text, "--to", to, "--confirm");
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
    await goOn(cluster, await cluster.run(`${recoverCommand(3)} ${flag}`));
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
      /sets its data aside and joins again as a new node: Write-ahead log damaged/,
    );
    assert.ok(existsSync(`${file}.lost`));
    await cluster.survivesLossOf(2);
  });

  test("all directories and addresses can change while the cluster is down", async (t) => {
    recovery.section("Backup and recovery");
    const cluster = await GuideCluster.open(t);
    await cluster.stop(1, 2, 3);
    await cluster.servers.move();
    for (const id of [1, 2, 3]) {
      const dir = cluster.local(`data/moved${id}`);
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
    const { text: init } = members.section("The first start")("holdfast init");
    members.section("What DNS can't show")(init);
    const replicas = await GuideReplicas.at(t, ["127.0.0.1"]);
    assert.match((await replicas.run(init)).stderr, /^holdfast init: No replica answers at /);
    await replicas.start().prints(new RegExp(`run \`${init}\` once`));
    assert.match((await replicas.run(init)).stdout, /has founded a cluster/);
    const again = await replicas.run(init);
    assert.equal(again.code, 1);
    assert.match(again.stderr, /^holdfast init: This replica belongs to a cluster already/);
    assert.match(await replicas.succeeds("holdfast member list"), /^\d{4} .* 127\.0\.0\.1:/m);
  });

  test("three replicas go back to one", { skip }, async (t) => {
    const says = members.section("Scaling");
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
    await first.prints(/admits node 2 at \S+ as a learner/);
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
    const { text: dryRun } = members.section("Dry run")("--dry-run");
    const { text: command } = members.section("Add")("holdfast member add");
    assert.match(await cluster.run(`${command} ${dryRun}`), /^1\. members 1 2 3 \+4 -> 1 2 3 4\n/);
    await cluster.run(members.section("Members")("holdfast member list"));
    members.section("A list of members");
    await add(cluster, 4, { known: 3 });
    await cluster.survivesLossOf(1);

    const says = members.section("Remove");
    const { text: lead } = members.section("Transfer leadership")("holdfast member lead");
    await cluster.run(lead.replace("2", "3"));
    await cluster.run(says("holdfast member remove"));
    await cluster.stop(3);
    cluster.servers.ids = [1, 2, 4];
    assert.doesNotMatch(await cluster.run(says("holdfast member list")), /^3 /m);
    // Its list has only the member that is gone.
    await cluster.survivesLossOf(4);

    await add(cluster, 3);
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
        return trouble.includes(`is new, and the cluster has no node ${id}: run `);
      });
    }
    await cluster.stop(2, 3);
    await grow(cluster, 1);
    await cluster.survivesLossOf(1);
  });

  test("a first member that has founded a second cluster stops, and then takes its old place", async (t) => {
    members.section("A second cluster");
    const cluster = await GuideCluster.open(t, { count: 1 });
    for (const id of [2, 3]) await add(cluster, id);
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
    const replace = members.section("Replace a lost disk or machine")("holdfast member replace");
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
      assert.match(await servers.failure(id), /belongs to node \d, not to node \d/);
    }
    cluster.start(1, { dir: servers.dir(1), list: servers.list([1, 2, 3, 4, 5]) });
    cluster.start(2, { dir: servers.dir(2), list: servers.list([2]) });
    await cluster.survivesLossOf(1);
  });

  test("D7 an older copy of a directory is rejected, and the newest one is accepted", async (t) => {
    const cluster = await GuideCluster.open(t);
    const [newest, copy] = [cluster.dir(1), cluster.local("data/copy")];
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
    const refusal = /This directory is an older copy: node \d remembers/;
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
    const { text: recover } = members.section("An old copy")("holdfast recover");
    const cluster = await GuideCluster.open(t);
    cluster.keepsOnly((await diverge(cluster)).ofCluster);
    renameSync(cluster.dir(1), cluster.local("data/away"));
    cluster.start(1);
    assert.match(await cluster.run(`${recover} data/away`), /Everything up to entry \d+ is kept/);
    await cluster.survivesLossOf(2);
  });
});

test("every section and every instruction of the two guides was followed", () => {
  assert.deepEqual([...members.unfollowed(), ...recovery.unfollowed()], []);
});
