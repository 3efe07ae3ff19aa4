/** Which revocation list belongs to which CA, and which one replaces another. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CertificateAuthority, missingOpenssl } from "@holdfast/testkit";
import { certificatesIn, chainOf } from "../src/tls/chain.ts";
import { serialsOf } from "../src/tls/revocation-list.ts";
import { Revocations } from "../src/tls/revocations.ts";
import { listsIn } from "../src/tls/tls-file.ts";

const dir = mkdtempSync(join(tmpdir(), "holdfast-lists-"));
after(() => rmSync(dir, { recursive: true }));
const [root, newRoot] = [new CertificateAuthority(dir), new CertificateAuthority(dir, "new")];
const issuer = new CertificateAuthority(dir, "issuer", { parent: root });
const [ann, bob] = [issuer.sign("ann").certificateFile, issuer.sign("bob").certificateFile];
const carl = root.sign("carl").certificateFile;
const [FINE, REVOKED] = ["is fine", "is revoked"];

/** A port that trusts the CAs in these files. */
function port(...caFiles: string[]) {
  const certificatesOf = (file: string) => certificatesIn(readFileSync(file, "utf8"));
  const trusted = caFiles.flatMap(certificatesOf);
  const revocations = new Revocations("crl");
  revocations.trust(trusted);
  return {
    read(...lists: Buffer[]) {
      revocations.read(Buffer.concat(lists));
      return this;
    },
    verdictOn(file: string): string {
      const fault = revocations.faultOf(serialsOf(chainOf(certificatesOf(file), trusted)));
      return fault?.replace(/ \(serial \w+\)$/, "") ?? FINE;
    },
    problems: (): string => revocations.problems(Date.now()).join(),
  };
}

test("a list in PEM or DER revokes what it names, also when it has expired", () => {
  for (const options of [{}, { isDer: true }, { days: -1 }]) {
    const list = issuer.revoke([ann], options);
    const one = port(root.file).read(list);
    assert.deepEqual([ann, bob].map(one.verdictOn), [REVOKED, FINE]);
    assert.equal(one.read(issuer.revoke([], options)).verdictOn(ann), FINE);
    one.read(list, root.revoke([issuer.file], options));
    assert.equal(one.verdictOn(bob), "is from a revoked CA");
  }
});

test("a list of an unknown or higher CA counts, as in etcd, unless the right CA has a list", () => {
  for (const other of [root.revoke([ann]), newRoot.revoke([ann])]) {
    assert.equal(port(root.file).read(other).verdictOn(ann), REVOKED);
    assert.equal(port(root.file).read(other, issuer.revoke([])).verdictOn(ann), FINE);
  }
  assert.equal(
    port(root.file)
      .read(issuer.revoke([issuer.file, root.file]))
      .verdictOn(ann),
    FINE,
  );
  const withoutRoot = port(issuer.file).read(root.revoke([issuer.file]));
  assert.equal(withoutRoot.verdictOn(ann), "is from a revoked CA");
});

test("of two CAs with one name, neither revokes the other's certificates or replaces its list", () => {
  const one = port(root.file, newRoot.file);
  assert.equal(one.read(newRoot.revoke([carl])).verdictOn(carl), FINE);
  assert.equal(one.read(root.revoke([carl])).verdictOn(carl), REVOKED);
  assert.equal(one.read(newRoot.revoke([])).verdictOn(carl), REVOKED);
  assert.equal(one.read(root.revoke([])).verdictOn(carl), FINE);
  assert.equal(one.problems(), "");
});

test("that holds for intermediate CAs, which only their clients bring", () => {
  const elsewhere = mkdtempSync(join(dir, "twin-"));
  const twin = new CertificateAuthority(elsewhere, "issuer", { parent: root });
  const one = port(root.file)
    .read(issuer.revoke([bob]))
    .read(issuer.revoke([ann]));
  one.read(twin.revoke([]));
  assert.deepEqual([ann, bob].map(one.verdictOn), [REVOKED, FINE]);
  // Once its CA is known, no number of other lists displaces it.
  for (let round = 0; round < 40; round++) one.read(twin.revoke([], { days: 1 + round }));
  assert.equal(one.verdictOn(ann), REVOKED);
});

