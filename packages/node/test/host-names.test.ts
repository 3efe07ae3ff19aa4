/** Members and clients with host names, on a mocked DNS (fault:dns-slow). */

import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { createServer, isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { describe, mock, type TestContext, test } from "node:test";
import { callAt, openTcpNetwork } from "@holdfast/node";
import { CertificateAuthority, eventually, freePorts, receiver, tmpDir } from "@holdfast/testkit";
import { connect, type Logger, open } from "holdfast";
import { sourceOf } from "../src/basics/address.ts";
import { isConnected, type Limits, PATIENT, QUICK, station } from "./tcp-world.ts";

const log: Logger = { debug() {}, info() {}, warn() {}, error() {} };
const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === "::1");

/** The address of each name, or the code of an error. Other names never answer. */
const zone = new Map<string, string | Promise<string>>();
const lookups: string[] = [];
const { lookup } = dns;
mock.method(dns, "lookup", async (host: string, ...rest: never[]) => {
  if (isIP(host) !== 0) return Reflect.apply(lookup, dns, [host, ...rest]);
  lookups.push(host);
  const address = await zone.get(host);
  const done: (...answer: unknown[]) => void = rest.at(-1) ?? assert.fail();
  if (address?.startsWith("E"))
    done(Object.assign(new Error(host), { code: address, syscall: "getaddrinfo" }));
  else if (address !== undefined) done(null, [{ address, family: isIP(address) }]);
});

/** Starts networks that know node 1 by its address, and node 2 by this name. */
async function pair(t: TestContext, name: string, limits: Limits) {
  const ports = await freePorts(2);
  const peers = { 1: `127.0.0.1:${ports[0]}`, 2: `${name}:${ports[1]}` };
  const open = async (id: number, own?: Limits) => {
    const listen = `127.0.0.1:${ports[id - 1]}`;
    const network = await openTcpNetwork({ ...limits, ...own, id, listen, peers });
    t.after(() => network.close());
    return network;
  };
  return (id: number, own?: Limits) => station({ open }, id, own);
}

/** Founds a cluster of three on 127.0.0.1, where each member has a name in this domain. */
async function trio(t: TestContext, domain: string, hasTls = false) {
  const ports = await freePorts(3);
  const hostOf = (id: number): string => `m${id}.${domain}`;
  const members = Object.fromEntries(
    ports.map((port, at) => [at + 1, `${hostOf(at + 1)}:${port}`]),
  );
  const ca = hasTls ? new CertificateAuthority(tmpDir(t)) : undefined;
  const starts = [1, 2, 3].map((id) => {
    zone.set(hostOf(id), "127.0.0.1");
    const tls = ca && { tls: ca.sign(`m${id}`, { names: `DNS:${hostOf(id)}` }) };
    const options = { id, dir: tmpDir(t), members, listen: `127.0.0.1:${ports[id - 1]}`, log };
    return () => open({ ...options, ...tls });
  });
  const running = await Promise.all(starts.map((start) => start()));
  const ready = (): Promise<unknown> =>
    eventually("all are ready", () => running.every((one) => one.status().trouble === undefined));
  /** Restarts a member, while DNS gives this answer for it. */
  const restart = async (id: number, answer: string): Promise<void> => {
    await running[id - 1]?.close();
    zone.set(hostOf(id), answer);
    running[id - 1] = await (starts[id - 1] ?? assert.fail())();
    await ready();
  };
  await ready();
  const close = async (): Promise<void> => void (await Promise.all(running.map((m) => m.close())));
  return { running, restart, [Symbol.asyncDispose]: close };
}

