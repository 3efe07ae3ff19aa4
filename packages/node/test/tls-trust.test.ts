/** What clients need and check, and the warning before a CA expires. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { lookup } from "node:dns";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { createServer } from "node:tls";
import {
  CertificateAuthority,
  type CertificateFiles,
  eventually,
  freeAddresses,
  freePorts,
  missingOpenssl,
} from "@holdfast/testkit";
import { connect, open } from "holdfast";
import { Reporter } from "../src/network/report.ts";
import { TlsTransport } from "../src/network/tls-transport.ts";
import { reasonOf } from "../src/network/transport.ts";
import { NodeLog } from "../src/observing/node-log.ts";
import { makeCredentials, pemIn, readContents } from "../src/tls/credentials.ts";

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
const dir = mkdtempSync(join(tmpdir(), "holdfast-trust-"));
after(() => rmSync(dir, { recursive: true }));
const ca = new CertificateAuthority(dir);
const otherCa = new CertificateAuthority(dir, "other-ca", { days: 20 });
const intermediate = new CertificateAuthority(dir, "intermediate", { parent: ca, days: 20 });
const member = intermediate.sign("member", { names: "IP:127.0.0.1,DNS:localhost" });
const foreign = otherCa.sign("foreign");
const client = ca.sign("client", { usage: "clientAuth" });

/** Connects a client with a server that has this certificate. Returns the SNI, or the failure. */
async function dial(t: TestContext, files: CertificateFiles, host: string): Promise<unknown> {
  const pem = { cert: readFileSync(files.certificateFile), key: readFileSync(files.keyFile) };
  const server = createServer(pem, (socket) => socket.end(`SNI ${socket.servername}`));
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const socket = (await TlsTransport.open(client, undefined)).connect(
    { host, port, lookup },
    () => {},
  );
  return once(socket, "data").then(String, (error) => reasonOf(error, "certificate"));
}

test("certificates are verified despite NODE_TLS_REJECT_UNAUTHORIZED=0", async (t) => {
  t.mock.method(process, "emitWarning", () => {});
  process.env["NODE_TLS_REJECT_UNAUTHORIZED"] = "0";
  t.after(() => delete process.env["NODE_TLS_REJECT_UNAUTHORIZED"]);
  const unknown = "its certificate isn't signed by the CA of this member";
  assert.equal(await dial(t, foreign, "127.0.0.1"), unknown);
  const misnamed = "its certificate is for DNS:db.example, not for 127.0.0.1";
  assert.equal(await dial(t, ca.sign("db", { names: "DNS:db.example" }), "127.0.0.1"), misnamed);
  const both = /must allow both server and client authentication$/;
  assert.match(String(await dial(t, client, "127.0.0.1")), both);
  await assert.rejects(TlsTransport.open(client, "127.0.0.1"), both);
});

test("a host name is sent as SNI, and an IP address isn't", async (t) => {
  assert.equal(await dial(t, member, "localhost"), "SNI localhost");
  assert.equal(await dial(t, member, "127.0.0.1"), "SNI false");
});

test("a client needs a certificate only for client authentication", async (t) => {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const one = await open({
    dir: join(dir, "data"),
    members: { 1: address },
    tls: member,
    log: SILENT,
  });
  t.after(() => one.close());
  const cluster = await connect({ members: [address], tls: client, log: SILENT });
  await cluster.kv.put("key", "value").finally(() => cluster.close());

  const tls = ca.sign("server", { usage: "serverAuth" });
  await assert.rejects(connect({ members: [address], tls, log: SILENT }), {
    code: "TLS_UNUSABLE",
    message: /server\.crt must allow client authentication$/,
  });
});

test("members accept each other with their intermediates in any order", async (t) => {
  const lower = new CertificateAuthority(dir, "lower", { parent: intermediate });
  const tls = lower.sign("deep");
  const [own, ...issuers] = readFileSync(tls.certificateFile, "utf8").split(/^(?=-----BEGIN)/m);
  writeFileSync(tls.certificateFile, [own, ...issuers.reverse()].join(""));
  const [one, two] = await freeAddresses(2);
  const options = { members: { 1: `${one}`, 2: `${two}` }, tls, log: SILENT };
  const opening = [1, 2].map((id) => open({ id, dir: join(dir, `deep-${id}`), ...options }));
  const pair = await Promise.all(opening);
  t.after(() => Promise.all(pair.map((each) => each.close())));
  await pair[0]?.kv.put("key", "value");
});

test("the end of a root or intermediate CA is announced, unless it isn't in the chain", async (t) => {
  const caFile = join(dir, "both.crt");
  writeFileSync(caFile, [otherCa, ca].map(({ file }) => readFileSync(file, "utf8")).join(""));
  const in19Days = Date.now() + 19 * 24 * 3_600_000;
  t.mock.method(Date, "now", () => in19Days);
  const problems: string[] = [];
  const warn = (_: object, text: string): unknown => problems.push(text);
  const both = { ...client, caFile };
  const unaffected = await makeCredentials(pemIn(await readContents(both), both), both, undefined);
  assert.equal(unaffected.expiryProblem(in19Days), undefined);
  for (const files of [foreign, member]) {
    const transport = await TlsTransport.open({ ...files, caFile }, "127.0.0.1");
    t.after(() => transport.close());
    // Its clock doesn't advance, so the warning must come without a delay.
    const log = new NodeLog(1, { ...SILENT, warn }, () => 0);
    transport.watch(
      new Reporter(
        (report) => log.network(report),
        () => 0,
      ),
    );
  }
  await eventually("both warn", () => problems.length === 2);
  const [root = "", middle = ""] = problems.sort();
  assert.match(root, /TLS: The CA "CN=Test CA" in \S+both\.crt is valid only until \w+ /);
  assert.match(middle, /TLS: The CA "CN=intermediate" in \S+member\.crt is valid only until \w+ /);
});

test("an expired CA is named at the start, and is ignored once its file has a renewed copy", {
  skip: missingOpenssl(),
}, async () => {
  const old = new CertificateAuthority(dir, "old-ca", { days: -1 });
  const files = old.sign("orphan");
  const expired = /The CA "CN=Test CA" in \S+old-ca\.crt has expired, or a clock is wrong$/;
  await assert.rejects(TlsTransport.open(files, "127.0.0.1"), expired);

  const renew = ["x509", "-in", old.file, "-key", join(dir, "old-ca.key"), "-days", "3650"];
  appendFileSync(old.file, execFileSync("openssl", renew));
  const { expiryProblem } = await makeCredentials(
    pemIn(await readContents(files), files),
    files,
    "127.0.0.1",
  );
  assert.equal(expiryProblem(Date.now()), undefined);
});
