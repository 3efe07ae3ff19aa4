/** Only those who have the directory, the secret or a certificate get in (fault:stranger). */

import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, connect as dialTcp, Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect as dialTls, createServer as tlsServer } from "node:tls";
import { inspect } from "node:util";
import { type AccessOptions, callAt, findMember, parseAddress } from "@holdfast/node";
import {
  CertificateAuthority,
  eventually,
  freeAddresses,
  freeMembers,
  runCli,
  tmpDir,
  WAIT_MAX_MS,
} from "@holdfast/testkit";
import { connect, fromEnv, open, share } from "holdfast";
import { openNode } from "holdfast/replica";
import { openServer } from "holdfast/server";
import { encodeHandshake } from "../src/network/handshake.ts";
import { transportOfSecrets } from "../src/network/secret-transport.ts";
import { certificateOfSecret, nameOfSecret } from "../src/tls/secret-certificate.ts";
import { PATIENT } from "./share-scene.ts";

const [A = "", B = ""] = ["a1", "b2"].map((digits) => digits.repeat(20));
const STATUS = { call: "status" };

/** Gives this test these variables of Holdfast, and no others. */
function useVariables(t: TestContext, variables: object = {}): void {
  const before = process.env;
  const { HOLDFAST_SECRET: _, ...others } = before;
  process.env = { ...others, ...variables };
  t.after(() => {
    process.env = before;
  });
}

function recordedLog() {
  const lines: string[] = [];
  const keep = (fields: object, text: string) => void lines.push(`${text} ${inspect(fields)}`);
  const says = (pattern: RegExp) =>
    eventually(`the log has ${pattern}`, () => lines.some((line) => pattern.test(line)));
  return { log: { debug: keep, info: keep, warn: keep, error: keep }, lines, says };
}

async function openWith(t: TestContext, access: AccessOptions) {
  const { log, says } = recordedLog();
  const member = await open({ dir: tmpDir(t), listen: "127.0.0.1:0", log, ...access });
  t.after(() => member.close());
  return { address: member.status().address, says };
}

test("a member without an address serves its directory, with a new secret at each start", async (t) => {
  useVariables(t, { HOLDFAST_SECRET: "none" });
  const [dir, { log, says }] = [tmpDir(t), recordedLog()];
  await using host = await share({ dir, log });
  await using worker = await share({ dir, log });
  await using client = await connect({ dir, log });
  await worker.kv.put("card", "4111", PATIENT);
  const first = (await findMember(dir, WAIT_MAX_MS)) ?? assert.fail();

  await assert.rejects(callAt(first.address, STATUS), /it needs a secret/);
  await says(/rejected 127.0.0.1 port \d+: it has no secret/);
  await host.close();

  assert.equal((await client.kv.get("card", PATIENT))?.value, "4111");
  const { address, secret } = (await findMember(dir, WAIT_MAX_MS)) ?? assert.fail();
  assert.ok(await callAt(address, STATUS, { secret }));
  await assert.rejects(callAt(address, STATUS, { secret: first.secret }), /another secret/);
});

test("a member with an address refuses to start without a secret, and writes nothing", async (t) => {
  useVariables(t);
  const [dir, [at = ""]] = [join(tmpDir(t), "data"), await freeAddresses(1)];
  const backup = { dir: `${dir}-backups` };
  const machine = { apply() {}, snapshot: () => [], restore() {} };
  const node = { id: 1, dir, listen: at, peers: { 1: at } };
  const places = [{ members: { 1: at } }, { listen: at }, { discover: "localhost:1" }];
  const starts = [
    ...[open, share].flatMap((start) => places.map((one) => () => start({ dir, backup, ...one }))),
    () => openNode({ ...node, machine }),
    () => openServer({ ...node, backup, client: "127.0.0.1:0" }),
  ];

  for (const start of starts) {
    const message =
      /^HOLDFAST_SECRET: .*openssl rand -hex 32.*same one to all members.*none,SECRET/;
    await assert.rejects(start(), { code: "HOLDFAST_CONFIG", message });
  }

  assert.deepEqual(readdirSync(join(dir, "..")), []);
});

