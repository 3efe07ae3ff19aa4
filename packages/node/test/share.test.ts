/** Workers that share a directory, through changes of host and of code. */

import assert from "node:assert/strict";
import dns from "node:dns";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { latch } from "@holdfast/library";
import { callAt, RunningMember, storeOf } from "@holdfast/node";
import {
  CertificateAuthority,
  eventually,
  freeAddresses,
  freePorts,
  installedUrl,
  nodeEval,
  Program,
  tmpDir,
} from "@holdfast/testkit";
import { fromEnv, machine, nextVersion, open, share } from "holdfast";
import { NO_LOG as log, PATIENT, SharedDirectory } from "./share-scene.ts";

const first = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total, reset: (state) => (state.total = 0) },
});
const second = nextVersion(first, {
  commands: { double: (state) => (state.total *= 2), reset: null },
  queries: { total: (state) => state.total },
});

describe("share", { concurrency: 3 }, () => {
  test("the newest worker takes over from `open`, and calls, locks and watches go on", async (t) => {
    const scene = new SharedDirectory(t);
    await using host = await open({ dir: scene.dir, machine: first, log });
    const older = await scene.start("older", { machine: first });
    const newer = await scene.start("newer", { machine: first });
    await assert.rejects(open({ dir: scene.dir, log }), { code: "DIR_IN_USE" });
    const lease = await older.lock("a", { ttlMs: 60_000 });
    const flags = await older.map("flags");

    const calls = [1, 2, 3].map(() => older.with(PATIENT).do.add());
    await host.close();
    assert.deepEqual(await Promise.all(calls), [1, 2, 3]);
    assert.equal(await older.with({ lease, ...PATIENT }).do.add(), 4);
    await (await newer.map("flags")).set("color", "blue");
    await eventually("the map follows", () => flags.get("color") === "blue");
    assert.deepEqual([scene.hosts, scene.warnings], [["newer"], []]);
  });

  test("a worker that has changed its working directory takes over the same data", async (t) => {
    const script = `
      import { open, share } from "${installedUrl("holdfast")}";
      const host = await open({ dir: "data" });
      await host.kv.put("color", "blue", { timeoutMs: 60000 });
      const worker = await share({ dir: "data" });
      process.chdir(${JSON.stringify(tmpDir(t))});
      await host.close();
      console.log((await worker.kv.get("color", { timeoutMs: 60000 }))?.value);
      await worker.close();`;

    const { stdout, stderr } = await new Program(nodeEval(script), { t, cwd: tmpDir(t) }).ended();

    assert.equal(stdout, "blue\n", stderr);
  });

  test("the member's metrics have the failed calls and lost leases of all workers", async (t) => {
    const scene = new SharedDirectory(t);
    const workers = [await scene.start("host", {}), await scene.start("other", {})];

    for (const [nth, worker] of workers.entries()) {
      const lease = await worker.lock(`order ${nth}`, { ttlMs: 600_000 });
      await assert.rejects(worker.lock(`order ${nth}`, { waitMs: 0 }), { reason: "busy" });
      await storeOf(worker).execute({ kind: "lease-revoke", id: Object(lease).id }, PATIENT);
    }

    const counted =
      /^holdfast_leases_lost_total 2$.*^holdfast_calls_failed_total{reason="busy"} 2$/ms;
    await eventually("the counts", () => workers.every((one) => counted.test(one.metrics())));
  });

  test("each worker shows the health and metrics of the member", async (t) => {
    const scene = new SharedDirectory(t);
    const [one = "", two = "", three = ""] = await freeAddresses(3);
    const members = { 1: one, 2: two, 3: three };
    const workers = await Promise.all(
      ["a", "b"].map((name) => scene.start(name, { id: 2, members })),
    );
    for (const worker of workers) {
      const { trouble, host } = worker.status();
      assert.deepEqual(
        [host?.pid, host?.id, host?.conditions[0]?.code],
        [process.pid, 2, "no-cluster"],
      );
      assert.equal(trouble, host?.conditions[0]?.text);
      assert.match(worker.metrics(), /^holdfast_healthy 0$.*^holdfast_term /ms);
      await assert.rejects(worker.kv.get("a", { timeoutMs: 10 }), { reason: "no-answer" });
    }
    for (const id of [1, 3]) await new SharedDirectory(t).start("other", { id, members });
    for (const worker of workers) {
      await eventually("it is ready", () => worker.status().trouble === undefined);
      await eventually("it says so", () => worker.metrics().includes("\nholdfast_healthy 1"));
      await eventually("the calls count", () => worker.metrics().includes('"no-answer"} 2\n'));
    }
  });

  test("calls of new code wait for a host that has it, and removed ones fail", async (t) => {
    const scene = new SharedDirectory(t);
    const host = await scene.start("host", { machine: first });
    const next = await scene.start("next", { machine: second });
    await host.with(PATIENT).do.add();
    const [doubled, total] = [next.with(PATIENT).do.double(), next.with(PATIENT).ask.total()];
    await eventually("the host has answered a call before its deadline", async () => {
      const call = next.with({ timeoutMs: 1000 }).ask.total();
      return (await call.catch((error) => error.reason)) === "old-members";
    });
    assert.equal(await next.with(PATIENT).do.add(), 2);

    await host.close();
    assert.equal(await doubled, 4);
    assert.ok([2, 4].includes(await total));
    const old = await scene.start("old", { machine: first });
    await assert.rejects(old.with(PATIENT).do.reset(), { reason: "unknown-name" });
  });

  test("workers with old code stay clients, and all get the error if they are alone", async (t) => {
    const scene = new SharedDirectory(t);
    const host = await scene.start("host", { machine: second });
    await host.with(PATIENT).do.add();
    const fit = await scene.start("fit", { machine: second });
    const old = await scene.start("old", { machine: first });
    await scene.start("without a machine");
    await host.close();
    assert.equal(await old.with(PATIENT).do.add(), 2);
    assert.equal(scene.failures.size, 0);

    await fit.close();
    const snapshots = () =>
      readdirSync(scene.dir)
        .filter((name) => name === "state.dat" || name.endsWith(".snap"))
        .map((name) => readFileSync(join(scene.dir, name)));
    const saved = snapshots();
    await eventually("both have failed", () => scene.failures.size === 2);
    const { message, code } = Object(scene.failures.get("old"));
    assert.equal(code, "MACHINE_VERSION");
    assert.ok(old.status().trouble?.includes(message));
    await assert.rejects(old.with({ timeoutMs: 50 }).do.add(), (error) =>
      Object(error).detail.includes(message),
    );
    const late = ["a", "b", "c"].map((name) => scene.start(name, { machine: first }));
    await Promise.all(late.map((start) => assert.rejects(start, { code, message })));
    assert.notEqual(saved.length, 0);
    assert.deepEqual(snapshots(), saved);

    await scene.start("new", { machine: second });
    assert.equal(await old.with(PATIENT).do.add(), 3);
    assert.deepEqual(scene.hosts, ["host", "fit", "new"]);
  });

  test("when all workers close at once, their calls finish and the state is saved", async (t) => {
    const scene = new SharedDirectory(t);
    const workers = await Promise.all(
      [..."abcd"].map((name) => scene.start(name, { machine: first })),
    );
    for (const [at, worker] of workers.entries()) await worker.lock(`lock ${at}`);
    const calls = workers.map((worker) => worker.do.add());
    await Promise.all(workers.map((worker) => worker.close()));
    assert.deepEqual((await Promise.all(calls)).sort(), [1, 2, 3, 4]);
    assert.doesNotMatch(readdirSync(scene.dir).join(), /holdfast\.lock/);

    const edited = machine({
      state: first.state,
      commands: { add: (state) => (state.total += 10) },
    });
    await using member = await open({ dir: scene.dir, machine: edited, log });
    assert.equal(await member.with(PATIENT).do.add(), 14);
    for (const at of workers.keys()) assert.equal(await member.holder(`lock ${at}`), undefined);
  });

  test("a small state leaves the next host only a short log to replay", async (t) => {
    const host = await new SharedDirectory(t).start("host", { machine: first });
    await Promise.all(Array.from({ length: 1500 }, () => host.with(PATIENT).do.add()));
    await eventually("a snapshot", () => /^holdfast_snapshot_index \d{4}$/m.test(host.metrics()));
  });

  test("a task that outlasts the host's `close` keeps its lock at the next host", async (t) => {
    const scene = new SharedDirectory(t);
    const [host, other] = [await scene.start("host"), await scene.start("other")];
    const work = latch();
    t.after(() => work.open());
    const task = host.lock("a", () => work.opened, { ttlMs: 600_000 }).catch(() => {});
    await eventually("it works", async () => (await other.holder("a")) !== undefined);
    await host.close();
    await scene.untilHost("other");
    assert.equal(await other.tryLock("a"), undefined);
    work.open();
    await task;
    await other.lock("a", { waitMs: PATIENT.timeoutMs });
  });

  test("a worker with another ID, list or TLS setting is refused", async (t) => {
    const scene = new SharedDirectory(t);
    await scene.start("host");
    const [one = "", two = ""] = await freeAddresses(2);
    const members = { 1: one, 2: two };
    const tls = new CertificateAuthority(tmpDir(t)).sign("member");
    for (const [options, message] of [
      [{ id: 2, members }, /^id: is 2 here, but 1 in process \d+, .* same settings/],
      [{ id: 1, members }, /^members: is 1=.*,2=.* here, but not set in process/],
      [{ discover: "localhost:7101" }, /^discover: is localhost:7101 here, but not set/],
      [{ tls }, /^tls: is set here, but not set/],
      [{ members }, /^id: is missing/],
      [{ listen: "nonsense" }, /^listen: /],
      [{ timing: { heartbeatMs: -1 } }, /^timing.heartbeatMs: /],
      [{ priority: -1 }, /^priority: /],
      [{ dir: "" }, /^dir: must name a directory/],
    ] as const) {
      await assert.rejects(scene.start("other", options), { code: "HOLDFAST_CONFIG", message });
    }
  });

  test("with auth, workers need a secret or TLS, and their certificates are checked on loopback", async (t) => {
    const scene = new SharedDirectory(t);
    const [port] = await freePorts(1);
    const place = { members: { 1: `localhost:${port}` }, listen: `127.0.0.1:${port}` };
    const none = { ...place, secret: "none" };
    await using plain = await open({ dir: scene.dir, log, ...none });
    const { store } = RunningMember.partsOf(plain)?.port ?? assert.fail();
    await store.execute({ kind: "user-add", name: "root", hashedPassword: "hash" });
    await store.execute({ kind: "user-grant-role", user: "root", role: "root" });
    await store.execute({ kind: "auth-enable" });
    await assert.rejects(scene.start("client", none), /begins with none, but the cluster has auth/);
    await plain.close();
    await assert.rejects(scene.start("host", none), /begins with none, but the cluster has auth/);

    const sign = () =>
      new CertificateAuthority(tmpDir(t)).sign("member", { names: "DNS:localhost" });
    const tls = sign();
    const host = await scene.start("host", { ...place, tls });
    const worker = await scene.start("worker", { ...place, tls });
    await assert.rejects(scene.start("stranger", { ...place, tls: sign() }), /tls: doesn't fit/);
    await host.kv.put("color", "blue", PATIENT);
    await host.close();
    assert.equal((await worker.kv.get("color", PATIENT))?.value, "blue");
  });

  test("workers ignore another cluster at their address, and go on once it has left", async (t) => {
    const scene = new SharedDirectory(t);
    await using stranger = await open({ dir: tmpDir(t), log });
    const host = await scene.start("host");
    const worker = await scene.start("worker", { listen: stranger.status().address });
    await host.close();
    const put = worker.kv.put("color", "blue", PATIENT);
    await eventually("it has failed", () => scene.failures.has("worker"));
    assert.equal(Object(scene.failures.get("worker")).code, "ADDRESS_IN_USE");
    assert.equal(await stranger.kv.get("color"), undefined);
    await stranger.close();
    await put;
  });

  test("a worker doesn't follow its directory into another cluster", async (t) => {
    const scene = new SharedDirectory(t);
    const [host, worker] = [await scene.start("host"), await scene.start("worker")];
    rmSync(scene.dir, { recursive: true, maxRetries: 5 });
    await host.close();
    await eventually("it has failed", () => scene.failures.has("worker"));
    await assert.rejects(worker.kv.put("a", "", { timeoutMs: 50 }), {
      detail: /belongs to another cluster/,
    });
  });

  test("a host whose disk fails leaves the member to another worker, and stays a client", async (t) => {
    const scene = new SharedDirectory(t);
    const code = `const { default: fs } = await import("node:fs");
      const { writeSync, writevSync } = fs;
      let isBroken = false;
      const failing = (write) => (fd, ...rest) => {
        if (isBroken && fd > 2) throw Object.assign(new Error("EIO"), { code: "EIO" });
        return write(fd, ...rest);
      };
      Object.assign(fs, { writeSync: failing(writeSync), writevSync: failing(writevSync) });
      (await import("node:module")).syncBuiltinESMExports();
      const { share } = await import(process.argv[1]);
      const onFailure = (error) => console.log(error.code);
      const cluster = await share({ dir: process.argv[2], onFailure });
      isBroken = true;
      await cluster.kv.put("color", "blue", { timeoutMs: 120_000 });
      await cluster.close();`;
    const host = new Program(nodeEval(code, installedUrl("holdfast"), scene.dir), { t });
    await host.prints(/DISK_FAILED/);
    const worker = await scene.start("worker");
    const { code: exit, stdout } = await host.ended();
    assert.deepEqual([exit, stdout], [0, "DISK_FAILED\n"], host.output);
    assert.equal((await worker.kv.get("color", PATIENT))?.value, "blue");
  });

  test("discovery and backups go on, although each worker has drawn its own number", async (t) => {
    const { lookup } = dns;
    t.mock.method(dns, "lookup", (host: string, ...rest: never[]) =>
      Reflect.apply(lookup, dns, [host === "visits.test" ? "127.0.0.1" : host, ...rest]),
    );
    const scene = new SharedDirectory(t);
    const [port] = await freePorts(1);
    const env = { HOLDFAST_DISCOVER: `visits.test:${port}`, HOLDFAST_DIR: scene.dir };
    const rest = { listen: `127.0.0.1:${port}`, backup: { dir: tmpDir(t), everyMs: 200 } };
    const [ofHost, ofWorker] = [fromEnv(env), fromEnv(env)];
    const host = await scene.start("host", { ...ofHost, ...rest });
    const worker = await scene.start("worker", { ...ofWorker, ...rest });
    await callAt(rest.listen, { call: "init" });
    await worker.kv.put("a", "", PATIENT);
    await host.close();
    const before = readdirSync(rest.backup.dir);
    await worker.kv.put("b", "", PATIENT);
    await eventually("the number stays", () => worker.status().host?.id === ofHost.id);
    const isNew = (name: string): boolean => name.endsWith(".snap") && !before.includes(name);
    await eventually("a new backup", () => readdirSync(rest.backup.dir).some(isNew));
  });

  test("a host without a machine leaves the member to a worker that has one", async (t) => {
    const scene = new SharedDirectory(t);
    const plain = await scene.start("plain");

    const worker = await scene.start("with a machine", { machine: first });

    assert.equal(await worker.with(PATIENT).do.add(), 1);
    await plain.kv.put("a", "b", PATIENT);
    assert.equal(scene.failures.size, 0);
  });

  test("a host whose code replays the log differently leaves the member to the earlier code", async (t) => {
    const scene = new SharedDirectory(t);
    const code = `const { share, machine } = await import(process.argv[1]);
      const commands = { add: (state) => ++state.total, reset: (state) => (state.total = 0) };
      const worker = await share({ dir: process.argv[2], machine: machine({ state: () => ({ total: 0 }), commands }) });
      for (let nth = 0; nth < 20; nth++) await worker.with({ timeoutMs: Infinity }).do.add();
      process.kill(process.pid, "SIGKILL");`;
    const host = new Program(nodeEval(code, installedUrl("holdfast"), scene.dir), { t });
    await host.exited;
    const add = (state: { total: number }) => (state.total += 2);
    const changed = await scene.start("changed", {
      machine: { ...first, commands: { ...first.commands, add } },
    });
    await assert.rejects(changed.with(PATIENT).do.add(), { reason: "differs" });

    const earlier = await scene.start("earlier", { machine: first });
    await scene.untilHost("earlier");

    assert.equal(await earlier.with(PATIENT).do.add(), 21);
  });

  test("a frozen host keeps the directory, and the others name its process", async (t) => {
    const scene = new SharedDirectory(t);
    const code = `const { share } = await import(process.argv[1]);
      await share({ dir: process.argv[2] });
      console.log("handlers:", process.eventNames().filter((name) => /^SIG(INT|TERM)/.test(String(name))).length);`;
    const host = new Program(nodeEval(code, installedUrl("holdfast"), scene.dir), { t });
    await host.prints(/handlers: 0/);
    await assert.rejects(open({ dir: scene.dir, log }), /call share instead of open/);
    const early = await scene.start("early");
    host.pause();
    await using late = await share({ dir: scene.dir, log });
    const named = new RegExp(`process ${host.pid} .*doesn't answer`);
    for (const worker of [early, late]) {
      await eventually("it is named", () => named.test(worker.status().trouble ?? ""));
      await assert.rejects(worker.kv.get("a", { timeoutMs: 50 }), { detail: named });
      assert.match(worker.metrics(), /^holdfast_healthy 0$/m);
    }
    assert.deepEqual(scene.hosts, []);
    host.resume();
    await late.kv.put("a", "1", PATIENT);
    await host.kill();
    assert.equal((await early.kv.get("a", PATIENT))?.value, "1");
  });
});
