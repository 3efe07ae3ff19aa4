/** The command line finds a member by its data directory. */

import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findMember, RunningMember } from "@holdfast/node";
import { CertificateAuthority, eventually, freePorts, startCli, tmpDir } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { addressesOf } from "../src/remote/cluster-flags.ts";
import { guessCluster } from "../src/remote/guess.ts";
import { runHere } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };

test("--dir wins, and HOLDFAST_DIR and ./data come after all other sources", async (t) => {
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
  const found = async (env: NodeJS.ProcessEnv, flags = {}, local: string[] = []) => {
    process.env = env;
    return (await addressesOf(new Map(Object.entries(flags)), "peer", local))[0]?.address;
  };

  assert.equal(await found({}), ofData);
  assert.equal(await found({ HOLDFAST_DIR: dir }), ofDir);
  assert.equal(await found({ HOLDFAST_DIR: "missing" }), undefined);
  assert.equal(await found({ HOLDFAST_DIR: dir }, {}, [ofOther]), ofOther);
  assert.equal(await found({ HOLDFAST_DIR: dir, HOLDFAST_MEMBERS: ofOther }), ofOther);
  assert.equal(await found({ ETCD_LISTEN_PEER_URLS: `http://${ofOther}` }), ofOther);
  assert.equal(await found({ HOLDFAST_MEMBERS: ofOther }, { dir }, [ofOther]), ofDir);
});

test("a guess is named in a terminal, and to a script only if there were two clusters", async (t) => {
  const cwd = tmpDir(t);
  await using inData = await open({ dir: join(cwd, "data"), log });
  await using other = await open({ dir: tmpDir(t), log });
  const [ofData = "", ofOther = ""] = [inData, other].map((one) => one.status().address);
  const before = { cwd: process.cwd(), env: process.env, isTTY: process.stderr.isTTY };
  t.after(() => {
    process.chdir(before.cwd);
    process.env = before.env;
    process.stderr.isTTY = before.isTTY;
  });
  process.chdir(cwd);
  const said = async (isTTY: boolean, env: NodeJS.ProcessEnv, local: string[] = [], flags = {}) => {
    [process.env, process.stderr.isTTY] = [env, isTTY];
    const write = t.mock.method(process.stderr, "write", () => true);
    const settings = new Map<string, string>(Object.entries(flags));
    for (const _ of [1, 2]) await addressesOf(settings, "peer", local);
    write.mock.restore();
    return write.mock.calls.map((call) => call.arguments[0]).join("");
  };
  const etcd = (address: string) => ({ ETCD_LISTEN_PEER_URLS: `http://${address}` });

  assert.match(await said(true, {}), /^holdfast: using the member in \S+data \(.*--dir.*\)\n$/);
  assert.match(await said(true, {}, [ofData]), /^holdfast: using the cluster at [\d.:]+ \(/);
  assert.match(await said(false, {}, [ofOther]), RegExp(`at ${ofOther}, not the member in`));
  assert.match(await said(false, etcd(ofOther)), /from ETCD_\*, not the member in/);
  assert.equal(await said(false, {}), "");
  assert.equal(await said(false, etcd(`127.0.0.1:${await freePorts(1)}`), [ofData]), "");
  assert.equal(await said(false, etcd(ofData), [ofData]), "");
  assert.equal(await said(true, { HOLDFAST_DIR: "data" }), "");
  assert.equal(await said(true, {}, [ofOther], { dir: "data" }), "");
  assert.equal(await said(true, { HOLDFAST_MEMBERS: ofOther }), "");
});

test("a guess doesn't wait for a host in etcd's variables that never answers", async (t) => {
  await using local = await open({ dir: tmpDir(t), log });
  const [address = "", { env }] = [local.status().address, process];
  t.after(() => {
    process.env = env;
  });
  process.env = { ETCD_LISTEN_PEER_URLS: "http://gone.invalid:2380" };
  const guess = await guessCluster([address], async (_, isLocal) =>
    isLocal ? 1 : new Promise(() => {}),
  );
  assert.deepEqual(guess?.place, { kind: "local", addresses: [address] });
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
  // A member of 0.8 serves only its port. In a container, that may be another program's outside.
  const own = (await findMember(dir, 60_000)) ?? assert.fail();
  const notice = () => ({ ...own, address: other.status().address });
  RunningMember.partsOf(member)?.announcer.announce({ notice, metrics: () => "" });
  assert.match(await outputOf("put", "a", "b", "--dir", dir), /another cluster answers/);
  await using worker = await share({ dir, log });
  await assert.rejects(worker.kv.put("a", "b", { timeoutMs: 100 }), /another cluster/);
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
