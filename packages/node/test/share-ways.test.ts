/** How workers reach their member, and the other members while theirs is frozen. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { describe, test } from "node:test";
import { JoinedSignal } from "@holdfast/library";
import {
  CertificateAuthority,
  eventually,
  freeAddresses,
  freePorts,
  isolated,
  runCli,
  tmpDir,
  whyNoNamespaces,
} from "@holdfast/testkit";
import { open } from "holdfast";
import { parseAddress } from "../src/basics/address.ts";
import { dialHost } from "../src/host/host-socket.ts";
import { writeMessage } from "../src/host/notices.ts";
import { throughDirectory } from "../src/sharing/directory-dialer.ts";
import { NO_LOG as log, PATIENT, SharedDirectory, startWorker } from "./share-scene.ts";

const CONTAINER = [...isolated(), "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
const NO_CHMOD = `const { default: fs } = await import("node:fs");
  fs.chmodSync = () => { throw Object.assign(new Error("EINVAL"), { code: "EINVAL" }); };
  (await import("node:module")).syncBuiltinESMExports();
  process.umask(0);`;

describe("the way to the member", { concurrency: 3 }, () => {
  const skip = whyNoNamespaces();

  for (const kind of ["without TLS", "with TLS", "if sockets have no mode"]) {
    test(`workers and commands reach another container ${kind}`, { skip }, async (t) => {
      const scene = new SharedDirectory(t);
      const [address = ""] = await freeAddresses(1);
      const tls = new CertificateAuthority(tmpDir(t)).sign("member");
      const options = kind === "with TLS" ? { tls, listen: address } : {};
      const files = [`--tls-certificate=${tls.certificateFile}`, `--tls-key=${tls.keyFile}`];
      const flags = kind === "with TLS" ? [...files, `--tls-ca=${tls.caFile}`] : [];
      const first = kind === "if sockets have no mode" ? NO_CHMOD : "";
      const host = await startWorker(
        t,
        { dir: scene.dir, ...options },
        { before: CONTAINER, first },
      );

      const workers = await Promise.all([..."abc"].map((name) => scene.start(name, options)));
      await Promise.all(workers.map((worker, nth) => worker.kv.put(`key ${nth}`, "1", PATIENT)));
      const cli = async (...args: string[]) => {
        const { stdout, stderr } = await runCli(t, [...args, "--dir", scene.dir, ...flags]);
        return stdout + stderr;
      };
      assert.equal(await cli("get", "key 2"), "1");
      assert.match(await cli("status"), /leader/);
      assert.deepEqual([scene.hosts, host.stderr], [[], ""]);

      await host.kill();
      for (const worker of workers)
        assert.equal((await worker.kv.get("key 0", PATIENT))?.value, "1");
    });
  }

  test("a socket that has no mode serves only those who can read the secret", async (t) => {
    const dir = tmpDir(t);
    await startWorker(t, { dir }, { first: NO_CHMOD });
    const pathOf = (part: string): string =>
      join(dir, readdirSync(dir).find((name) => name.includes(part)) ?? assert.fail(part));
    assert.equal(statSync(pathOf(".host-")).mode & 0o777, 0o600);

    const stranger = connect(pathOf(".door-")).on("error", () => {});
    stranger.write(`${JSON.stringify({ padding: "as long as the secret would be" })}\n{}\n`);
    await once(stranger.resume(), "close");

    assert.equal(stranger.bytesRead, 0);
  });

  test("a hundred workers may be amid their handshakes at once", async (t) => {
    const dir = tmpDir(t);
    const warnings: string[] = [];
    const warn = (_: object, text: string) => text.includes("too-many") && warnings.push(text);
    await using member = await open({ dir, log: { ...log, warn } });
    const detour = throughDirectory(dir, member.status().address);

    const sockets = await Promise.all(
      Array.from({ length: 100 }, () => detour(new JoinedSignal())),
    );

    for (const socket of sockets) (socket ?? assert.fail("It wasn't passed on")).destroy();
    assert.deepEqual(warnings, []);
  });

  test("so may a hundred workers that dial the port", async (t) => {
    const dir = tmpDir(t);
    const warnings: string[] = [];
    const warn = (_: object, text: string) => text.includes("too-many") && warnings.push(text);
    await using member = await open({ dir, log: { ...log, warn } });
    const { host, port } = parseAddress(member.status().address);
    const follow = async (): Promise<Socket> => {
      const socket = (await dialHost(dir)) ?? assert.fail("No host listens");
      writeMessage(socket, {});
      await once(socket, "data");
      return socket;
    };
    const followers = await Promise.all(Array.from({ length: 100 }, follow));

    const silent = followers.map(() => connect(port, host).on("error", () => {}));
    await Promise.all(silent.map((socket) => once(socket, "connect")));
    // Connections are accepted in order, so the member has seen all others when it closes this one.
    await once(connect(port, host).end().resume(), "close");

    for (const socket of [...silent, ...followers]) socket.destroy();
    assert.deepEqual(warnings, []);
  });

  test("hot loops of the host's own calls need no socket, and cost nobody a lease", async (t) => {
    const scene = new SharedDirectory(t);
    const first = `const { Socket } = await import("node:net");
      const { connect } = Socket.prototype;
      let dials = 0;
      Socket.prototype.connect = function (...args) {
        if ([args[0]].flat()[0]?.port !== undefined) dials++;
        return connect.apply(this, args);
      };`;
    const rest = `const lease = await cluster.lock("of the host", { ttlMs: 5000 });
      while (!(await cluster.holder("of the other"))) {}
      const end = Date.now() + 7000;
      const loop = async () => { while (Date.now() < end) await cluster.kv.get("a"); };
      await Promise.all(Array.from({ length: 50 }, loop));
      console.log("lost:", lease.signal.aborted, "dials:", dials);`;
    const host = await startWorker(t, { dir: scene.dir }, { first, rest });
    const other = await scene.start("other");
    const lease = await other.lock("of the other", { ttlMs: 5000 });

    const [line] = await host.prints(/lost.*\n/);

    assert.deepEqual([line, lease.signal.aborted], ["lost: false dials: 0\n", false]);
  });

  test("a worker that starts beside its frozen member uses the others, if they are of its cluster", async (t) => {
    const scene = new SharedDirectory(t);
    const [one = "", two = "", three = ""] = await freeAddresses(3);
    const members = { 1: one, 2: two, 3: three };
    const others = await Promise.all(
      [2, 3].map((id) => open({ id, members, dir: tmpDir(t), log })),
    );
    t.after(() => Promise.all(others.map((member) => member.close())));
    await using stranger = await open({ dir: tmpDir(t), log });
    const rest = `await cluster.kv.put("color", "red", { timeoutMs: 120_000 }); console.log("put");`;
    const host = await startWorker(t, { id: 1, members, dir: scene.dir }, { rest });
    await host.prints(/put/);
    host.pause();

    const [late, misled] = await Promise.all([
      scene.start("late", { id: 1, members }),
      scene.start("misled", { id: 1, members: { 1: one, 2: stranger.status().address } }),
    ]);

    assert.equal((await late.kv.get("color", PATIENT))?.value, "red");
    await eventually("the other cluster is refused", () =>
      misled.kv.put("a", "b", { timeoutMs: 100 }).then(
        () => assert.fail("It has written to another cluster"),
        (error) => /another cluster/.test(error.detail),
      ),
    );
    await misled.close();
    host.resume();
    await eventually("it has its member", () => late.status().host?.pid === host.pid);
    await late.kv.put("color", "blue", PATIENT);
  });

  test("with discovery, it finds the others by their name", async (t) => {
    const [port] = await freePorts(1);
    const first = `const { default: dns } = await import("node:dns");
      const { lookup } = dns;
      const found = [1, 2, 3].map((nth) => ({ address: "127.0.0." + nth, family: 4 }));
      dns.lookup = (host, ...rest) =>
        host === "visits.test" ? setImmediate(rest.at(-1), null, found) : lookup(host, ...rest);`;
    const rest = `await cluster.kv.put("a", "b", { timeoutMs: 120_000 }); console.log("put");`;
    const replicas = [1, 2, 3].map((id) => {
      const listen = `127.0.0.${id}:${port}`;
      return { id, listen, dir: tmpDir(t), discover: `visits.test:${port}` };
    });
    const start = (options = {}) => startWorker(t, options, { first, rest });
    const hosts = await Promise.all(replicas.map(start));
    for (const host of hosts) await host.prints(/put/);
    hosts[0]?.pause();

    const late = await start(replicas[0]);

    await late.prints(/put/);
  });
});
