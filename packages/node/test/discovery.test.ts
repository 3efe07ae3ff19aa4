/** Members and clients with `discover`, on real sockets and a mocked DNS. */

import assert from "node:assert/strict";
import dns from "node:dns";
import { isIP } from "node:net";
import { describe, mock, test } from "node:test";
import { lookUpReplicas } from "@holdfast/node";
import { CertificateAuthority, eventually, freePorts, tmpDir } from "@holdfast/testkit";
import { connect, fromEnv, type Logger, type Member, open } from "holdfast";

const log: Logger = { debug() {}, info() {}, warn() {}, error() {} };
const skip = process.platform !== "linux" && "only Linux has all of 127.0.0.0/8";

/** The addresses of each name, or the code of an error. */
const zone = new Map<string, readonly string[] | string>();
const { lookup } = dns;
mock.method(dns, "lookup", (host: string, ...rest: never[]) => {
  if (isIP(host) !== 0) return Reflect.apply(lookup, dns, [host, ...rest]);
  const done: (...answer: unknown[]) => void = rest.at(-1) ?? assert.fail();
  const answer = zone.get(host) ?? "ENOTFOUND";
  if (typeof answer === "string")
    setImmediate(done, Object.assign(new Error(host), { code: answer }));
  else
    setImmediate(
      done,
      null,
      answer.map((address) => ({ address, family: isIP(address) })),
    );
});

function ready(...members: readonly Member[]): Promise<void> {
  return eventually("all are ready", () => members.every((one) => !one.status().trouble));
}

describe("discovery", { concurrency: true, skip }, () => {
  test("discovery-8 replicas and clients need certificates only for the name", async (t) => {
    const [port] = await freePorts(1);
    const ca = new CertificateAuthority(tmpDir(t));
    const tls = ca.sign("replica", { names: "DNS:tls.test" });
    const discover = `tls.test:${port}`;
    const optionsOf = (id: number, ip = `127.0.0.1${id}`) =>
      ({ id, discover, tls, log, dir: tmpDir(t), listen: `${ip}:${port}` }) as const;
    const forOther = ca.sign("other", { names: "DNS:other.test" });
    await assert.rejects(open({ ...optionsOf(1), tls: forOther }), /not for tls.test/);

    zone.set("tls.test", ["127.0.0.11", "127.0.0.12", "127.0.0.13"]);
    const third = optionsOf(3);
    await using one = await open(optionsOf(1));
    await using two = await open(optionsOf(2));
    await using three = await open(third);
    await ready(one, two, three);

    // DNS still has its old address.
    await three.close();
    await using moved = await open({ ...third, listen: `127.0.0.19:${port}` });
    await ready(moved);

    // A dial of the name reaches only this replica, which belongs to another deployment.
    const foreign = { discover: `other.test:${port}`, tls: forOther };
    await using stranger = await open({ ...optionsOf(4), ...foreign });
    zone.set("tls.test", ["127.0.0.14", "127.0.0.11"]);
    await using client = await connect({ discover, tls, log });
    await client.kv.put("color", "blue", { timeoutMs: 60_000 });
    assert.equal((await moved.kv.get("color", { timeoutMs: 60_000 }))?.value, "blue");
    assert.equal(stranger.status().clusterId, 0);
  });

  test("discovery-1 a drawn number is kept, unless another replica has it", async (t) => {
    const [port] = await freePorts(1);
    const discover = `drawn.test:${port}`;
    const [dir, otherDir] = [tmpDir(t), tmpDir(t)];
    zone.set("drawn.test", ["127.0.0.11", "127.0.0.12"]);
    const start = () => open({ discover, dir, log, listen: `127.0.0.11:${port}` });
    await using first = await start();
    const { id } = first.status();
    await first.close();
    assert.equal(fromEnv({ HOLDFAST_DISCOVER: discover, HOLDFAST_DIR: dir }).id, id);

    const options = { id, discover, dir: otherDir, log, listen: `127.0.0.12:${port}` };
    await using other = await open(options);
    await using again = await start();
    assert.equal(other.status().id, id);
    assert.notEqual(again.status().id, id);
    const command = `\`holdfast init --discover ${discover} --members 127.0.0.11:${port}\``;
    await eventually(command, () => again.status().trouble?.includes(command) === true);
  });

  test("discovery-1 a host named after its address is refused, and keeps its number without a name", async (t) => {
    const env = { HOLDFAST_DISCOVER: "a.test:1", HOLDFAST_DIR: tmpDir(t) };
    const [port] = await freePorts(1);
    const members = { 24: `127.0.0.1:${port}` };
    await using old = await open({ id: 24, dir: env.HOLDFAST_DIR, members, log });
    await ready(old);
    for (const HOLDFAST_ID of ["ip-10-0-1-23", "ip-10-0-1-77.ec2.internal"]) {
      assert.throws(() => fromEnv({ ...env, HOLDFAST_ID }), /named after an IP .*: leave it out/);
    }
    assert.equal(fromEnv(env).id, 24);
  });

  test("discovery-1 a name that may end in an address keeps its ordinal, with a warning", (t) => {
    const { mock } = t.mock.method(process.stderr, "write", () => true);
    const env = { HOLDFAST_DISCOVER: "a.test:1", HOLDFAST_DIR: tmpDir(t) };
    assert.equal(fromEnv({ ...env, HOLDFAST_ID: "web-1-4-2-0" }).id, 1);
    assert.equal(mock.callCount(), 0);
    assert.equal(fromEnv({ ...env, HOLDFAST_ID: "web-10-0-1-23" }).id, 24);
    assert.match(String(mock.calls[0]?.arguments[0]), /member 24: leave it out/);
  });

  test("discovery-2 a lookup never answers with the last addresses", async () => {
    zone.set("gone.test", ["127.0.0.1", "::1"]);
    assert.deepEqual(await lookUpReplicas("gone.test:1"), ["127.0.0.1:1", "[::1]:1"]);
    zone.set("gone.test", "EAI_AGAIN");
    await assert.rejects(lookUpReplicas("gone.test:1"), /lookup of gone.test failed \(EAI_AGAIN\)/);
    zone.delete("gone.test");
    assert.deepEqual(await lookUpReplicas("gone.test:1"), []);
  });
});