describe("host names", { concurrency: true }, () => {
  for (const hasTls of [false, true]) {
    test(`identity-16 two members that DNS doesn't lead to go on alone, TLS ${hasTls}`, async (t) => {
      await using cluster = await trio(t, `moved-${hasTls}.test`, hasTls);
      await cluster.restart(3, "127.0.0.2");
      await cluster.restart(2, "ENOTFOUND");
      const [one = assert.fail(), two = assert.fail()] = cluster.running;
      // Such a request has a connection of its own.
      const isReached = async () =>
        one.members.setPriority(2, 1).then(
          () => true,
          () => false,
        );
      await eventually("a request reaches it", isReached);
      await one.close();
      await two.kv.put("a", "1", { timeoutMs: 60_000 });
    });
  }

  test("identity-16 the IP address of a member that is gone isn't called", async (t) => {
    const warnings: string[] = [];
    const [own = 0, port = 0] = await freePorts(2);
    const members = { 1: `127.0.0.1:${own}`, 2: `once.test:${port}` };
    const warn = (...parts: unknown[]): void => void warnings.push(JSON.stringify(parts));
    zone.set("once.test", "127.0.0.1");
    await using one = await open({ id: 1, dir: tmpDir(t), members, log: { ...log, warn } });
    await using two = await open({
      id: 2,
      dir: tmpDir(t),
      members,
      log,
      listen: `127.0.0.1:${port}`,
    });
    await one.kv.put("a", "1", { timeoutMs: 60_000 });
    zone.set("once.test", "ENOTFOUND");
    await two.close();
    await eventually("it misses the peer", () => warnings.join().includes("no address for once"));

    let calls = 0;
    const heir = createServer((socket) => {
      calls++;
      socket.destroy();
    });
    t.after(() => heir.close());
    await once(heir.listen(port, "127.0.0.1"), "listening");
    const count = (): number => lookups.filter((host) => host === "once.test").length;
    const before = count();
    await eventually("its lanes try again", () => count() >= before + 4);
    assert.equal(calls, 0);
  });

  test("identity-16 a connection from a sidecar has no source", () => {
    const localAddress = "::ffff:10.0.0.1";
    assert.equal(sourceOf({ localAddress, remoteAddress: "::ffff:10.0.0.2" }), "10.0.0.2");
    assert.equal(sourceOf({ localAddress, remoteAddress: "::ffff:127.0.0.6" }), undefined);
  });

  test("identity-16 a lane doesn't wait out an attempt by name that hangs", async (t) => {
    const [own, port] = await freePorts(2);
    const peers = { 1: `127.0.0.1:${own}`, 2: `hanging.test:${port}` };
    const limits = { ...PATIENT, handshakeMs: 3_600_000, peers };
    const one = await openTcpNetwork({ ...limits, id: 1, listen: peers[1] });
    const two = await openTcpNetwork({ ...limits, id: 2, listen: `127.0.0.1:${port}` });
    t.after(() => Promise.all([one.close(), two.close()]));
    two.start(receiver(2));
    one.start({ ...receiver(1), ipOf: () => "127.0.0.1" });
    await eventually("it connects", () => one.stats()[0]?.sending.append.connected === true);
  });

  test("a peer is reached after a lookup that outlasts the time to connect", async (t) => {
    let answer = (_address: string): void => {};
    zone.set("slow.test", new Promise((resolve) => (answer = resolve)));
    const start = await pair(t, "slow.test", QUICK);
    const [one] = [await start(1), await start(2)];
    const why = "DNS hasn't answered for slow.test";
    await eventually("DNS is named", () => one.reports.some((it) => Object(it).why === why));
    assert.equal(lookups.filter((host) => host === "slow.test").length, 1);
    zone.delete("slow.test");
    answer("127.0.0.1");
    await eventually("all lanes connect", () => isConnected(one, 2));
  });

  test("a peer is reached at its last address, whose failures name DNS, also with TLS", async (t) => {
    const ca = new CertificateAuthority(tmpDir(t));
    const tls = ca.sign("both", { names: "DNS:gone.test,IP:127.0.0.1" });
    zone.set("gone.test", "127.0.0.1");
    const start = await pair(t, "gone.test", { ...PATIENT, tls });
    const one = await start(1);
    await eventually("an attempt fails", () => one.reports.length > 0);
    zone.set("gone.test", "EAI_AGAIN");
    const why = /^the DNS lookup of gone.test failed .* at its last address: connect ECONNREFUSED/;
    await eventually("DNS is named", () => one.reports.some((it) => why.test(Object(it).why)));
    await start(2);
    await eventually("all lanes connect", () => isConnected(one, 2));
  });

  test("a client names DNS, and reaches the member whose name works", async (t) => {
    const [port] = await freePorts(1);
    zone.set("healthy.test", "127.0.0.1");
    const client = await connect({ members: [`dead.test:${port}`, `healthy.test:${port}`], log });
    t.after(() => client.close());
    const why = `dead.test:${port}: DNS hasn't answered for dead.test`;
    await eventually("DNS is named", () => client.status().trouble?.includes(why) === true);
    await using _member = await open({ dir: tmpDir(t), listen: `127.0.0.1:${port}`, log });
    await eventually("it connects", () => client.status().member === `healthy.test:${port}`);
    assert.equal(lookups.filter((host) => host === "dead.test").length, 1);
  });

  test("a client doesn't call the last address of a name that no longer exists", async (t) => {
    const [port] = await freePorts(1);
    zone.set("left.test", "127.0.0.1");
    const client = await connect({ members: [`left.test:${port}`], log });
    t.after(() => client.close());
    await eventually("it is refused", () => /ECONNREFUSED/.test(client.status().trouble ?? ""));
    zone.set("left.test", "ENOTFOUND");
    const why = /DNS has no address for left.test \(ENOTFOUND\)$/;
    await eventually("only DNS is named", () => why.test(client.status().trouble ?? ""));
  });

  test("an operator's request and a listener name DNS", async () => {
    await assert.rejects(callAt("mute.test:1", { call: "status" }, undefined, 50), {
      message: "mute.test:1: DNS hasn't answered for mute.test",
    });
    zone.set("unknown.test", "ENOTFOUND");
    await assert.rejects(openTcpNetwork({ id: 1, listen: "unknown.test:1", peers: {} }), {
      code: "ADDRESS_UNUSABLE",
      message: /DNS has no address for unknown.test/,
    });
  });

  test("a member with a name is reached over IPv6 and IPv4", { skip: !hasIpv6 }, async (t) => {
    const [port = 0] = await freePorts(1);
    zone.set("six.test", "::1");
    const members = { 1: `six.test:${port}` };
    await using _member = await open({ dir: tmpDir(t), members, log });
    for (const host of ["six.test", "127.0.0.1"]) {
      assert.ok(await callAt(`${host}:${port}`, { call: "snapshot" }), host);
    }
  });
});
