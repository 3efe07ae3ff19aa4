/** The names for which a certificate is valid, and the warning before it expires. */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority } from "@holdfast/testkit";
import { chainFault, expiryFault, nameFault } from "../src/tls/certificate.ts";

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
