/** Several ports, TLS and mutual TLS for clients. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { GrpcClient, PUT, type ServeOptions, serve, serveInternally } from "@holdfast/server";
import { CertificateAuthority, eventually, freePorts } from "@holdfast/testkit";
import { open } from "holdfast";
import { withApi } from "./api-scene.ts";
import { ask, pemOf } from "./requests.ts";
import { newDir, QUIET } from "./server-scene.ts";
import { bytes } from "./text.ts";

const A_PUT = { kind: "put", key: bytes("k") } as const;

test("a member serves plain, mutual TLS and metrics ports, and renews its certificate", async (t) => {
  const dir = newDir(t);
  const [ca, otherCa] = [new CertificateAuthority(dir), new CertificateAuthority(dir, "other")];
  const clientTls = ca.sign("server");
  const aliceFiles = ca.sign("alice", { usage: "clientAuth" });
  const alice = pemOf(aliceFiles);
  const stranger = { ...pemOf(otherCa.sign("stranger")), ca: alice.ca };
  const lines: string[] = [];
  const log = { ...QUIET, warn: (_: object, line: string) => void lines.push(line) };
  const member = await open({ dir: newDir(t), log });
  t.after(() => member.close());
  const [plain = "", secure = "", metrics = ""] = (await freePorts(3)).map(
    (port, at) => `http${at === 1 ? "s" : ""}://127.0.0.1:${port}`,
  );
  await serveInternally(member, {
    listen: [secure, plain.replace("127.0.0.1", "localhost"), plain],
    advertise: ["http://db1.example:2379"],
    clientTls,
    etcd: { listenMetrics: [metrics] },
  });
  const put = (url: string, tls = {}) => {
    const client = new GrpcClient(url, tls);
    return client.call(PUT, A_PUT).finally(() => client.close());
  };

  await put(plain);
  await put(secure, alice);
  await assert.rejects(put(secure, stranger), { status: 14 });
  await assert.rejects(put(secure, { ca: alice.ca }), { status: 14 });
  await assert.rejects(put(metrics), { status: 14 });
  await assert.rejects(ask(`${secure}/health`, stranger));
  assert.match(lines.join(), /handshake with a client has failed: its certificate isn't signed/);
  const statuses = [
    await ask(`${plain}/status`, { headers: { host: "db1.example" } }),
    await ask(`${plain}/status`, { headers: { host: "db2.example" } }),
    await ask(`${secure}/live/store`, { ...alice, headers: { origin: secure } }),
    await ask(`${secure}/status`, { ...alice, headers: { origin: secure.replace("s:", ":") } }),
    await ask(`${metrics}/metrics`),
    await ask(`${metrics}/status`),
    await ask(`${metrics}/v3/kv/range`, { body: "{}" }),
  ].map(({ status }) => status);
  assert.deepEqual(statuses, [200, 403, 200, 403, 200, 404, 404]);

  const port = Number(new URL(secure).port);
  const greet = async (ALPNProtocols: string[]) => {
    const socket = connectTls({ host: "127.0.0.1", port, ALPNProtocols, ...alice });
    await once(socket, "secureConnect");
    const seen = `${socket.alpnProtocol} ${socket.getPeerCertificate().subject.CN}`;
    socket.destroy();
    return seen;
  };
  assert.equal(await greet(["h2", "http/1.1"]), "h2 server");
  assert.equal(await greet(["http/1.1"]), "http/1.1 server");
  const renewed = ca.sign("renewed");
  copyFileSync(renewed.certificateFile, clientTls.certificateFile);
  await eventually("a warning", () => /doesn't belong.*stays in use/.test(lines.join()));
  assert.equal(await greet(["h2"]), "h2 server");
  writeFileSync(clientTls.keyFile, readFileSync(renewed.keyFile));
  await eventually("the new certificate", async () => (await greet(["h2"])) === "h2 renewed");

  const [free] = await freePorts(1);
  const https = "https://127.0.0.1:0";
  const oldCa = new CertificateAuthority(dir, "old", { days: -1 }).file;
  const mistakes: [ServeOptions, RegExp][] = [
    [{ listen: [] }, /^listen: must be an address .*, got an empty list/],
    [{ listen: "unix://a:0" }, /^listen: must be host:port, or a URL with http/],
    [{ listen: https }, /^clientTls: https:.* needs a certificate/],
    [{ listen: "127.0.0.1:0", clientTls }, /^clientTls: no address uses it/],
    [
      { listen: https, clientTls: { ...clientTls, keyFile: "" } },
      /^clientTls.keyFile: must name a file/,
    ],
    [{ listen: https, clientTls: { ...clientTls, caFile: renewed.keyFile } }, /has no certificate/],
    [{ listen: https, clientTls: ca.sign("expired", { days: -1 }) }, /expired.crt has expired/],
    [{ listen: https, clientTls: { ...clientTls, caFile: oldCa } }, /old.crt has expired/],
    [{ listen: https, clientTls: aliceFiles }, /must allow server authentication/],
    [{ listen: [secure, secure.replace("s:", ":")], clientTls }, /can't share a port/],
    [{ listen: "127.0.0.1:0", advertise: ["db1:2379"] }, /^advertise: must be a list of URLs/],
    [{ listen: [`127.0.0.1:${free}`, plain] }, /is in use/],
  ];
  for (const [options, message] of mistakes) {
    await assert.rejects(serve(member, options), { message });
  }
  await assert.rejects(ask(`http://127.0.0.1:${free}/health`), { code: "ECONNREFUSED" });
});

test("a handshake has a deadline, and counts as a connection", async (t) => {
  const { caFile, ...clientTls } = new CertificateAuthority(newDir(t)).sign("server");
  const address = { host: "127.0.0.1", port: 0, hasTls: true };
  await withApi(
    async ({ api }) => {
      const socket = connect(api.address).on("error", () => {});
      // The header of a long record, and then a byte at a time.
      socket.write(Uint8Array.of(0x16, 3, 1, 0x30, 0));
      const drip = setInterval(() => socket.write("\x01"), 10);
      await new Promise((closed) => socket.resume().on("close", closed));
      clearInterval(drip);
    },
    { address, clientTls, stallMs: 50 },
  );
  const lines: string[] = [];
  await withApi(
    async ({ api }) => {
      const silent = connect(api.address).on("error", () => {});
      await once(silent.resume(), "connect");
      const { status } = await ask(`${api.urls[0]}/metrics`, { ca: readFileSync(caFile) });
      assert.equal(status, 200);
      assert.match(lines.join(), /^1 clients are connected/);
      await eventually("the silent one is closed", () => silent.destroyed);
    },
    { address, clientTls, connectionsMax: 1, onLine: (line) => lines.push(line) },
  );
});

test("a member serves the host of its own peer address, also after an update", async (t) => {
  const [port] = await freePorts(1);
  const place = { members: { 1: `etcd1.test:${port}` }, listen: `127.0.0.1:${port}` };
  const lines: string[] = [];
  const log = { ...QUIET, warn: (_: object, line: string) => void lines.push(line) };
  await using member = await open({ dir: newDir(t), log, ...place });
  const { address } = await serve(member, { listen: "127.0.0.1:0" });
  const statusFor = async (host: string) =>
    (await ask(`http://${address}/status`, { headers: { host } })).status;

  assert.equal(await statusFor("ETCD1.test:2379"), 200);
  assert.equal(await statusFor("moved.test:2379"), 403);
  assert.match(lines.join(), /refused a request for the host name "moved.test".*host-whitelist/);
  await member.members.update(1, `moved.test:${port}`);
  assert.equal(await statusFor("moved.test:2379"), 200);
});
