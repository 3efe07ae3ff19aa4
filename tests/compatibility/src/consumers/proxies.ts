/** A reverse proxy before three servers, as the deployment guide has it, with and without TLS. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CertificateAuthority, freeAddresses } from "@holdfast/testkit";
import { WORKING_TREE } from "../checkout.ts";
import { Ctl } from "./ctl.ts";
import { Curl, HOST } from "./curl.ts";
import type { ProxyProgram } from "./proxy-programs.ts";
import type { Scene } from "./scene.ts";
import { Servers, textAt } from "./servers.ts";

interface Setup {
  readonly name: string;
  readonly hasTlsFromClients: boolean;
  readonly hasTlsToServers: boolean;
}

/** A running proxy, as its clients reach it. */
interface Front {
  readonly scene: Scene;
  readonly ctl: Ctl;
  readonly curls: readonly [http1: Curl, http2: Curl];
}

const SETUPS: readonly Setup[] = [
  { name: "TLS on both sides", hasTlsFromClients: true, hasTlsToServers: true },
  { name: "TLS up to the proxy", hasTlsFromClients: true, hasTlsToServers: false },
  { name: "no TLS", hasTlsFromClients: false, hasTlsToServers: false },
];

export async function runProxy(scene: Scene, program: ProxyProgram): Promise<void> {
  const { dir, processes } = scene;
  const names = `DNS:${HOST},IP:127.0.0.1`;
  const files = new CertificateAuthority(dir).sign("proxy", { names });
  const pem = [files.certificateFile, files.keyFile].map((file) => readFileSync(file, "utf8"));
  writeFileSync(join(dir, "proxy.pem"), pem.join(""));
  for (const [at, setup] of SETUPS.entries()) {
    const servers = await new Servers(scene, {
      prefix: `s${at}-`,
      clientTls: setup.hasTlsToServers ? files : undefined,
      flags: setup.hasTlsToServers ? [] : [`--client-names=${HOST}`],
    }).found(3);
    const front = await startProxy(scene, program, setup, servers);
    const check = (what: string, work: () => Promise<void>): Promise<void> =>
      scene.check(`${setup.name}: ${what}`, work);
    await check("puts, a watch and leases by gRPC", () => checkGrpc(front));
    for (const curl of front.curls) {
      await check(`JSON, probes and the page over HTTP/${curl.version}`, () => checkHttp(curl));
    }
    await check("clients get past a server that fails", () => checkFaults(front, servers, program));
    for (const name of processes.names) await processes.stop(name);
  }
}

async function startProxy(
  scene: Scene,
  program: ProxyProgram,
  { hasTlsFromClients, hasTlsToServers }: Setup,
  servers: Servers,
): Promise<Front> {
  const guide = readFileSync(join(WORKING_TREE, "docs/reference/etcd.md"), "utf8");
  const block = new RegExp(`## Behind a proxy.*?\`\`\`${program.language}\n(.*?)\`\`\``, "s");
  let text = block.exec(guide)?.[1] ?? assert.fail("The guide has no such configuration");
  if (!hasTlsToServers) text = text.replace(...program.plainToServers);
  if (!hasTlsFromClients) text = text.replace(...program.plainFromClients);
  const [address = "", second = ""] = await freeAddresses(2);
  const forHttp1 = text.includes("10.0.0.9:2381") ? second : address;
  const behind = servers.all.map(({ listenUrl }) => new URL(listenUrl).host);
  text = text
    .replace("10.0.0.9:2379", address)
    .replace("10.0.0.9:2381", second)
    .replace(/10\.0\.0\.([123]):2379/g, (_all, number) => behind[number - 1] ?? "")
    .replaceAll("/etc/holdfast", scene.dir);
  assert.doesNotMatch(text, /10\.0\.0\./, "All addresses must be on loopback");
  const file = join(scene.dir, `holdfast.${program.language}`);
  scene.processes.start("proxy", program.prepare(text, file), {
    env: { PATH: process.env["PATH"] },
  });

  const scheme = hasTlsFromClients ? "https" : "http";
  const curls = [
    new Curl(scene, scheme, forHttp1, "1.1"),
    new Curl(scene, scheme, address, "2"),
  ] as const;
  await scene.processes.until("the proxy is ready", () => isHealthy(curls[1]), 200);
  const url = `${scheme}://${address}`;
  return { scene, curls, ctl: Ctl.at(scene, [url]).with(...trustOf(scene, url)) };
}