test("a list that its CA hasn't signed lifts no revocation, and is reported", () => {
  const damaged = root.revoke([], { isDer: true });
  damaged.writeUInt8(damaged.readUInt8(damaged.length - 9) ^ 1, damaged.length - 9);
  for (const list of [damaged, newRoot.revoke([])]) {
    const one = port(root.file)
      .read(root.revoke([carl]))
      .read(list);
    assert.equal(one.verdictOn(carl), REVOKED);
    assert.match(one.problems(), /list at (line 1|byte 0) of crl has the name of a known CA, but/);
  }
});

test("a file with two lists of one CA lifts nothing while it is half written", () => {
  const [first, second] = [root.revoke([]), root.revoke([carl])];
  const one = port(root.file).read(first, second);
  assert.equal(one.read(first).verdictOn(carl), REVOKED);
  assert.equal(one.read(second).read(first).verdictOn(carl), FINE);
});

const openssl = (words: string): Buffer =>
  execFileSync("openssl", words.split(" "), { cwd: dir, stdio: "pipe" });

/** Makes a CA and one certificate with openssl. `list` takes the options of `openssl ca`. */
function authorityWith(key: string) {
  const own = "database=index\ncrlnumber=number\ncrl_extensions=all\n";
  const all = "authorityKeyIdentifier=keyid\n";
  const sections = `[all]\n${all}[delta]\n${all}2.5.29.27=critical,DER:020101\n`;
  writeFileSync(join(dir, "cnf"), `[ca]\ndefault_ca=ca\n${own}${sections}`);
  writeFileSync(join(dir, "index"), "");
  writeFileSync(join(dir, "number"), "01\n");
  openssl(`req -x509 -nodes -newkey ${key} -subj /CN=CA -keyout own.key -out own.crt`);
  openssl("req -x509 -CA own.crt -CAkey own.key -key ann.key -subj /CN=dora -out dora.crt");
  const ca = "ca -config cnf -cert own.crt -keyfile own.key";
  return {
    files: [join(dir, "own.crt"), join(dir, "dora.crt")] as const,
    revoke: () => openssl(`${ca} -md default -revoke dora.crt -crl_reason keyCompromise`),
    list: (options: string) => openssl(`${ca} -gencrl -crldays 9 -md ${options}`),
  };
}

test("the signatures of openssl are verified, and a list that doesn't match its own is refused", {
  skip: missingOpenssl(),
}, () => {
  const pss = "-sigopt rsa_padding_mode:pss";
  for (const [key, ...signings] of [
    [
      "rsa:1024",
      "sha1",
      "sha256",
      "sha3-256",
      `sha1 ${pss}`,
      `sha384 ${pss} -sigopt rsa_pss_saltlen:48`,
    ],
    ["rsa-pss -pkeyopt rsa_keygen_bits:1024", "sha256"],
    ["ec -pkeyopt ec_paramgen_curve:P-384", "sha256", "sha384", "sha512"],
    ["ed25519", "default"],
    ["ed448", "default"],
  ] as const) {
    const { files, revoke, list } = authorityWith(key);
    revoke();
    for (const signing of signings) {
      const [{ bytes } = assert.fail()] = listsIn(list(signing), "crl");
      const one = port(files[0]).read(bytes);
      assert.deepEqual([one.verdictOn(files[1]), one.problems()], [REVOKED, ""], signing);
      const damaged = Buffer.from(bytes).fill(0, bytes.length - 8);
      assert.throws(() => one.read(damaged), /crl is damaged: the list at byte 0 doesn't match/);
    }
  }
});

test("openssl's dump before a list is a comment, and a delta doesn't replace its base", {
  skip: missingOpenssl(),
}, () => {
  const { files, revoke, list } = authorityWith("ed25519");
  const delta = list("default -crlexts delta");
  revoke();
  for (const year of [2049, 2050]) {
    writeFileSync(join(dir, "base"), list(`default -crl_nextupdate ${year}0203040506Z`));
    const dumps = Buffer.concat([openssl("x509 -text -in own.crt"), openssl("crl -text -in base")]);
    assert.equal(listsIn(dumps, "crl")[0]?.nextUpdate, Date.UTC(year, 1, 3, 4, 5, 6));
    assert.equal(port(files[0]).read(dumps).read(delta).verdictOn(files[1]), REVOKED);
  }
});
