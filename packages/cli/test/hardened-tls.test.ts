/** Real servers with the TLS settings of hardening guides, under an intermediate CA. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, connect } from "node:tls";
import { GrpcClient, PUT, WATCH } from "@holdfast/server";
import {
  CertificateAuthority,
  type CertificateFiles,
  CLI,
  eventually,
  freeAddresses,
  Program,
  runCli,
  startCli,
  tmpDir,
} from "@holdfast/testkit";

const AES_128 = "ECDHE-ECDSA-AES128-GCM-SHA256";
const AES_256 = "ECDHE-ECDSA-AES256-GCM-SHA384";
const KEY = Buffer.from("key");

function company(t: TestContext) {
  const dir = tmpDir(t);
  const root = new CertificateAuthority(dir);
  const ours = new CertificateAuthority(dir, "ours", { parent: root });
  const pemOf = ({ certificateFile, keyFile }: CertificateFiles): ConnectionOptions => ({
    cert: readFileSync(certificateFile),
    key: readFileSync(keyFile),
    ca: readFileSync(root.file),
  });
  return { dir, root, ours, pemOf };
}

function dial(address: string, options: ConnectionOptions) {
  return connect({ host: "127.0.0.1", port: Number(address.split(":")[1]), ...options });
}

/** The version of TLS, or the cipher suite in TLS 1.2, or "refused". */
async function handshake(address: string, options: ConnectionOptions): Promise<string> {
  const socket = dial(address, options);
  const agreed = () => (socket.getProtocol() === "TLSv1.3" ? "TLSv1.3" : socket.getCipher().name);
  return await once(socket, "secureConnect")
    .then(agreed, () => "refused")
    .finally(() => socket.destroy());
}

async function canPut(address: string, options: ConnectionOptions): Promise<boolean> {
  const client = new GrpcClient(`https://${address}`, options);
  const [{ status }] = await Promise.allSettled([client.call(PUT, { kind: "put", key: KEY })]);
  client.close();
  return status === "fulfilled";
}

test("a config file like RKE2's restricts both ports, and a revocation ends a watch", async (t) => {
  const { dir, root, ours, pemOf } = company(t);
  const [peer = "", client = ""] = await freeAddresses(2);
  ours.sign("member");
  const [alice, bob] = [ours.sign("alice"), ours.sign("bob")];
  const stranger = new CertificateAuthority(dir, "sibling", { parent: root }).sign("stranger");
  appendFileSync(stranger.certificateFile, readFileSync(root.file));
  const crlFile = join(dir, "revoked.crl");
  writeFileSync(crlFile, ours.revoke([]));
  const files = `
  cert-file: member.crt
  key-file: member.key
  trusted-ca-file: ours.crt
  client-cert-auth: true
  auto-tls: false`;
  const config = `
listen-peer-urls: https://${peer}
listen-client-urls: https://${client}
tls-min-version: TLS1.2
cipher-suites:
- TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305
- TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305
client-transport-security:${files}
  crl-file: revoked.crl
  allowed-cn: [alice, bob, stranger]
peer-transport-security:${files}`;
  writeFileSync(join(dir, "etcd.yml"), config);
  const server = startCli(t, ["serve", "--config-file=etcd.yml"], dir);
  await server.prints(/listens for clients/);

  for (const address of [peer, client]) {
    const tried = [
      {},
      ...[AES_128, AES_256].map((ciphers) => ({ ciphers, maxVersion: "TLSv1.2" })),
    ];
    const agreed = tried.map((more) => handshake(address, { ...pemOf(bob), ...(more as object) }));
    assert.deepEqual(await Promise.all(agreed), ["TLSv1.3", AES_128, "refused"]);
  }
  await eventually("a put", () => canPut(client, pemOf(alice)));
  assert.equal(await canPut(client, pemOf(stranger)), false);
  assert.equal(await canPut(client, pemOf(ours.sign("carol"))), false);

  const watch = async (files: CertificateFiles) => {
    const grpc = new GrpcClient(`https://${client}`, pemOf(files));
    t.after(() => grpc.close());
    const stream = grpc.open(WATCH);
    const options = { progressNotify: false, filters: [], prevKv: false, watchId: 0 };
    stream.send({ create: { key: KEY, rangeEnd: Buffer.of(), startRevision: 0, ...options } });
    assert.equal((await stream.next())?.created, true);
    return stream;
  };
  const [ofAlice, ofBob] = [await watch(alice), await watch(bob)];
  const kept: ConnectionOptions[] = [];
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const options = { ...pemOf(alice), maxVersion };
    const socket = dial(client, options).on("error", () => {});
    const [session] = await once(socket.resume(), "session");
    const again = dial(client, { ...options, session });
    await once(again, "secureConnect");
    assert.equal(again.isSessionReused(), false);
    again.destroy();
    kept.push({ ...options, session });
  }
  writeFileSync(crlFile, ours.revoke([alice.certificateFile], { isDer: true }));
  await assert.rejects(ofAlice.next(), { status: 14 });
  writeFileSync(crlFile, "");
  await server.prints(/revoked.crl is not a complete revocation list.*stays in use/);
  for (const options of kept) assert.equal(await canPut(client, options), false);
  assert.equal(await canPut(client, pemOf(bob)), true);
  assert.equal((await ofBob.next())?.events?.length, 1);
});

