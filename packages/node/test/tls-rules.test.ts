/** Allowed names, cipher suites and the options for them, without connections. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority } from "@holdfast/testkit";
import { connect, type TlsOptions } from "holdfast";
import { checkClientTls } from "../src/settings/check-options.ts";
import { allowedFault } from "../src/tls/certificate.ts";
import { certificatesIn } from "../src/tls/chain.ts";
import { trustIn } from "../src/tls/context.ts";
import { protocolOf } from "../src/tls/rules.ts";

const dir = mkdtempSync(join(tmpdir(), "holdfast-rules-"));
after(() => rmSync(dir, { recursive: true }));
const root = new CertificateAuthority(dir);
const issuer = new CertificateAuthority(dir, "issuer", { parent: root });
const [alice, bob] = [issuer.sign("alice"), issuer.sign("bob")];
const text = (file: string): string => readFileSync(file, "utf8");

test("allowed names are compared as in etcd", () => {
  const names = "DNS:db1.example,DNS:*.db.example,DNS:web*.a.example,IP:::1";
  const [certificate] = certificatesIn(text(root.sign("Peer", { names }).certificateFile));
  assert.ok(certificate !== undefined);
  const good = ["db1.example", "DB1.example.", "a.db.example", "*.db.example", "::1", "[::1]"];
  const bad = ["Peer", "*.example", ".example", "a.b.db.example", "web1.a.example", "*", "::2"];
  const hosts = [...good, ...bad].filter(
    (host) => allowedFault(certificate, { allowedHosts: ["other", host] }) === undefined,
  );
  assert.deepEqual(hosts, good);
  const common = ["Peer", "peer", "P*", "*", "db1.example"].filter(
    (name) => allowedFault(certificate, { allowedCommonNames: ["other", name] }) === undefined,
  );
  assert.deepEqual(common, ["Peer"]);
});

test("cipher suites are used best first, and without one for TLS 1.2 that version is off", () => {
  const cipherSuites = ["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"];
  assert.equal(protocolOf({ cipherSuites }).ciphers, "ECDHE-RSA-CHACHA20-POLY1305:AES128-SHA");
  const none = ["TLS_AES_128_GCM_SHA256", "TLS_RSA_WITH_3DES_EDE_CBC_SHA"];
  assert.equal(protocolOf({ cipherSuites: none }).minVersion, "TLSv1.3");
});

test("a Node that can't trust an intermediate CA alone says so, and no CA never means Node's", () => {
  const alone = text(issuer.file);
  assert.throws(() => trustIn(alone, "ca.crt", "22.8.0"), /ca.crt has no root CA.*Node 22.9 or/);
  for (const version of ["20.19.0", "22.9.0", "22.60.0"]) trustIn(alone, "ca.crt", version);
  trustIn(alone + text(root.file), "ca.crt", "22.6.0");
  assert.throws(() => trustIn("", "ca.crt"), /ca.crt has no certificate/);
});

test("a wrong option is named, and never lifts a restriction", async () => {
  const maxVersion = "TLSv1.2";
  for (const [more, message] of [
    [{ crlFile: "" }, /tls.crlFile: must name a file/],
    [{ crlFile: join(dir, "missing") }, /can't be read: ENOENT/],
    [{ crlFile: root.file }, /ca.crt is not a complete revocation list/],
    [{ allowedCommonNames: [] }, /tls.allowedCommonNames: must be a list of at least one/],
    [{ allowedHosts: "db1" }, /tls.allowedHosts: must be a list/],
    [{ clientKeyFile: bob.keyFile }, /tls.clientCertificateFile: must name a file/],
    [{ minVersion: "TLSv1" }, /tls.minVersion: must be TLSv1.2 or TLSv1.3/],
    [{ minVersion: "TLSv1.3", maxVersion }, /tls.maxVersion: must not be below/],
    [{ cipherSuites: ["AES128-SHA"] }, /tls.cipherSuites: must have names like TLS_/],
    [{ cipherSuites: ["TLS_AES_128_GCM_SHA256"], maxVersion }, /needs a suite for TLS 1.2/],
    [{ cipherSuites: ["TLS_RSA_WITH_AES_128_CBC_SHA"], maxVersion }, /fits none of the cipher/],
  ] as const) {
    const tls = { ...alice, ...more } as TlsOptions;
    await assert.rejects(connect({ members: ["127.0.0.1:1"], tls }), message);
  }
  const withoutCa = { ...alice, caFile: undefined, crlFile: "crl" };
  assert.throws(() => checkClientTls(withoutCa), /clientTls.caFile: must name a file/);
});
