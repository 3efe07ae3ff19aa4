/** A stranger tries every port that a process has opened, with every call and route that exists. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { type AccessOptions, callAt } from "@holdfast/node";
import { GrpcClient, RANGE } from "@holdfast/server";
import {
  CertificateAuthority,
  CLI,
  freeAddresses,
  installedUrl,
  nodeEval,
  Program,
  tmpDir,
} from "@holdfast/testkit";
import { connect } from "holdfast";
import { runHere } from "./in-process.ts";

/** `access.test.ts` of the server makes sure that this table has every route and call. */
const TABLE = readFileSync(
  new URL("../../../../docs/reference/security.md", import.meta.url),
  "utf8",
);
const namesAt = (port: string, pattern: RegExp): readonly string[] =>
  TABLE.split("\n").flatMap((row) => (row.startsWith(`| ${port} |`) && row.match(pattern)) || []);
const CALLS = namesAt("peer", /(?<=`)[a-z-]+(?=`)/g);
const ROUTES = [...namesAt("client", /(?<=`)\/[\w/-]*(?=`)/g), "/v3/kv/range", "/v3/kv/put"];
const HEALTH = namesAt("metrics", /(?<=`)\/\w+(?=`)/g).toSorted();
const LINUX = { skip: process.platform !== "linux" };
const log = { debug() {}, info() {}, warn() {}, error() {} };

/** Gets the ports from the kernel, so that a port which no document names is tried too. */
function portsOf({ pid }: Program): readonly number[] {
  const own = readdirSync(`/proc/${pid}/fd`).map((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return "";
    }
  });
  return readdirSync("/proc/net")
    .filter((name) => /^tcp6?$/.test(name))
    .flatMap((name) => readFileSync(`/proc/net/${name}`, "utf8").split("\n"))
    .map((line) => line.trim().split(/ +/))
    .filter((fields) => fields[3] === "0A" && own.includes(`socket:[${fields[9]}]`))
    .map((fields) => Number.parseInt(fields[1]?.split(":")[1] ?? "", 16));
}

async function servedAt(address: string, access: AccessOptions): Promise<readonly string[]> {
  const served: string[] = [];
  for (const call of CALLS) {
    const code = await callAt(address, { call }, access).then(String, (error) => error.code);
    if (code !== "NOT_REACHED") served.push(call);
  }
  await using client = await connect({ members: [address], log, ...access });
  for await (const { kind } of client.events()) {
    if (kind === "connected") served.push("connect");
    break;
  }
  return served;
}

async function routesAt(address: string): Promise<readonly string[]> {
  const served = new Set<string>();
  for (const path of ROUTES) {
    for (const request of [{}, { method: "POST", body: JSON.stringify({ key: btoa("card") }) }]) {
      const response = await fetch(`http://${address}${path}`, request).catch(() => undefined);
      await response?.body?.cancel();
      if (![undefined, 403, 404, 405].includes(response?.status)) served.add(path);
    }
  }
  const grpc = new GrpcClient(`http://${address}`);
  const range = grpc.call(RANGE, { kind: "range", key: Buffer.from("card") });
  await range.then(() => served.add("Range"), String).finally(() => grpc.close());
  return [...served];
}

/** For each port of the program, what it has served to strangers. */
async function gainsAt(t: TestContext, program: Program): Promise<readonly string[]> {
  assert.ok(CALLS.length > 25 && ROUTES.length > 25 && HEALTH.length === 5);
  const tls = new CertificateAuthority(tmpDir(t)).sign("stranger");
  const gains: string[] = [];
  for (const port of portsOf(program)) {
    const address = `127.0.0.1:${port}`;
    const served = [...(await routesAt(address))];
    for (const access of [{ secret: "none" }, { secret: "f".repeat(64) }, { tls }]) {
      served.push(...(await servedAt(address, access)));
    }
    gains.push(served.sort().join());
  }
  return gains.sort();
}

test("a program without settings and its page give a stranger nothing", LINUX, async (t) => {
  const [dir, env] = [tmpDir(t), { PATH: process.env["PATH"] }];
  const code = `const { share } = await import(process.argv[1]);
    await (await share({ dir: process.argv[2] })).kv.put("card", "4111");
    console.log("ready");`;
  const program = new Program(nodeEval(code, installedUrl("holdfast"), dir), { t, env });
  await program.prints(/ready/);
  const words = ["page", "--dir", dir, "--listen=127.0.0.1:0"];
  const page = new Program([process.execPath, CLI, ...words], { t, env });
  await page.prints(/http:/);

  assert.deepEqual([await gainsAt(t, program), await gainsAt(t, page)], [[""], [""]]);

  assert.equal((await runHere(["get", "card", "--dir", dir])).stdout, "4111");
});

for (const closedBy of ["a secret", "TLS"]) {
  test(`a server with ${closedBy} gives a stranger only its health`, LINUX, async (t) => {
    const [peer = "", metrics = "", client = ""] = await freeAddresses(3);
    const { certificateFile, keyFile, caFile } = new CertificateAuthority(tmpDir(t)).sign("member");
    const files = [`--tls-certificate=${certificateFile}`, `--tls-key=${keyFile}`];
    const tls = closedBy === "TLS" ? [...files, `--tls-ca=${caFile}`] : [];
    const ports = [`--peers=1=${peer}`, `--metrics=${metrics}`];
    if (closedBy === "TLS") ports.push(`--client=https://${client}`);
    const words = ["serve", "--id=1", `--dir=${tmpDir(t)}`, ...ports, ...tls];
    const server = new Program([process.execPath, CLI, ...words], { t });
    await server.prints(/; data in /);
    const put = await runHere(["put", "card", "4111", `--members=${peer}`, ...tls]);
    assert.equal(put.stderr, "");

    const gains = await gainsAt(t, server);

    assert.deepEqual(gains, [...ports.slice(1).map(() => ""), HEALTH.join()]);
  });
}
