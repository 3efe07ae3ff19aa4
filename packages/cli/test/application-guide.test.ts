/**
 * Follows the guide as a reader with an application does: from nothing to three members with
 * backups, and back from the loss of all disks. Each output must be the one that its page shows.
 */

import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@holdfast/testkit";
import { connect } from "holdfast";
import { Guide } from "./guide.ts";
import { deploy, installApplication } from "./guide-application.ts";
import type { GuideMachines } from "./guide-machines.ts";
import { counter } from "./spin-machine.ts";

const monitoring = new Guide("monitoring.md");
const upgrade = new Guide("changing-code.md");
const backups = new Guide("backups.md");
const trouble = new Guide("trouble.md");
const log = { debug() {}, info() {}, warn() {}, error() {} };
const ALL = [1, 2, 3];

test("an application gets three members with backups, and outlives all their disks", async (t) => {
  const machines = await installApplication(t);
  await deployThree(machines);
  await turnOnBackups(machines);
  await backUpByHand(machines);
  await machines.run(backups.section("Practice it")("holdfast snapshot save"));

  await machines.stop([3, 2]);
  await machines.until(trouble.section("Troubleshooting")("holdfast status"));
  await machines.stop([1]);
  await restoreByHand(machines);

  await machines.stop();
  loseDisks(machines);
  const { text } = backups.section("Restore automatically")("HOLDFAST_BACKUP_RESTORE=");
  machines.settings = [...machines.settings, text];
  machines.start();
  await machines.until(backups.section("Restore the cluster")("holdfast ask"));

  assert.deepEqual(backups.unfollowed(), [
    // guides.test.ts follows these on servers.
    "Take a backup by hand: holdfast snapshot save /var/lib/app/data monday.snap",
    "Begin with one member",
    "Revisions and tokens",
    // These describe symptoms.
    "Restored on several members",
    "The old cluster is still running",
  ]);
  // The tests of the guide's programs and recipes compare the output of node and curl.
  const left = [deploy, monitoring, upgrade, trouble].flatMap((page) => page.uncompared());
  assert.deepEqual(
    left.filter((command) => !/^(node|curl) /.test(command)),
    [],
  );
});

async function deployThree(machines: GuideMachines): Promise<void> {
  const says = deploy.section("Run the holdfast command");
  machines.start();
  await machines.until(says("holdfast member list"));
  await machines.until(says("holdfast put"));
  await machines.until(says("holdfast get"));
  const members = [machines.local("10.0.0.1:7101")];
  await using client = await connect({ members, machine: counter, log });
  await client.with({ timeoutMs: 60_000 }).do.add(42);
  await machines.until(monitoring.section("Monitoring")("holdfast status"));
}

async function turnOnBackups(machines: GuideMachines): Promise<void> {
  backups.section("Backups");
  const says = backups.section("Turn on backups");
  await machines.runOnAll(says("sudo install"));
  machines.settings = [...machines.settings, says("HOLDFAST_BACKUP_DIR=").text];
  const mayStopOne = upgrade.section("Restart one member at a time")("holdfast status");
  for (const id of ALL) {
    await machines.stop([id]);
    machines.start([id]);
    await machines.until(mayStopOne);
  }
  await machines.until(says("ls "));

  const { text: program } = backups.section("Change the schedule")("const cluster");
  await runProgram(machines, `${program}\nawait cluster.close();`);
  const { text: copy } = backups.section("Copy them to object storage")("rclone");
  assert.match(copy, /^rclone copy .* --include '\*\.snap'/);
}

async function backUpByHand(machines: GuideMachines): Promise<void> {
  const byHand = backups.section("Take a backup by hand");
  await machines.run(byHand("holdfast snapshot save"));
  await machines.run(byHand("holdfast snapshot verify"));
  await machines.run(byHand("holdfast snapshot inspect"));
  const says = backups.section("Test a backup");
  await machines.run(says("holdfast snapshot restore"));
  assert.equal(await runProgram(machines, says("const restored").text, 1), "42\n");
}

/** The members first take a write on empty disks, so the restore has to ask for the cluster. */
async function restoreByHand(machines: GuideMachines): Promise<void> {
  const says = backups.section("Restore the cluster");
  const folder = machines.local("/backups/app");
  const files = (): string[] => readdirSync(folder).filter((name) => name.endsWith(".snap"));
  const earlier = files();
  const [, cluster = ""] = /cluster-(\d+)/.exec(earlier.join()) ?? [];
  loseDisks(machines);
  // To start empty on purpose, the operator moves the backups away for a while.
  const folders = ALL.map((on) => machines.local("/backups/app", on));
  for (const one of folders) {
    renameSync(one, `${one}.away`);
    mkdirSync(one);
  }
  machines.start();
  await eventually("the empty cluster has a backup", () => files().length > 0);
  for (const one of folders) cpSync(`${one}.away`, one, { recursive: true });
  // The restore would pass over a cluster whose backups have no write.
  await machines.until(deploy.section("Run the holdfast command")("holdfast put"));
  const save = "holdfast snapshot save /backups/app/later.snap --members 10.0.0.1:7101";
  await machines.until({ text: save, shown: "Saved …\n" });

  says("sudo systemctl stop");
  await machines.stop();
  await machines.runOnAll(says("mv "));
  says("Collect the backups");
  for (const on of [2, 3]) cpSync(machines.local("/backups/app", on), folder, { recursive: true });
  const asks = backups.section("The command asks which cluster you want");
  const restore = asks("holdfast snapshot restore");
  await machines.run(restore, { code: 1 });
  const chosen = asks("--cluster").text.replace(/\d+/, cluster);
  await machines.run({ text: `${restore.text} ${chosen}` });

  // Without the files of the empty cluster, it doesn't ask.
  loseDisks(machines);
  for (const on of ALL) {
    const own = machines.local("/backups/app", on);
    const others = readdirSync(own).filter((name) => !name.includes(cluster));
    for (const name of others) rmSync(join(own, name));
  }
  await machines.run(says("holdfast snapshot restore"));
  says("sudo systemctl start");
  machines.start();
  await machines.until(says("holdfast status"));
  await machines.until(says("holdfast ask"));
  says("Restart every Node program");
}

function loseDisks(machines: GuideMachines): void {
  for (const on of ALL) {
    rmSync(machines.local("/var/lib/app/data", on), { recursive: true, force: true });
  }
}

/** Runs a fragment of a page, by default on a machine that isn't part of the cluster. */
function runProgram(machines: GuideMachines, fragment: string, on = 4): Promise<string> {
  const machine = JSON.stringify(new URL("spin-machine.js", import.meta.url).href);
  const imports = `import { share } from "holdfast";\nimport { counter } from ${machine};`;
  machines.folder.save("fragment.mjs", `${imports}\n${machines.local(fragment, on)}`);
  return machines.run({ text: "node fragment.mjs" });
}