test("members with separate client certificates and other versions serve commands and imports", async (t) => {
  const { dir, ours, pemOf } = company(t);
  const [peerA = "", peerB = "", clientA = "", clientB = ""] = await freeAddresses(4);
  const server = ours.sign("server", { usage: "serverAuth" });
  const dialer = ours.sign("dialer", { usage: "clientAuth", names: "" });
  writeFileSync(join(dir, "revoked.crl"), ours.revoke([server.certificateFile]));
  const env = {
    ...process.env,
    ETCD_INITIAL_CLUSTER: `a=https://${peerA},b=https://${peerB}`,
    ETCD_PEER_CLIENT_CERT_FILE: "dialer.crt",
    ETCD_PEER_CLIENT_KEY_FILE: "dialer.key",
    ETCD_PEER_CERT_ALLOWED_CN: "server,dialer",
    ETCD_CLIENT_CERT_ALLOWED_HOSTNAME: "",
  };
  const files = ["cert-file=server.crt", "key-file=server.key", "trusted-ca-file=ours.crt"];
  const serve = (name: string, peer: string, client: string, ...more: string[]) => {
    const urls = [`--listen-peer-urls=https://${peer}`, `--listen-client-urls=https://${client}`];
    const tls = files.flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
    const command = [process.execPath, CLI, "serve", `--name=${name}`, ...urls, ...tls, ...more];
    return new Program(command, { t, cwd: dir, env }).prints(/listens for clients/);
  };
  await Promise.all([
    serve("a", peerA, clientA, "--tls-max-version=TLS1.2"),
    serve("b", peerB, clientB),
  ]);
  await eventually("a put", () => canPut(clientA, pemOf(dialer)));
  for (const address of [peerA, clientA]) {
    assert.equal(await handshake(address, { ...pemOf(dialer), minVersion: "TLSv1.3" }), "refused");
  }

  const tls = ["--tls-certificate=dialer.crt", "--tls-key=dialer.key", "--tls-ca=ours.crt"];
  const list = ["member", "list", `--members=${peerA}`, ...tls];
  const listed = await runCli(t, list, dir);
  assert.ok(listed.stdout.includes(peerB), listed.stderr);
  const warned = await runCli(t, [...list, "--tls-crl=revoked.crl"], dir);
  assert.match(warned.stderr, /its certificate is revoked/);

  const outsider = ours.sign("outsider");
  const own = [`--tls-certificate=${outsider.certificateFile}`, `--tls-key=${outsider.keyFile}`];
  const outside = ["member", "list", "--tls-ca=ours.crt", ...own];
  for (const peer of [peerA, peerB]) {
    const { stderr } = await runCli(t, [...outside, `--members=${peer}`], dir);
    assert.match(stderr, /its log says why it refuses this certificate/);
  }

  const [peer, target] = await freeAddresses(2);
  const urls = [`--listen-peer-urls=http://${peer}`, `--listen-client-urls=http://${target}`];
  await startCli(t, ["serve", "--name=target", ...urls], dir).prints(/listens for clients/);
  const ends = [`--from=https://${clientB}`, `--to=http://${target}`];
  // The import reads files as a server does: here a byte order mark, the key and the chain.
  const both = ["dialer.key", "dialer.crt"].map((name) => readFileSync(join(dir, name)));
  writeFileSync(join(dir, "dialer.pem"), `\ufeff${both.join("")}`);
  const from = ["--from-ca=ours.crt", "--from-certificate=dialer.pem", "--from-key=dialer.pem"];
  const imported = await runCli(t, ["import", "--once", ...ends, ...from], dir);
  assert.equal(imported.code, 0, imported.stderr);
  const anonymous = await runCli(t, ["import", "--once", ...ends, "--from-ca=ours.crt"], dir);
  assert.match(anonymous.stderr, /--from-\* flags for TLS, and its log\n$/);
  assert.doesNotMatch(anonymous.stderr, /SSL routines/);
});
