/** The names for which a certificate is valid, and the warning before it expires. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority, missingOpenssl } from "@holdfast/testkit";
import { chainFault, expiryFault, nameFault, serverNameOf } from "../src/tls/certificate.ts";
import { allowsServer, certificatesIn, chainOf, fromDer } from "../src/tls/chain.ts";

const dir = mkdtempSync(join(tmpdir(), "holdfast-names-"));
after(() => rmSync(dir, { recursive: true }));
const ca = new CertificateAuthority(dir);

function certificate(names: string, days?: number): X509Certificate {
  const { certificateFile } = ca.sign("db0", { names, ...(days !== undefined && { days }) });
  return new X509Certificate(readFileSync(certificateFile));
}

test("a certificate is valid for the hosts and addresses in it, and for one level of a wildcard", () => {
  const several = certificate("DNS:db1.example,DNS:*.db.svc,IP:10.0.0.1,IP:::1");
  for (const name of ["db1.example", "DB1.example", "holdfast-0.db.svc", "10.0.0.1", "::1"]) {
    assert.equal(nameFault(several, [name]), undefined, name);
  }
  for (const name of ["db2.example", "example", "a.b.db.svc", "db.svc", "10.0.0.2", "::2"]) {
    const fault = nameFault(several, [name]);
    assert.match(fault ?? "", /^is for DNS:db1\.example, DNS:\*\.db\.svc, .*, not for /, name);
  }
});

test("the names of Kubernetes are valid: a wildcard for a service, and a final dot", () => {
  const pods = certificate("DNS:*.visits,DNS:a.db.test,DNS:b.db.test.,IP:fe80::1");
  const valid = ["visits-0.visits", "Visits-0.VISITS.", "a.db.test.", "b.db.test.", "fe80::1%eth0"];
  for (const name of valid) assert.equal(nameFault(pods, [name]), undefined, name);
  for (const name of ["visits", "a.b.visits", "a.visits.svc", "a.revisits", "a.db.test..", "."]) {
    assert.ok(nameFault(pods, [name]) !== undefined, name);
  }
  const sent = ["a.db.test.", "10.0.0.1", "::1"].map(serverNameOf);
  assert.deepEqual(sent, ["a.db.test", undefined, undefined]);
});

test("a chain allows a server only if its signatures lead to a trusted CA", () => {
  const read = (file: string): readonly X509Certificate[] =>
    certificatesIn(readFileSync(file, "utf8"));
  const issuer = new CertificateAuthority(dir, "issuer", { parent: ca });
  const [leaf, intermediate] = read(issuer.sign("leaf").certificateFile);
  assert.ok(leaf !== undefined && intermediate !== undefined);
  const unsigned = new X509Certificate(
    Buffer.from(intermediate.raw).fill(0, intermediate.raw.length - 8),
  );
  const trusted = read(ca.file);
  assert.equal(allowsServer(chainOf([leaf, intermediate], trusted)), true);
  assert.equal(allowsServer(chainOf([leaf, unsigned], trusted)), false);
  assert.equal(allowsServer(chainOf([leaf], trusted)), false);
  assert.equal(allowsServer(chainOf([leaf], [intermediate, ...trusted])), true);
  assert.equal(allowsServer(chainOf([leaf], [leaf])), true);
});

test("a certificate isn't mistaken for another that is quoted in it", {
  skip: missingOpenssl(),
}, () => {
  const quote = Buffer.from(`\n${readFileSync(ca.file, "utf8")}`).toString("hex");
  const request = ["req", "-x509", "-key", join(dir, "ca.key"), "-subj", "/CN=outer"];
  const der = execFileSync("openssl", [
    ...request,
    "-addext",
    `1.2.3.4=DER:${quote}`,
    "-outform",
    "DER",
  ]);
  assert.equal(fromDer(der).subject, "CN=outer");
});

test("one valid name is enough, no name is never enough, and the common name doesn't count", () => {
  const one = certificate("DNS:db1.example");
  assert.equal(nameFault(one, ["db2.example", "db1.example"]), undefined);
  assert.ok(nameFault(one, []) !== undefined);
  assert.equal(nameFault(one, ["db0"]), "is for DNS:db1.example, not for db0");
  const nameless = new X509Certificate(readFileSync(ca.file));
  const fault = "is for no subject alternative name, not for Test CA";
  assert.equal(nameFault(nameless, ["Test CA"]), fault);
});

test("the end of a certificate is announced a week before, or in the last tenth of a short life", () => {
  const dayMs = 24 * 3_600_000;
  for (const [days, noticeDays] of [
    [365, 7],
    [20, 2],
  ] as const) {
    const made = certificate("DNS:db1.example", days);
    const end = Date.parse(made.validTo);
    assert.equal(expiryFault(made, end - noticeDays * dayMs - 1), undefined);
    const fault = `is valid only until ${made.validTo}`;
    assert.equal(expiryFault(made, end - noticeDays * dayMs), fault);
    assert.equal(expiryFault(made, end + dayMs), fault);
  }
});

test("an unusual fault is named by its code", () => {
  assert.equal(chainFault("CERT_REVOKED"), "is invalid (CERT_REVOKED)");
});
