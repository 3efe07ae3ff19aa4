/**
 * Follows the guide as a reader who replaces etcd does: one server, three with backups, an import,
 * a restore and TLS. Each output must be the one that its page shows.
 */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CertificateAuthority, missing, type Program } from "@holdfast/testkit";
import { assertShown, Guide, hasMessage } from "./guide.ts";
import { GuideMachines } from "./guide-machines.ts";

const first = new Guide("etcd.md");
const cluster = new Guide("etcd-cluster.md");
const backups = new Guide("backups.md");
const PEERS = "10.0.0.1:2380,10.0.0.2:2380,10.0.0.3:2380";
const GET = first.section("Try it")("etcdctl get");

test("three servers take the place of etcd, and are restored from a backup", {
  skip: missing("etcdctl", "curl"),
}, async (t) => {
  const machines = await GuideMachines.open(t, "holdfast serve");
  const source = await tryOne(machines);
  await setUpThree(machines);
  await importFrom(machines);
  await source.kill();

  await checkStatus(machines, "holdfast status");
  await machines.until(cluster.section("Monitor it")("curl"));
  const members = cluster.section("Add or remove a member");
  await machines.run(members("etcdctl member add"));
  await machines.run(members("etcdctl member remove"));
  await backUpByHand(machines);
  await lookIntoBackup(machines);
  await restore(machines);
  await turnOnTls(machines);
  assert.deepEqual(
    [first, cluster].flatMap((page) => page.uncompared()),
    [],
  );
});

/** The server stays, and stands in for the etcd of the import. */
async function tryOne(machines: GuideMachines): Promise<Program> {
  const says = first.section("Try it");
  // A real etcd may have the default ports.
  const ports = "--listen-client-urls http://etcd1:2379 --listen-peer-urls http://etcd1:2380";
  const server = machines.launch(`${says("holdfast serve").text} ${ports}`);
  await server.prints(/listens for clients/);
  machines.settings = ["ETCDCTL_ENDPOINTS=etcd1:2379"];
  await machines.until(says("etcdctl put"));
  await machines.until(says("etcdctl get"));
  // A reader's etcd has other keys than the one that the guide looks for after a restore.
  await machines.run({ text: "etcdctl del color" });
  for (const key of ["size", "shape", "weight"]) {
    await machines.until({ text: `etcdctl put ${key} any`, shown: "OK\n" });
  }
  return server;
}

async function checkStatus(machines: GuideMachines, beginning: string): Promise<void> {
  const { settings } = machines;
  // With only etcd's variables, the command would first look for a cluster of `npm start`.
  machines.settings = [...settings, `HOLDFAST_MEMBERS=${PEERS}`];
  await machines.until(cluster.section("Run the holdfast command")(beginning));
  machines.settings = settings;
}

async function setUpThree(machines: GuideMachines): Promise<void> {
  await machines.runOnAll(cluster.section("1. Create a user and a place for backups")("sudo inst"));
  const settings = cluster.section("2. Write the settings");
  const names = ["NAME", "LISTEN_CLIENT", "LISTEN_PEER", "INITIAL_CLUSTER", "DATA_DIR"];
  const says = cluster.section("4. Check the cluster");
  machines.settings = [
    ...names.map((name) => settings(`ETCD_${name}`).text),
    settings("HOLDFAST_BACKUP_DIR").text,
    says("export").text.replace("export ", ""),
  ];
  machines.start();
  await machines.until(says("etcdctl member list"));
  // After a write, the next slot could add a second file.
  await machines.until(cluster.section("5. Check the backups")("sudo ls"));
  await machines.until(says("etcdctl put"));
}

async function importFrom(machines: GuideMachines): Promise<void> {
  const says = first.section("Import the data");
  const command = says("holdfast import");
  const running = machines.launch(command.text);
  await running.prints(/Ctrl-C.*\n/);
  assertShown(command, running.stdout, (text) => text);
  assert.equal((await running.kill("SIGINT")).code, 0, running.stdout);
  assert.ok(hasMessage(running.stdout, says("Imported").text), running.stdout);
}

async function backUpByHand(machines: GuideMachines): Promise<void> {
  const says = cluster.section("Take a backup by hand");
  await machines.until(first.section("Try it")("etcdctl put"));
  for (const beginning of ["ETCDCTL_ENDPOINTS=", "holdfast snapshot verify", "sudo install"]) {
    await machines.run(says(beginning));
  }
}

async function lookIntoBackup(machines: GuideMachines): Promise<void> {
  const says = cluster.section("Look into a backup");
  // The addresses of a ninth host get free ports.
  const line = (beginning: string): string =>
    says(beginning).text.replaceAll("127.0.0.1", "10.0.0.9");
  const { settings } = machines;
  const unset = says("unset ").text.replace("unset ", "");
  const secret = says("export HOLDFAST_SECRET=")
    .text.replace("export ", "")
    .replace(/\$\(.*\)/, randomBytes(32).toString("hex"));
  machines.settings = [...settings.filter((one) => !one.startsWith(`${unset}=`)), secret];
  await machines.run(says("holdfast snapshot restore"));
  const server = machines.launch(line("holdfast serve"));
  await machines.until({ text: line("ETCDCTL_ENDPOINTS="), shown: "color\nblue\n" });
  await server.kill();
  machines.settings = settings;
}

async function restore(machines: GuideMachines): Promise<void> {
  const says = cluster.section("Restore a backup");
  await machines.stop();
  await machines.runOnAll(backups.section("Restore the cluster")("mv "));
  await machines.run(says("holdfast snapshot restore"));
  machines.start();
  await machines.until(GET);
  // The scheduled backups may be from before the import, which brought this key.
  await machines.until({ text: "etcdctl get size", shown: "size\nany\n" });
  await machines.until(cluster.section("4. Check the cluster")("etcdctl member list"));
}

async function turnOnTls(machines: GuideMachines): Promise<void> {
  const { certificateFile, keyFile, caFile } = new CertificateAuthority(machines.folder.dir).sign(
    "all",
  );
  const files = { "member.crt": certificateFile, "member.key": keyFile, "ca.crt": caFile };
  for (const [name, file] of Object.entries(files)) {
    copyFileSync(file, join(machines.folder.dir, name));
  }
  const says = cluster.section("Turn on TLS");
  await machines.runOnAll(says("sudo install"));
  const ofPort = ["CERT_FILE", "KEY_FILE", "TRUSTED_CA_FILE"];
  const names = [...ofPort, "CLIENT_CERT_AUTH", ...ofPort.map((name) => `PEER_${name}`)];
  await machines.stop();
  machines.settings = [
    ...machines.settings.map((line) => line.replaceAll("http://", "https://")),
    ...[...names, "LISTEN_METRICS_URLS"].map((name) => says(`ETCD_${name}`).text),
  ];
  machines.start();
  const flags = `--cert ${certificateFile} --key ${keyFile} --cacert ${caFile}`;
  await machines.until({ ...GET, text: `${GET.text} ${flags}` });
  await machines.until(says("curl"));
  await checkStatus(machines, "holdfast status --tls");
}
