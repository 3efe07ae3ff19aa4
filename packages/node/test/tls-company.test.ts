/** The port for peers with a company's PKI: an intermediate CA, revocations and allowed names. */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { lookup } from "node:dns";
import { once } from "node:events";
import { appendFileSync, copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { CertificateAuthority, eventually, freeAddresses, tmpDir } from "@holdfast/testkit";
import { connect, open, type TlsOptions } from "holdfast";
import { Reporter } from "../src/network/report.ts";
import { TlsTransport } from "../src/network/tls-transport.ts";
import { reasonOf } from "../src/network/transport.ts";

const HOST = "127.0.0.1";

/** Certificates come with their whole chain, and the CA file has only the intermediate. */
function company(t: TestContext) {
  const dir = tmpDir(t);
  const root = new CertificateAuthority(dir);
  const [ours, sibling] = ["ours", "sibling"].map(
    (name) => new CertificateAuthority(dir, name, { parent: root }),
  ) as [CertificateAuthority, CertificateAuthority];
  const caFile = join(dir, "trusted.crt");
  copyFileSync(ours.file, caFile);
  const crlFile = join(dir, "revoked.crl");
  writeFileSync(crlFile, ours.revoke([]));
  const sign = (name: string, options = {}, ca = ours): TlsOptions => {
    const files = ca.sign(name, options);
    appendFileSync(files.certificateFile, readFileSync(root.file));
    return { ...files, caFile };
  };
  return { dir, root, ours, sibling, caFile, crlFile, sign };
}

/** A transport that listens. `verdicts` has what it has made of each caller. */
async function endpoint(t: TestContext, tls: TlsOptions) {
  const transport = await TlsTransport.open(tls, HOST);
  const [verdicts, reports]: [string[], string[]] = [[], []];
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on("error", () => {}));
    transport.accept(socket, {
      hasDirectory: false,
      ready: (ready, check) => verdicts.push(check?.([HOST]) ?? "member") && ready.resume(),
      refuse: (_, detail = "") => verdicts.push(detail) && socket.destroy(),
    });
  });
  await once(server.listen(0, HOST), "listening");
  transport.watch(new Reporter((report) => reports.push(JSON.stringify(report)), Date.now));
  t.after(() => {
    transport.close();
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const { port } = server.address() as AddressInfo;
  return {
    port,
    verdicts,
    transport,
    /** Makes a change, and waits for a report with this text. */
    async notices(change: () => void, text: RegExp): Promise<void> {
      reports.length = 0;
      change();
      await eventually(`a report like ${text}`, () => text.test(reports.join()));
    },
  };
}
type Endpoint = Awaited<ReturnType<typeof endpoint>>;

/** `verdict` is that of the end that refuses, if one does. */
async function dial(from: Endpoint, to: Endpoint): Promise<{ socket: Socket; verdict: string }> {
  to.verdicts.length = 0;
  let failure: string | undefined;
  let isReady = false;
  const socket = from.transport.connect({ host: HOST, port: to.port, lookup }, () => {
    isReady = true;
  });
  socket.resume().on("error", (error) => {
    if (!isReady) failure = `dialer: ${reasonOf(error, "certificate")}`;
  });
  await eventually("a verdict", () => (isReady ? to.verdicts.length > 0 : failure !== undefined));
  return { socket, verdict: failure ?? `${to.verdicts[0]}` };
}

const verdictOf = async (from: Endpoint, to: Endpoint): Promise<string> =>
  (await dial(from, to)).verdict;

test("an intermediate CA alone admits its certificates and not its sibling's, also when read again", async (t) => {
  const { root, ours, sibling, caFile, sign } = company(t);
  const [one, two] = [await endpoint(t, sign("one")), await endpoint(t, sign("two"))];
  const stranger = await endpoint(t, { ...sign("stranger", {}, sibling), caFile: root.file });
  const check = async (): Promise<void> => {
    assert.equal(await verdictOf(two, one), "member");
    assert.match(await verdictOf(stranger, one), /^its certificate isn't signed by the CA/);
    assert.match(await verdictOf(one, stranger), /^dialer: its certificate isn't signed by the CA/);
  };
  await check();
  await one.notices(() => writeFileSync(caFile, ""), /has no certificate.*stays in use/);
  await check();
  const renewed = `# Read again\n${readFileSync(ours.file)}`;
  await one.notices(() => writeFileSync(caFile, renewed), /"isExpiring":false,"repeats"/);
  await check();
});

test("an intermediate CA that has expired isn't trusted", async (t) => {
  const { dir, root } = company(t);
  const old = new CertificateAuthority(dir, "old", { parent: root, days: -1 });
  const files = { ...old.sign("orphan"), caFile: old.file };
  await assert.rejects(TlsTransport.open(files, HOST), /The CA "CN=old" in \S+ has expired/);
});

test("a revocation ends connections in both directions, and no broken file undoes it", async (t) => {
  const { root, ours, crlFile, sign } = company(t);
  const [own, stolen] = [sign("one"), sign("stolen")];
  const one = await endpoint(t, { ...own, crlFile });
  const [thief, two] = [await endpoint(t, stolen), await endpoint(t, sign("two"))];
  const ending = [await dial(thief, one), await dial(one, thief)];
  const staying = [await dial(two, one), await dial(one, two)];
  assert.ok([...ending, ...staying].every(({ verdict }) => verdict === "member"));

  // A certificate that is broken at that moment doesn't hold it up.
  writeFileSync(own.keyFile, "");
  const list = ours.revoke([stolen.certificateFile]);
  writeFileSync(crlFile, list);
  await eventually("both end", () => ending.every(({ socket }) => socket.destroyed));
  for (const [change, text] of [
    [() => writeFileSync(crlFile, list.subarray(0, 90)), /not a complete.*previous list stays/],
    [() => rmSync(crlFile), /ENOENT.*previous list stays/],
    [() => writeFileSync(crlFile, root.revoke([], { days: -1 })), /has expired on.*stays in use/],
  ] as const) {
    await one.notices(change, text);
    assert.match(await verdictOf(thief, one), /^its certificate is revoked \(serial \w+\)$/);
    assert.match(await verdictOf(one, thief), /^dialer: its certificate is revoked/);
  }
  assert.ok(staying.every(({ socket }) => !socket.destroyed));

  const mistake = ours.revoke([own.certificateFile]);
  await one.notices(() => writeFileSync(crlFile, mistake), /the local certificate is revoked/);
  assert.equal(await verdictOf(thief, one), "member");
});

test("a revoked CA can't be hidden behind a forged copy", async (t) => {
  const { root, ours, sibling, crlFile, sign } = company(t);
  writeFileSync(crlFile, root.revoke([sibling.file]));
  const one = await endpoint(t, { ...ours.sign("one"), crlFile });
  const thief = sign("thief", {}, sibling);
  const [own, ...issuers] = readFileSync(thief.certificateFile, "utf8").split(/^(?=-----BEGIN)/m);
  // With another serial, and expired, so that OpenSSL passes over it.
  const { raw, serialNumber } = new X509Certificate(readFileSync(sibling.file));
  const forged = Buffer.from(raw);
  forged.writeUInt8(2, forged.indexOf(serialNumber, 0, "hex"));
  for (const time of forged.toString("latin1").matchAll(/\d{12}Z/g)) forged.write("01", time.index);
  for (const chain of [issuers, [new X509Certificate(forged), ...issuers]]) {
    const pem = { cert: [own, ...chain].join(""), key: readFileSync(thief.keyFile) };
    const socket = connectTls({ host: HOST, port: one.port, ca: readFileSync(root.file), ...pem });
    await new Promise((closed) => socket.resume().on("error", closed).on("close", closed));
  }
  assert.match(`${one.verdicts[0]}`, /^its certificate is from a revoked CA/);
  assert.match(`${one.verdicts[1]}`, /^its certificate /);
});

test("allowed names hold in both directions", async (t) => {
  const { sign } = company(t);
  const good = await endpoint(t, sign("good", { names: `IP:${HOST},DNS:*.db.example` }));
  const other = await endpoint(t, sign("other"));
  for (const [rules, fault] of [
    [{ allowedCommonNames: ["good"] }, `has the common name "other", which isn't allowed`],
    [{ allowedHosts: ["a.db.example"] }, `is for IP Address:${HOST}, not for an allowed host`],
  ] as const) {
    const one = await endpoint(t, { ...sign("one"), ...rules });
    assert.equal(await verdictOf(good, one), "member");
    assert.equal(await verdictOf(one, good), "member");
    assert.equal(await verdictOf(other, one), `its certificate ${fault}`);
    assert.equal(await verdictOf(one, other), `dialer: its certificate ${fault}`);
  }
});

test("a member with a separate client certificate asks no more of others than its own has", async (t) => {
  const { sign } = company(t);
  const server = sign("server", { usage: "serverAuth" });
  const dialingAs = (name: string, options: object): TlsOptions => {
    const { certificateFile, keyFile } = sign(name, { usage: "clientAuth", ...options });
    return { ...server, clientCertificateFile: certificateFile, clientKeyFile: keyFile };
  };
  const plain = await endpoint(t, sign("plain"));
  const named = await endpoint(t, dialingAs("named", {}));
  const nameless = await endpoint(t, dialingAs("nameless", { names: "" }));
  const verdicts: string[] = [];
  for (const to of [plain, named, nameless]) {
    for (const from of [plain, named, nameless]) verdicts.push(await verdictOf(from, to));
  }
  assert.deepEqual(verdicts, [
    ...["member", "is only for clients", "is only for clients"],
    ...["member", "member", `is for no subject alternative name, not for ${HOST}`],
    ...["member", "member", "member"],
  ]);
  const byUri = await endpoint(t, dialingAs("by-uri", { names: "URI:spiffe://example/db" }));
  assert.equal(await verdictOf(byUri, nameless), "member");
  assert.equal(await verdictOf(nameless, byUri), "member");
  assert.match(await verdictOf(byUri, named), /^is for URI:spiffe/);
  for (const [options, message] of [
    [{ names: "URI:spiffe://example/db,DNS:db" }, /wrong.crt is for URI:.*, DNS:db, not for 127/],
    [{ names: "DNS:db" }, /wrong.crt is for DNS:db, not for 127/],
    [{ usage: "serverAuth" }, /wrong.crt must allow client authentication$/],
    [{ days: -1 }, /wrong.crt has expired/],
  ] as const) {
    await assert.rejects(TlsTransport.open(dialingAs("wrong", options), HOST), message);
  }
});

test("members go on without a revoked one, and a client leaves it", async (t) => {
  const { dir, ours, crlFile, sign } = company(t);
  const lines: string[] = [];
  const keep = (_: object, line: string): unknown => lines.push(line);
  const log = { debug() {}, info: keep, warn: keep, error: keep };
  const [first = "", second = "", third = ""] = await freeAddresses(3);
  const members = { 1: first, 2: second, 3: third };
  const [stolen, user] = [sign("stolen"), sign("user", { usage: "clientAuth" })];
  const all = await Promise.all(
    [stolen, { ...sign("two"), crlFile }, { ...sign("three"), crlFile }].map((tls, at) =>
      open({ id: at + 1, dir: join(dir, `${at}`), members, tls, log }),
    ),
  );
  t.after(() => Promise.all(all.map((one) => one.close())));
  const client = await connect({ members: [first], tls: { ...user, crlFile }, log });
  t.after(() => client.close());
  await client.kv.put("key", "before", { timeoutMs: 60_000 });

  writeFileSync(crlFile, ours.revoke([stolen.certificateFile]));
  const says = (text: RegExp, times: number): Promise<void> =>
    eventually(`${text}`, () => lines.filter((line) => text.test(line)).length >= times);
  await says(/uses a new revocation list, with 1 on it/, 2);
  await says(/member 1.*its certificate is revoked/, 2);
  await eventually("the client is elsewhere", () =>
    [second, third].includes(client.status().member ?? ""),
  );
  await client.kv.put("key", "after", { timeoutMs: 60_000 });
  await assert.rejects(async () => await all[0]?.kv.get("key", { timeoutMs: 300 }));

  writeFileSync(crlFile, ours.revoke([stolen.certificateFile, user.certificateFile]));
  await says(/uses a new revocation list, with 2 on it/, 2);
  await says(/client: has a problem with TLS: .*the local certificate is revoked/, 1);
  await assert.rejects(client.kv.get("key", { timeoutMs: 300 }));
});
