/** Members and clients with host names, on a mocked DNS (fault:dns-slow). */

import assert from "node:assert/strict";
import dns from "node:dns";
import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { describe, mock, type TestContext, test } from "node:test";
import { CertificateAuthority, eventually, freePorts, tmpDir } from "@holdfast/testkit";
import { connect, type Logger, open } from "holdfast";
import { callAt, openTcpNetwork } from "holdfast/internal";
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

describe("host names", { concurrency: true }, () => {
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
