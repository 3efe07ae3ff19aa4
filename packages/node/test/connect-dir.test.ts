/** `connect({ dir })`: a client that finds its member through a directory, and never runs it. */

import assert from "node:assert/strict";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import {
  CertificateAuthority,
  eventually,
  freeAddresses,
  freePorts,
  isolated,
  type Program,
  tmpDir,
  whyNoNamespaces,
} from "@holdfast/testkit";
import { connect, open, share } from "holdfast";
import { RunningMember } from "../src/member/running-member.ts";
import { moduleUrl, start } from "./lock-processes.ts";
import { NO_LOG as log, PATIENT, SharedDirectory, startWorker } from "./share-scene.ts";

const CONTAINER = [...isolated(), "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

/** Runs `code` in another process, where it has `connect`. */
function run(code: string, env: Record<string, string> = {}): Program {
  return start(`Object.assign(process.env, ${JSON.stringify(env)});
    const { connect } = await import(${JSON.stringify(moduleUrl("index"))});
    ${code}`);
}

describe("connect with dir", { concurrency: 3 }, () => {
  test("it waits for a member, follows takeovers, and leaves the directory alone", async (t) => {
    const scene = new SharedDirectory(t);
    const dir = join(scene.dir, "data");
    await using client = await connect({ dir, log });
    const isExplained = (): boolean =>
      /no member runs in .*data/.test(`${client.status().trouble}`);
    await eventually("it says what is missing", isExplained);
    const refusal = { name: "NotDone", detail: /call.* share or open/ };
    await assert.rejects(client.kv.get("a", { timeoutMs: 50 }), refusal);
    assert.equal(existsSync(dir), false);

    const put = client.kv.put("a", "1", PATIENT);
    const first = await startWorker(t, { dir });
    await put;
    const lease = await client.lock("mine", { ttlMs: 600_000 });
    assert.doesNotMatch(readdirSync(dir).join(), /worker-/);
    const second = await scene.start("second", { dir });
    await first.kill();
    assert.equal((await client.kv.get("a", PATIENT))?.value, "1");

    await second.close();
    await eventually("it doesn't take over", isExplained);
    await scene.start("third", { dir });
    await client.kv.put("a", "2", PATIENT);
    assert.deepEqual([lease.signal.aborted, client.status().trouble], [false, undefined]);
    await client.close();
  });

  test("it runs its own schedules, and has no place in the order of succession", async (t) => {
    const dir = tmpDir(t);
    await using member = await open({ dir, log });
    await using client = await connect({ dir, log });
    let runs = 0;
    client.schedule("job", { everyMs: 200 }, () => void runs++);

    await eventually("the job runs", () => runs > 2);

    const { announcer } = RunningMember.partsOf(member) ?? assert.fail();
    assert.deepEqual(announcer.candidates, []);
  });

  test("a process of jobs stays alive without a member, and warns of that", async (t) => {
    const dir = tmpDir(t);
    const jobs = run(`const cluster = await connect({ dir: ${JSON.stringify(dir)} });
      cluster.schedule("job", { everyMs: 200 }, () => void cluster.close().then(() => console.log("ran")));`);
    t.after(() => jobs.child.kill("SIGKILL"));
    await eventually("it warns", () =>
      /can't reach the cluster: .*no member runs/.test(jobs.stderr),
    );

    await using _member = await open({ dir, log });

    const { code, stdout } = await jobs.ended();
    assert.deepEqual([code, stdout], [0, "ran\n"]);
  });

  test("dir wins over the variables, but HOLDFAST_DIR doesn't select it", async (t) => {
    const dir = tmpDir(t);
    await using member = await open({ dir, log });
    await member.kv.put("a", "found", PATIENT);
    const [port] = await freePorts(1);
    const read = `const cluster = await connect({ dir: ${JSON.stringify(dir)} });
      console.log((await cluster.kv.get("a", ${JSON.stringify(PATIENT)})).value);
      await cluster.close();`;

    for (const name of ["HOLDFAST_MEMBERS", "HOLDFAST_DISCOVER"]) {
      const { stdout, stderr } = await run(read, { [name]: `localhost:${port}` }).ended();
      assert.deepEqual([stdout, stderr], ["found\n", ""]);
    }
    const { stderr } = await run("await connect()", { HOLDFAST_DIR: dir }).ended();
    assert.match(stderr, /members: must have the address/);
  });

  test("dir must be a path, and is refused beside members and discover", async () => {
    for (const other of [{ members: ["127.0.0.1:1"] }, { discover: "localhost:1" }]) {
      const refusal = { code: "HOLDFAST_CONFIG", message: /dir: replaces/ };
      await assert.rejects(connect({ dir: "data", ...other }), refusal);
    }
    for (const dir of ["", " ", null, 1]) {
      await assert.rejects(connect({ dir: dir as string }), /dir: must name a directory/);
    }
  });

  for (const way of ["dir", "members", "share"] as const) {
    test(`by ${way}, it fails when its cluster is replaced, and its maps and watches end`, async (t) => {
      const [address = ""] = await freeAddresses(1);
      const dir = join(tmpDir(t), "data");
      const settings = { dir, members: { 1: address }, log };
      const first = await open(settings);
      const failures: Error[] = [];
      const common = { log, onFailure: (error: Error) => void failures.push(error) };
      await using client = await (way === "share"
        ? share({ ...settings, ...common })
        : connect({ ...(way === "dir" ? { dir } : { members: [address] }), ...common }));
      await client.kv.put("a", "1", PATIENT);
      const map = await client.map<number>("prices");
      const lease = await client.lock("name", { ttlMs: 600_000 });
      const stopped = { name: "NotDone", reason: "failed", detail: /another cluster.*restart/ };
      const loops = [client.kv.watch("a"), map.changes()].map((changes) =>
        assert.rejects(changes[Symbol.asyncIterator]().next(), stopped),
      );
      rmSync(dir, { recursive: true, maxRetries: 5 });
      await first.close();

      // A worker founds the next cluster itself.
      await using _second = way === "share" ? undefined : await open(settings);

      await Promise.all(loops);
      await eventually("it is told", () => failures.length > 0);
      assert.deepEqual(
        failures.map((one) => Object(one).code),
        ["HOLDFAST_CONFIG"],
      );
      assert.match(`${client.status().trouble}`, /another cluster.*restart/);
      assert.throws(() => map.get("tea"), stopped);
      assert.ok(lease.signal.aborted);
      await assert.rejects(client.kv.get("a", PATIENT), stopped);
      await assert.rejects(client.kv.put("a", "2", PATIENT), stopped);
    });
  }

  const skip = whyNoNamespaces();
  test("with TLS, it reaches a member with a host name in a container", { skip }, async (t) => {
    const dir = tmpDir(t);
    const tls = new CertificateAuthority(tmpDir(t)).sign("member", { names: "DNS:one.localhost" });
    const members = { 1: "one.localhost:7101" };
    await startWorker(t, { dir, tls, members }, { before: CONTAINER });
    await using client = await connect({ dir, tls, log });
    await using plain = await connect({ dir, log });

    await client.kv.put("a", "1", PATIENT);

    await eventually("it asks for TLS", () => /tls is needed/.test(`${plain.status().trouble}`));
  });
});
