/** With Holdfast's own flags, a server serves data in plain only if its operator asks for that. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  CertificateAuthority,
  type CertificateFiles,
  CLI,
  eventually,
  freePorts,
  httpCall,
  Program,
  tmpDir,
} from "@holdfast/testkit";
import { clientPortsIn, withoutMetricsPort } from "../src/serve/client-ports.ts";
import { READY } from "./ready.ts";

const SECRET = randomBytes(32).toString("hex");
const PLACE = ["--id=1", "--dir=data", "--peers=1=127.0.0.1:0"];
const TLS = { certificateFile: "a.crt", keyFile: "a.key", caFile: "ca.crt" };
const RANGE = JSON.stringify({ key: btoa("card") });

function serve(t: TestContext, cwd: string, args: readonly string[], env: object): Program {
  return new Program([process.execPath, CLI, "serve", ...args], { t, cwd, env: { ...env } });
}

function variablesFor({ certificateFile, keyFile, caFile }: CertificateFiles): object {
  return {
    HOLDFAST_TLS_CERTIFICATE: certificateFile,
    HOLDFAST_TLS_KEY: keyFile,
    HOLDFAST_TLS_CA: caFile,
  };
}

/** Reads a key over TLS, with or without a certificate. Resolves with the status. */
function readSecurely(port: number, caFile: string, own?: CertificateFiles): Promise<unknown> {
  const pem = own && { cert: readFileSync(own.certificateFile), key: readFileSync(own.keyFile) };
  const options = { method: "POST", agent: false, ca: readFileSync(caFile), ...pem };
  return new Promise((resolve, reject) => {
    request(`https://127.0.0.1:${port}/v3/kv/range`, options, (response) => {
      resolve(response.resume().statusCode);
    })
      .on("error", reject)
      .end(RANGE);
  });
}

test("beside a secret or TLS, a plain client port needs http://", () => {
  const bare = new Map([["client", "db1:7001"]]);
  for (const access of [{ secret: [SECRET] }, { secret: ["none", SECRET] }, { tls: TLS }]) {
    assert.throws(() => clientPortsIn(bare, access), {
      code: "CLI_USAGE",
      message: /^--client db1:7001 would serve all data without .* http:\/\/db1:7001 to serve/,
    });
    const plain = clientPortsIn(new Map([["client", "HTTP://db1:7001/"]]), access);
    assert.deepEqual(plain, { client: "db1:7001" });
    assert.deepEqual(clientPortsIn(new Map(), access), {});
  }
  assert.deepEqual(clientPortsIn(bare, { secret: ["none"] }), { client: "db1:7001" });
});

test("https:// takes the files of the peer port, and is refused without them", () => {
  const secure = new Map([["client", "https://db1:7001"]]);
  const tls = { ...TLS, crlFile: "ca.crl" };
  assert.deepEqual(clientPortsIn(secure, { tls }), { client: "https://db1:7001", clientTls: tls });
  assert.throws(() => clientPortsIn(secure, { secret: [SECRET] }), /needs a certificate: add/);
});

test("only a level of detail makes --metrics a flag of etcd", () => {
  assert.deepEqual(withoutMetricsPort(["--metrics=db1:7001"]), []);
  assert.ok(!withoutMetricsPort(["--metrics", "db1:7001"]).includes("--metrics"));
  for (const argv of [["--metrics", "basic"], ["--metrics=extensive"]]) {
    assert.deepEqual(withoutMetricsPort(argv), argv);
  }
});

test("a bare address in a flag or a file is refused before anything is written", async (t) => {
  const dir = tmpDir(t);
  writeFileSync(join(dir, "node.json"), '{ "client": "127.0.0.1:0" }');
  const files = variablesFor(new CertificateAuthority(dir).sign("member"));
  for (const [flag, env] of [
    ["--client=127.0.0.1:0", files],
    ["--config=node.json", { HOLDFAST_SECRET: SECRET }],
  ] as const) {
    const { code, stderr } = await serve(t, dir, [...PLACE, flag], env).ended();
    assert.match(stderr, /^holdfast serve: --client 127.0.0.1:0 would serve all data [^\n]+\n$/);
    assert.deepEqual([code, existsSync(join(dir, "data"))], [2, false]);
  }
});

test("a secret in a flag or a file is refused, and never printed", async (t) => {
  const dir = tmpDir(t);
  writeFileSync(join(dir, "good.json"), JSON.stringify({ id: 1, secret: SECRET }));
  writeFileSync(join(dir, "bad.json"), `{ "secret": a${SECRET} }`);
  for (const args of [
    ["serve", ...PLACE, "--secret", SECRET],
    ["serve", "--name=db1", `--secret=${SECRET}`],
    ["serve", "--config=good.json"],
    ["serve", "--config=bad.json"],
    ["status", `--secret=${SECRET}`],
  ]) {
    const program = new Program([process.execPath, CLI, ...args], { t, cwd: dir });
    assert.equal((await program.ended()).code, 2);
    assert.match(program.stderr, /^[^\n]+: set the variable HOLDFAST_SECRET\n$/);
    assert.ok(!program.output.includes(SECRET.slice(0, 6)));
  }
});

test("without --client a server has only its peer port, where commands work", async (t) => {
  const [dir, [port]] = [tmpDir(t), await freePorts(1)];
  const env = { HOLDFAST_SECRET: SECRET };
  const server = serve(t, dir, ["--id=1", "--dir=data", `--peers=1=127.0.0.1:${port}`], env);
  await server.prints(READY);
  assert.match(server.stdout, /^listens for peers on \S+; data in data$/m);
  const put = [process.execPath, CLI, "put", "card", "4111", `--members=127.0.0.1:${port}`];
  assert.equal((await new Program(put, { t, env }).ended()).code, 0);
  assert.equal((await server.kill("SIGTERM")).code, 0, server.output);
});

test("--metrics serves health checks and metrics, and no data", async (t) => {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const flags = [...PLACE, `--metrics=127.0.0.1:${port}`];
  const server = serve(t, tmpDir(t), flags, { HOLDFAST_SECRET: SECRET });
  await server.prints(/^listens for health checks on 127.0.0.1:\d+, for peers/m);
  await eventually("it is ready", async () => (await httpCall(`${url}/readyz`)).status === 200);
  assert.match((await httpCall(`${url}/metrics`)).text, /^holdfast_term /m);
  assert.equal((await httpCall(`${url}/v3/kv/range`, RANGE)).status, 404);
  for (const path of ["/", "/status", "/store", "/live", "/events"]) {
    assert.equal((await httpCall(url + path)).status, 404, path);
  }
});

test("an https client port serves only those with a certificate of the CA", async (t) => {
  const [dir, [port = 0]] = [tmpDir(t), await freePorts(1)];
  const ca = new CertificateAuthority(dir);
  const [own, client] = [ca.sign("member"), ca.sign("client", { usage: "clientAuth" })];
  const stranger = new CertificateAuthority(tmpDir(t)).sign("stranger");
  const flags = [...PLACE, `--client=https://127.0.0.1:${port}`];
  await serve(t, dir, flags, variablesFor(own)).prints(READY);
  assert.equal(await readSecurely(port, own.caFile, client), 200);
  await assert.rejects(readSecurely(port, own.caFile));
  await assert.rejects(readSecurely(port, own.caFile, stranger));
  await assert.rejects(httpCall(`http://127.0.0.1:${port}/v3/kv/range`, RANGE));
});