test("a weak secret is refused by members and clients, and isn't shown", async (t) => {
  const weak = ["hunter2", A.slice(0, 31), "correct horse battery staple and more", `${A}!`];
  for (const secret of [...weak, `none,${weak[0]}`, `${A},,${B}`, "", [], Buffer.from(A), 1e40]) {
    const options = { secret: secret as string };
    for (const start of [open({ dir: tmpDir(t), ...options }), connect(options)]) {
      const error = await start.then(() => assert.fail(inspect(secret)), Object);
      assert.match(error.message, /^secret: .*openssl rand -hex 32`$/);
      assert.doesNotMatch(inspect(error), /hunter|horse|a1a1|e\+40/);
    }
  }
  useVariables(t, { HOLDFAST_SECRET: "hunter2" });
  await assert.rejects(connect({ members: ["127.0.0.1:1"] }), /^\w+: HOLDFAST_SECRET: is too weak/);
});

test("the first entry of a list dials, and every entry is accepted", async (t) => {
  const entries = ["none", A, B];
  const lists = entries.flatMap((one) => entries.map((other) => [...new Set([one, other])]));
  for (const accepted of lists) {
    const { address } = await openWith(t, { secret: accepted.join() });
    for (const secret of lists) {
      const isServed = await callAt(address, STATUS, { secret }).then(Boolean, () => false);
      assert.equal(isServed, accepted.includes(secret[0] ?? ""), `${secret} at ${accepted}`);
    }
  }
});

test("both ends say why a secret or certificate doesn't fit", async (t) => {
  const tls = new CertificateAuthority(tmpDir(t)).sign("member");
  for (const [member, caller, callerSays, memberSays] of [
    [
      { secret: A },
      { secret: "none" },
      /it needs a secret: set HOLDFAST_/,
      /it has no secret: give/,
    ],
    [
      { secret: A },
      { secret: B },
      /it has another secret: set/,
      /it has another secret, or a certificate: give/,
    ],
    [
      { secret: A },
      { tls },
      /uses a secret, so the option tls/,
      /it has another secret, or a certificate/,
    ],
    [{ tls }, { secret: A }, /it uses TLS, so the option tls/, /it has a secret, but this member/],
    [
      { secret: "none" },
      { secret: A },
      /a member without a secret/,
      /all the same HOLDFAST_SECRET/,
    ],
  ] as const) {
    const { address, says } = await openWith(t, member);
    await assert.rejects(callAt(address, STATUS, caller), callerSays);
    await says(memberSays);
  }
});

test("members with different secrets say so, and the majority goes on", async (t) => {
  const [members, logs] = [await freeMembers(3), [1, 2, 3].map(recordedLog)];
  const start = async (id: number, dir: string, secret: string) => {
    const member = await open({ id, dir, members, secret, log: logs[id - 1]?.log });
    t.after(() => member.close());
    return member;
  };
  const dir = tmpDir(t);
  const all = [start(1, tmpDir(t), A), start(2, tmpDir(t), A), start(3, dir, A)] as const;
  const [first, , third] = await Promise.all(all);
  await third.kv.put("card", "4111", PATIENT);

  await third.close();
  await start(3, dir, B);

  await first.kv.put("card", "4242", PATIENT);
  await logs[0]?.says(/rejected .*another secret/);
  await logs[2]?.says(/member 1.*the two have different secrets/);
});

test("the name of a secret doesn't get a caller in, nor does it pass for a member", async (t) => {
  const { address, says } = await openWith(t, { secret: A });
  const { cert, key } = certificateOfSecret(B);
  const tries = [{}, { cert, key }, { cert, key, maxVersion: "TLSv1.2" } as const];
  for (const own of tries) {
    const options = { servername: nameOfSecret(A), rejectUnauthorized: false, ...own };
    const socket = dialTls({ ...parseAddress(address), ...options }).on("error", () => {});
    socket.on("data", () => assert.fail("The member has answered"));
    socket.write(encodeHandshake({ lane: "client", body: Buffer.alloc(0) }));
    await new Promise((resolve) => socket.once("close", resolve));
  }
  await says(/can't prove that it has the secret/);

  const [elsewhere = ""] = await freeAddresses(1);
  const impostor = tlsServer({ cert, key }, () => assert.fail("The client has trusted it"));
  await once(impostor.listen(parseAddress(elsewhere)), "listening");
  t.after(() => impostor.close());
  await assert.rejects(callAt(elsewhere, STATUS, { secret: A }), { code: "NOT_REACHED" });
});

test("the traffic is encrypted, and a handshake may arrive byte by byte", async (t) => {
  const [{ address }, [relayed = ""]] = [await openWith(t, { secret: A }), await freeAddresses(1)];
  const seen: Buffer[] = [];
  const relay = createServer(async (near) => {
    const far = dialTcp(parseAddress(address)).setNoDelay();
    for (const end of [near, far]) end.on("error", () => {});
    far.on("data", (bytes) => seen.push(bytes)).pipe(near);
    for await (const bytes of near) {
      seen.push(bytes);
      for (const byte of bytes) await new Promise((sent) => far.write(Buffer.of(byte), sent));
    }
    far.destroy();
  });
  await once(relay.listen(parseAddress(relayed)), "listening");
  t.after(() => relay.close());

  assert.ok(await callAt(relayed, STATUS, { secret: A }, WAIT_MAX_MS));

  assert.doesNotMatch(Buffer.concat(seen).toString("latin1"), /HOLDFAST|status|leader|a1a1/);
});

test("a port with only secrets leaves the first read to TLS, which sizes its buffer by it", () => {
  const socket = new Socket();
  const caller = { hasDirectory: false, ready: () => assert.fail(), refuse: () => assert.fail() };

  transportOfSecrets([A, B]).accept(socket, caller);

  assert.equal(socket.listenerCount("readable"), 0);
  socket.destroy();
});

test("a worker whose secret can't replace that of the running member is refused", async (t) => {
  const [dir, members, { log }] = [tmpDir(t), await freeMembers(1), recordedLog()];
  await using _host = await share({ dir, members, log, secret: `none,${A}` });

  await using next = await share({ dir, members, log, secret: `${A},none` });
  await next.kv.put("card", "4111", PATIENT);
  for (const secret of [A, `${B},none`]) {
    await assert.rejects(share({ dir, members, log, secret }), /doesn't fit the secret of process/);
  }
});

test("the variables turn on TLS, also beside `tls: undefined` and a secret", async (t) => {
  const tls = new CertificateAuthority(tmpDir(t)).sign("member");
  const files = {
    HOLDFAST_TLS_CERTIFICATE: tls.certificateFile,
    HOLDFAST_TLS_KEY: tls.keyFile,
    HOLDFAST_TLS_CA: tls.caFile,
  };
  const [address = ""] = await freeAddresses(1);
  const place = { HOLDFAST_ID: "1", HOLDFAST_MEMBERS: address, HOLDFAST_DIR: tmpDir(t) };
  useVariables(t, { ...files, ...place, HOLDFAST_SECRET: "none" });
  const { log } = recordedLog();
  assert.deepEqual(fromEnv().tls, tls);

  await using _worker = await share({ ...fromEnv(), tls: undefined, secret: "none", log });

  await using client = await connect({ log, secret: "none" });
  await client.kv.put("card", "4111", PATIENT);
  process.env = {};
  await assert.rejects(callAt(address, STATUS), /it uses TLS/);
  assert.throws(() => fromEnv({ ...files, HOLDFAST_TLS_KEY: undefined }), /_KEY: is not set/);
  assert.throws(() => fromEnv({ ...files, HOLDFAST_TLS_CA: "" }), /_CA: is empty/);
});

test("the variable for a revocation list applies beside the option tls", async (t) => {
  const dir = tmpDir(t);
  const ca = new CertificateAuthority(dir);
  const [tls, revoked] = [ca.sign("member"), ca.sign("revoked")];
  writeFileSync(join(dir, "list.crl"), ca.revoke([revoked.certificateFile]));
  useVariables(t, { HOLDFAST_TLS_CRL: join(dir, "list.crl") });
  const { address, says } = await openWith(t, { tls });
  process.env = {};

  await assert.rejects(callAt(address, STATUS, { tls: revoked }), { code: "NOT_REACHED" });

  await says(/is revoked/);
});

test("a secret in the wrong place isn't shown", async (t) => {
  const { log, lines } = recordedLog();
  const addresses = [`${A}@db:7101`, `holdfast://app:${A}@db:7101`, `db:7101?secret=${A}`];
  for (const options of [...addresses.map((one) => ({ members: [one] })), { tls: A as never }]) {
    const error = await connect({ members: ["db:1"], log, ...options }).then(
      () => assert.fail(),
      Object,
    );
    lines.push(inspect(error));
  }
  for (const HOLDFAST_MEMBERS of addresses) {
    const env = { HOLDFAST_ID: "1", HOLDFAST_DIR: "data", HOLDFAST_MEMBERS };
    assert.throws(
      () => fromEnv(env),
      (error) => lines.push(inspect(error)) > 0,
    );
  }
  const commands = [
    [`--secret=${A}`, "status"],
    ["status", `HOLDFAST_SECRET=${A}`],
  ];
  for (const words of commands) lines.push((await runCli(t, words)).stderr);

  assert.doesNotMatch(lines.join("\n"), /a1a1/);
});

test("a socket that others could reach before it had its mode asks callers for a proof", async (t) => {
  const [dir, { log }] = [tmpDir(t), recordedLog()];
  chmodSync(dir, 0o755);
  const before = process.umask(0);
  await using _host = await share({ dir, log }).finally(() => process.umask(before));
  const door = readdirSync(dir).find((name) => name.includes(".door-")) ?? assert.fail();

  const early = dialTcp(join(dir, door)).on("data", () => assert.fail("It has got a notice"));
  await once(early.end("{}\n".repeat(20)), "close");

  assert.ok(await findMember(dir, WAIT_MAX_MS));
});

test("no log, status, handle, file or backup has the secret", async (t) => {
  useVariables(t, { HOLDFAST_SECRET: A });
  const [root, members, { log, lines }] = [tmpDir(t), await freeMembers(1), recordedLog()];
  const [dir, backup, trace] = [join(root, "data"), { dir: root }, `${root}/trace`];
  await using member = await open({
    dir,
    members,
    log,
    backup: { ...backup, everyMs: 1000 },
    trace,
  });
  await using worker = await share({ dir, members, log });
  await using client = await connect({ members: Object.values(members), log });
  await client.kv.put("card", "4111", PATIENT);
  await eventually("a backup", () => member.status().backup?.file !== undefined);

  const handles = [member, worker, client];
  const shown = [fromEnv(), lines, member.metrics(), handles, handles.map((one) => one.status())];
  const files = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), "latin1"));
  const options = { depth: null, showHidden: true, maxArrayLength: null, maxStringLength: null };
  assert.ok(files.length > 3);
  assert.ok(![inspect(shown, options), ...files].some((text) => text.includes(A)));
});

test("a secret has the same name and certificate in every release", () => {
  assert.equal(nameOfSecret(A), "72997a67cb65decc.secret.holdfast.invalid");
  assert.match(certificateOfSecret(A).cert, /pNt7rRqKIQM=\n-----END/);
});
