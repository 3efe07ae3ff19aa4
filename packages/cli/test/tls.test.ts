/** TLS between real servers, and the commands of the guide. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  CertificateAuthority,
  type CertificateFiles,
  freeBasePort,
  GUIDE_DIR,
  missingOpenssl,
  runCli,
  Servers,
  tmpDir,
} from "@holdfast/testkit";
import { Guide } from "./guide.ts";
import { installApplication } from "./guide-application.ts";
import { put, range } from "./kv-client.ts";

const NEEDS_FLAGS = "it uses TLS, so add --tls-certificate, --tls-key and --tls-ca";

function flagsFor({ certificateFile, keyFile, caFile }: CertificateFiles): string[] {
  return [`--tls-certificate=${certificateFile}`, `--tls-key=${keyFile}`, `--tls-ca=${caFile}`];
}

test("three servers with TLS elect a leader and replicate", async (t) => {
  const dir = tmpDir(t);
  const flags = flagsFor(new CertificateAuthority(dir).sign("all"));
  const servers = await Servers.start(t, { dir, count: 3, flags });
  const outcome = await put(servers.url(1), "foo", "bar");
  assert.equal(outcome.kind, "acknowledged");
  const found = await range(servers.url(2), { key: "foo" });
  assert.equal(found?.pairs[0]?.value, "bar");
});

test("only who has a certificate gets a backup", async (t) => {
  const dir = tmpDir(t);
  const ca = new CertificateAuthority(dir);
  const servers = await Servers.start(t, { dir, count: 1, flags: flagsFor(ca.sign("all")) });
  await put(servers.url(1), "foo", "bar");
  const save = ["snapshot", "save", join(dir, "monday.snap"), `--peer=${servers.peerAddress(1)}`];
  const stranger = new CertificateAuthority(dir, "other-ca").sign("stranger");
  const { caFile } = ca.sign("unused");

  const plain = await runCli(t, save);
  assert.match(plain.stderr, /^holdfast snapshot save: No member answers: .*TLS/);
  const refused = await runCli(t, [...save, ...flagsFor({ ...stranger, caFile })]);
  assert.equal(refused.code, 1, refused.stdout);
  assert.equal((await servers.status(1))?.snapshot, null, "nobody made the member take one");

  const operator = await runCli(t, [...save, ...flagsFor(ca.sign("operator"))]);
  assert.match(operator.stdout, /^Saved .*monday.snap/, operator.stderr);
});

test("a server with a bad certificate ends with one line that says why", async (t) => {
  const dir = tmpDir(t);
  const base = await freeBasePort(1);
  const expired = new CertificateAuthority(dir).sign("expired", { days: -1 });
  const addresses = [`--client=http://127.0.0.1:${base}`, `--peers=1=127.0.0.1:${base + 100}`];
  const flags = ["serve", "--id=1", `--dir=${dir}`, ...addresses, ...flagsFor(expired)];
  const { code, stderr } = await runCli(t, flags);
  assert.match(
    stderr,
    /^holdfast serve: The certificate in \S+ has expired, or a clock is wrong\n$/,
  );
  assert.equal(code, 1);
});

test("docs/reference/tls.md: its commands make certificates, with which three members start", {
  skip: missingOpenssl(),
}, async (t) => {
  const guide = new Guide("../reference/tls.md");
  const says = guide.section("Start the members");
  const files = ["CERTIFICATE", "KEY", "CA"].map((name) => says(`HOLDFAST_TLS_${name}=`).text);
  const machines = await installApplication(t);
  const others = machines.settings.filter((one) => !one.startsWith("HOLDFAST_SECRET="));
  machines.folder.variables["HOLDFAST_SECRET"] = undefined;
  machines.settings = [...others, ...files];
  const { dir: cwd } = machines.folder;
  const page = readFileSync(new URL("../reference/tls.md", GUIDE_DIR), "utf8");
  for (const [, commands = ""] of page.matchAll(/^```sh\n(.*?)^```/gms)) {
    execFileSync("sh", ["-ec", commands.replace("10.0.0.$n", "127.0.0.1")], { cwd, stdio: "pipe" });
  }
  for (const on of [1, 2, 3]) {
    for (const name of ["ca.crt", `member-${on}.crt`, `member-${on}.key`]) {
      await machines.run(
        { text: `cp ${name} /etc/app/${name.replace(/member-\d/, "tls")}` },
        { on },
      );
    }
  }

  machines.start();

  await machines.until({ text: "holdfast status", shown: "…\n1 more voter may fail\n" });
  machines.settings = others;
  await machines.until(guide.section("Connect clients and commands")("holdfast member list"));
  for (const text of ["holdfast member list", "holdfast status"]) {
    await machines.until({ text, shown: `…\n…${NEEDS_FLAGS}…\n…\n` });
    await machines.run({ text }, { code: 1 });
  }
  assert.deepEqual(guide.uncompared(), []);
});
