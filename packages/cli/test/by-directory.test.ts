/** The command line finds a member by its data directory. */

import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findMember, RunningMember } from "@holdfast/node";
import {
  CertificateAuthority,
  eventually,
  freeAddresses,
  freePorts,
  startCli,
  TEST_SECRET,
  tmpDir,
} from "@holdfast/testkit";
import { open, share } from "holdfast";
import { memberDirOf, openClusterData } from "../src/local-cluster/cluster-data.ts";
import { addressesOf } from "../src/remote/cluster-flags.ts";
import { runHere } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };

test("a flag comes first, then Holdfast's variables, then etcd's, then ./data", async (t) => {
  const [cwd, dir] = [tmpDir(t), tmpDir(t)];
  await using inData = await open({ dir: join(cwd, "data"), log });
  await using inDir = await open({ dir, log });
  await using other = await open({ dir: tmpDir(t), log });
  const [ofData, ofDir, ofOther = ""] = [inData, inDir, other].map((one) => one.status().address);
  const before = { cwd: process.cwd(), env: process.env };
  t.after(() => {
    process.chdir(before.cwd);
    process.env = before.env;
  });
  process.chdir(cwd);
  const found = async (env: NodeJS.ProcessEnv, flags = {}) => {
    process.env = env;
    return (await addressesOf(new Map(Object.entries(flags))))[0]?.address;
  };

  const etcd = { ETCD_LISTEN_PEER_URLS: `http://${ofOther}` };

  assert.equal(await found({}), ofData);
  assert.equal(await found(etcd), ofOther);
  assert.equal(await found({ ...etcd, HOLDFAST_DIR: ` ${dir}\r` }), ofDir);
  assert.equal(await found({ HOLDFAST_DIR: dir, HOLDFAST_MEMBERS: ofOther }), ofOther);
  assert.equal(await found({ HOLDFAST_MEMBERS: ofOther }, { dir }), ofDir);
  await assert.rejects(found({ ...etcd, HOLDFAST_DIR: "missing" }), /No member runs in missing/);
  await assert.rejects(found({ ...etcd, HOLDFAST_DIR: "" }), /HOLDFAST_DIR: is empty/);
  await assert.rejects(found({ ...etcd, HOLDFAST_MEMBERS: "" }), /HOLDFAST_MEMBERS is empty/);
  await inData.close();
  await assert.rejects(found({}), /No member runs in .\/data, .*: start one with holdfast cluster/);
});

test("the directory of holdfast cluster leads to its members, also without the leader", async (t) => {
  const [dir, addresses] = [tmpDir(t), await freeAddresses(3)];
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  await openClusterData(dir, 3);
  const all = await Promise.all(
    [1, 2, 3].map((id) => open({ id, dir: memberDirOf(dir, id), members, log })),
  );
  const closeAll = () => Promise.all(all.map((member) => member.close()));
  t.after(closeAll);
  assert.equal(await outputOf("put", "color", "red", "--dir", dir), "");
  const leader = all.find((member) => member.status().role === "leader") ?? assert.fail();
  const { address } = leader.status();

  await leader.close();

  assert.equal(await outputOf("get", "color", "--dir", dir), "red");
  const status = await outputOf("status", "--dir", dir);
  assert.match(status, RegExp(`^${address} +- +unknown`, "m"));
  assert.equal(status.match(/^\S+ +\d +(leader|follower) /gm)?.length, 2, status);
  await closeAll();
  assert.match(await outputOf("status", "--dir", dir), /No member runs in/);
});

test("commands reach a member with TLS, whose certificate isn't for loopback", async (t) => {
  const [dir, [port]] = [tmpDir(t), await freePorts(1)];
  const tls = new CertificateAuthority(tmpDir(t)).sign("member", { names: "DNS:localhost" });
  const place = { members: { 1: `localhost:${port}` }, listen: `127.0.0.1:${port}` };
  await using worker = await share({ dir, tls, log, ...place });
  await worker.kv.put("color", "blue");
  const flags = ["--tls-certificate", tls.certificateFile, "--tls-key", tls.keyFile];
  const run = (...args: string[]) =>
    outputOf(...args, "--dir", dir, ...flags, "--tls-ca", tls.caFile);

  assert.equal(await run("get", "color"), "blue");
  assert.match(await run("status"), /leader/);
  assert.match(await run("member", "list"), /1 +leader +localhost/);
  assert.match(await outputOf("jobs", "--dir", dir), /add --tls-certificate/);
});

test("watch and page follow the member to its next port", async (t) => {
  const dir = tmpDir(t);
  await using host = await share({ dir, log });
  await using worker = await share({ dir, log });
  const put = (value: string) => worker.kv.put("color", value, { timeoutMs: 60_000 });
  const revision = await put("red");
  const watch = startCli(t, ["watch", "color", `--revision=${revision}`, "--dir", dir]);
  const page = startCli(t, ["page", "--listen=127.0.0.1:0", "--dir", dir]);
  const [, url = ""] = await page.prints(/(http:\S+)\s/);
  await watch.prints(/red/);

  await host.close();
  await put("blue");

  await watch.prints(/blue/);
  await eventually("the page has a member", async () => (await fetch(`${url}/live/store`)).ok);
});

test("a directory never leads to another cluster, and looking changes nothing", async (t) => {
  const dir = tmpDir(t);
  await using member = await open({ dir, log });
  await using other = await open({ dir: tmpDir(t), log });
  // The port of a member in a container may be another program's outside.
  const own = (await findMember(dir, 60_000)) ?? assert.fail();
  // Both members also accept the secret of the tests, so only their cluster ids tell them apart.
  for (const secret of [own.secret, [TEST_SECRET]]) {
    const notice = () => ({ ...own, address: other.status().address, secret });
    RunningMember.partsOf(member)?.announcer.announce({ notice, metrics: () => "" });
    assert.match(await outputOf("put", "a", "b", "--dir", dir), /another cluster answers/);
  }
  await using worker = await share({ dir, log });
  await assert.rejects(worker.kv.put("a", "b", { timeoutMs: 100 }), { detail: /another cluster/ });
  assert.equal(await other.kv.get("a"), undefined);

  await worker.close();
  await member.close();
  const { mtimeMs } = statSync(dir);
  assert.match(await outputOf("jobs", "--dir", dir), /No member runs in/);
  assert.equal(statSync(dir).mtimeMs, mtimeMs);
});

async function outputOf(...args: string[]): Promise<string> {
  const { stdout, stderr } = await runHere(args);
  return stdout + stderr;
}