function trustOf({ dir }: Scene, url: string): string[] {
  return url.startsWith("https:") ? [`--cacert=${join(dir, "ca.crt")}`] : [];
}

async function checkGrpc({ ctl }: Front): Promise<void> {
  ctl.start("watch", "watch --prefix --rev=1 w/");
  await ctl.ok("put w/a first");
  await ctl.prints("watch", /first/);
  await ctl.ok("put large", /OK/, "x".repeat(1_400_000));
  assert.equal((await ctl.ok("get large --print-value-only")).trim().length, 1_400_000);
  await ctl.fails("get large --rev=999999", /future revision/);
  await ctl.ok("endpoint health", /is healthy/);

  const lease = (await ctl.ok("lease grant 600")).split(" ")[1];
  await ctl.ok(`put w/leased here --lease=${lease}`);
  await ctl.ok(`lease keep-alive --once ${lease}`, /keepalived with TTL\(600\)/);
  await ctl.ok(`lease revoke ${lease}`);
  await ctl.prints("watch", /DELETE\nw\/leased/);
}

async function checkHttp(curl: Curl): Promise<void> {
  const key = btoa(`json/${curl.version}`);
  const watch = curl.follow("/v3/watch", { create_request: { key } });
  await watch(/"created":true/);
  // As the page sends it.
  await curl.expect(200, /"revision"/, "/v3/kv/put", { key }, "-H", `origin: ${curl.origin}`);
  await watch(/"events"/);
  await curl.expect(403, /not allowed/, "/v3/kv/put", { key }, "-H", "origin: http://a.example");
  await curl.expect(404, /no such path/, "/v3/kv/nothing", { key });
  const { ID } = JSON.parse(await curl.expect(200, /"ID"/, "/v3/lease/grant", { TTL: 600 }));
  await curl.expect(200, /"TTL":"600"/, "/v3/lease/keepalive", { ID });

  await curl.expect(200, /^ok$/m, "/readyz");
  await curl.expect(200, /content-length: \d+/i, "/version", undefined, "--head");
  await curl.expect(200, /^etcd_server_has_leader 1$/m, "/metrics");
  await curl.expect(200, /<title>/, "/");
  await curl.expect(200, /import /, "/page.js");
  await curl.follow("/live")(/(event: view.*){2}/s);
  await curl.stopFollowing();
}

async function checkFaults(
  { scene, ctl, curls }: Front,
  servers: Servers,
  { hasProbes }: ProxyProgram,
): Promise<void> {
  const avoidsIt = async (): Promise<boolean> => {
    for (let count = 0; count < 6; count++) if (!(await isHealthy(curls[1]))) return false;
    return true;
  };
  const goesOn = async (value: string): Promise<void> => {
    await scene.processes.until("the proxy avoids the server", avoidsIt, 200);
    await ctl.until(`put w/b ${value}`, /^OK/);
  };
  const texts = await Promise.all(servers.all.map((one) => textAt(`${one.metricsUrl}/metrics`)));
  const at = texts.findIndex((text) => /^etcd_debugging_mvcc_watcher_total [1-9]/m.test(text));
  const watched = servers.all[at] ?? assert.fail("No server has the watch");
  // etcdctl gives up a watch that it resumes during an election.
  if (watched === (await servers.leader())) {
    const next = ((at + 1) % servers.all.length) + 1;
    await Ctl.at(scene, [watched.listenUrl])
      .with(...trustOf(scene, watched.listenUrl))
      .ok(`move-leader ${next}`);
  }
  await servers.kill(watched);
  await goesOn("killed");
  await ctl.prints("watch", /killed/);
  await scene.processes.stop("watch");
  servers.restart(watched);
  await servers.ready();
  if (!hasProbes) return;
  await servers.withFault(await servers.leader(), "cut off from its peers", () => goesOn("cut"));
}

async function isHealthy(curl: Curl): Promise<boolean> {
  return (await curl.run("/health")).includes('"health":"true"');
}
