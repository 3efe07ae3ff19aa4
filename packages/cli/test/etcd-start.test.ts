/** Members that are started with etcd's flags found a cluster, join one, and find it again. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { type HoldfastServer, openServer } from "@holdfast/server";
import { CLI, eventually, freePorts, startCli, tmpDir } from "@holdfast/testkit";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import { holdfast } from "./in-process.ts";
import { READY } from "./ready.ts";

async function scene(t: TestContext, timing: { readonly replaceAfterMs?: number } = {}) {
  const running: HoldfastServer[] = [];
  t.after(() => Promise.all(running.map((server) => server.close())));
  const home = tmpDir(t);
  const ports = await freePorts(4);
  const url = (name: string): string => `http://127.0.0.1:${ports["abcd".indexOf(name)]}`;
  const lines: string[] = [];
  const note = (line: string): void => void lines.push(line);
  const warn = (_: object, line: string): void => note(line);
  const env: Record<string, string> = {};
  /** `cluster` has a letter for each name. */
  const start = async (name: string, cluster: string, ...more: string[]) => {
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(home, name)}`,
      "--listen-client-urls=http://127.0.0.1:0",
      `--listen-peer-urls=${url(name)}`,
      `--initial-advertise-peer-urls=${url(name)}`,
      `--initial-cluster=${[...cluster].map((one) => `${one}=${url(one)}`)}`,
      "--election-timeout=400",
    ];
    const launch = await etcdLaunch([...flags, ...more], env, note);
    const server = await openServer({
      ...launch.server,
      timing: { ...launch.server.timing, ...timing },
      log: { debug() {}, info() {}, warn, error: warn },
      onFailure: ({ message }) => note(message),
    });
    running.push(server);
    return server;
  };
  return { home, url, start, lines, env };
}

/** Resolves with the response of the gateway, or with undefined if that is an error. */
async function post(server: HoldfastServer, path: string, body: object, token = "") {
  const request = { method: "POST", headers: { authorization: token }, body: JSON.stringify(body) };
  const response = await fetch(`http://${server.address}/v3/${path}`, request);
  const answer = (await response.json()) as { readonly token?: string };
  return response.ok ? answer : undefined;
}

async function member(server: HoldfastServer, verb: string, body: object, token?: string) {
  return (await post(server, `cluster/member/${verb}`, body, token)) !== undefined;
}

/** Resolves with a token of root. */
async function enableAuth(server: HoldfastServer): Promise<string | undefined> {
  const root = { name: "root", password: "a long password" };
  assert.ok(await post(server, "auth/user/add", root));
  assert.ok(await post(server, "auth/user/grant", { user: "root", role: "root" }));
  assert.ok(await post(server, "auth/enable", {}));
  return (await post(server, "auth/authenticate", root))?.token;
}

function healthy(...servers: HoldfastServer[]): Promise<unknown> {
  return eventually("all are healthy", () => servers.every((one) => !one.status().trouble));
}

const EXISTING = "--initial-cluster-state=existing";

test("a cluster grows as under kubeadm, and restarts with the flags of the first start", async (t) => {
  const { home, url, start, lines } = await scene(t);
  mkdirSync(join(home, "a"));
  writeFileSync(join(home, "a", "member_id"), "of a script");
  // By the order of the names, it would get the number of b.
  const joining = start("a", "ab", EXISTING);
  await eventually("it waits", () => lines.some((line) => line.startsWith("waits for a member")));
  let b = await start("b", "b");
  assert.ok(await member(b, "add", { peerURLs: [url("a")], isLearner: true }));
  let a = await joining;
  await eventually("it is promoted", () => member(b, "promote", { ID: 2 }));
  await healthy(a, b);

  assert.ok(await member(b, "update", { ID: 2, peerURLs: [url("d")] }));
  await Promise.all([a.close(), b.close()]);
  b = await start("b", "b");
  a = await start("a", "ab", EXISTING, `--listen-peer-urls=${url("d")}`);
  await healthy(a, b);
  assert.deepEqual([a.status().id, b.status().settingsWarning], [2, undefined]);
  assert.ok(lines.some((line) => line.startsWith(`stays at ${url("d").slice(7)}`)));
  assert.ok(lines.some((line) => line.startsWith("would found a second cluster")));
  await assert.rejects(start("c", "bc", EXISTING), /run etcdctl member add first/);
});

test("a member that is added again gets its new number with its first flags", async (t) => {
  const { home, url, start } = await scene(t);
  const wipe = (name: string): void => rmSync(join(home, name), { recursive: true });
  const addAgain = async (name: string, ID: number): Promise<void> => {
    assert.ok(await member(a, "remove", { ID }));
    assert.ok(await member(a, "add", { peerURLs: [url(name)], isLearner: true }));
  };
  const a = await start("a", "a");
  assert.ok(await member(a, "add", { peerURLs: [url("b")], isLearner: true }));
  let b = await start("b", "ab", EXISTING);
  await eventually("it has joined", () => b.status().leader === 1);
  await b.close();

  await addAgain("b", 2);
  await assert.rejects(start("b", "ab", EXISTING), /member 2, which was removed: to be member 3/);
  wipe("b");
  b = await start("b", "ab");
  assert.equal(b.status().id, 3);
  await b.close();

  // The flags of a first member, from which a cluster has grown.
  await addAgain("b", 3);
  wipe("b");
  await assert.rejects(start("b", "b"), { code: "SECOND_CLUSTER" });
  b = await start("b", "b");
  await eventually("it has joined", () => b.status().leader === 1);
  assert.deepEqual([b.status().id, b.status().clusterId], [4, a.status().clusterId]);
});

test("a member that has started before it is added again names the setting that it needs", async (t) => {
  const { home, url, start } = await scene(t);
  const wipe = (): void => rmSync(join(home, "c"), { recursive: true });
  const [a, b, old] = await Promise.all([start("a", "abc"), start("b", "abc"), start("c", "abc")]);
  await healthy(a, b, old);
  await eventually("it is removed", () => member(a, "remove", { ID: 3 }));
  await old.close();
  wipe();
  const c = await start("c", "abc");
  const says = (advice: RegExp) =>
    eventually(`it says ${advice}`, () => advice.test(c.status().trouble ?? ""));
  await says(/no member 3: run `holdfast member add`/);

  await eventually("it is added", () => member(a, "add", { peerURLs: [url("c")] }));

  await says(/as member 4, not as member 3: empty .* --initial-cluster-state=existing/);
  await c.close();
  wipe();
  await healthy(await start("c", "abc", EXISTING));
});

test("identity-18 with auth and no secret, an empty server joins only once root has added it", async (t) => {
  const { home, url, start, lines } = await scene(t, { replaceAfterMs: 500 });
  const wipe = (): void => rmSync(join(home, "c"), { recursive: true });
  const [a, b, old] = await Promise.all([start("a", "abc"), start("b", "abc"), start("c", "abc")]);
  await healthy(a, b, old);
  const token = await enableAuth(a);
  await old.close();
  wipe();

  const empty = await start("c", "abc");
  const remedy = /gets no place by itself.*HOLDFAST_SECRET.*, or have root remove any old member 3/;
  await eventually("it says why", () => remedy.test(empty.status().trouble ?? ""));
  await sleep(4000);
  assert.equal(empty.status().clusterId, 0);
  for (const logged of [remedy, /^rejected .*: auth is enabled.*HOLDFAST_SECRET/]) {
    await eventually("both ends log why", () => lines.some((line) => logged.test(line)));
  }

  await empty.close();
  wipe();
  await eventually("it is removed", () => member(a, "remove", { ID: 3 }, token));
  await eventually("it is added", () => member(a, "add", { peerURLs: [url("c")] }, token));
  await healthy(await start("c", "abc", EXISTING));
});

test("identity-18 with auth, a lost server rejoins by itself once the members dial with a secret", async (t) => {
  const { home, start, env } = await scene(t, { replaceAfterMs: 500 });
  const secret = randomBytes(32).toString("hex");
  env["HOLDFAST_SECRET"] = `none,${secret}`;
  const [a, b, old] = await Promise.all([start("a", "abc"), start("b", "abc"), start("c", "abc")]);
  await healthy(a, b, old);
  await enableAuth(a);
  await old.close();
  rmSync(join(home, "c"), { recursive: true });
  const empty = await start("c", "abc");
  await eventually("it is refused", () => /gets no place/.test(empty.status().trouble ?? ""));

  await Promise.all([a.close(), b.close()]);
  env["HOLDFAST_SECRET"] = `${secret},none`;
  await healthy(await start("a", "abc"), await start("b", "abc"), empty);
});

test("a directory doesn't start where another cluster, such as a restored one, has added it", async (t) => {
  const { url, start } = await scene(t);
  await (await start("b", "b")).close();
  const a = await start("a", "a");
  assert.ok(await member(a, "add", { peerURLs: [url("b")] }));

  await assert.rejects(start("b", "ab", EXISTING), /is of another cluster.*an empty data-dir/);
});

test("identity-12 members with different tokens neither found a cluster nor join one", async (t) => {
  const { home, start, lines } = await scene(t);
  const token = "--initial-cluster-token=one";
  const soon = "--replace-after-ms=500";
  const [a, c] = [await start("a", "abc", token, soon), await start("c", "abc", token, soon)];
  let b = await start("b", "bac", "--initial-cluster-token=two");
  await eventually("they refuse", () => lines.some((line) => line.includes("members or tokens")));
  await b.close();
  b = await start("b", "bac", token);
  await healthy(a, b, c);

  const advice = /another token .* correct these, or join it with --initial-cluster-state=existing/;
  for (const [nth, remedy] of [token, EXISTING].entries()) {
    const empty = `--data-dir=${join(home, `empty-${nth}`)}`;
    await b.close();
    b = await start("b", "abc", empty);
    await eventually("it says why", () => advice.test(b.status().trouble ?? ""));
    assert.equal(b.status().clusterId, 0);
    await b.close();
    b = await start("b", "abc", empty, remedy);
    await healthy(a, b, c);
    assert.equal(b.status().clusterId, a.status().clusterId);
  }
});

test("restore-2 after a restore on one member, all start with their usual flags", async (t) => {
  const { home, start } = await scene(t);
  const old = await Promise.all([start("a", "ab"), start("b", "ab")]);
  await healthy(...old);
  const backup = join(home, "backup.snap");
  await holdfast("snapshot save", backup, `--dir=${old[0].status().dir}`);
  await Promise.all(old.map((server) => server.close()));
  for (const name of "ab") rmSync(join(home, name), { recursive: true });
  const restored = await holdfast("snapshot restore", backup, join(home, "a"));

  const b = await start("b", "ab");
  await healthy(b, await start("a", "ab"));

  assert.ok(restored.includes(`new cluster ${b.status().clusterId}.`), restored);
});

test("serve, also by a link named etcd, has etcd's first line for --version", async (t) => {
  const link = join(tmpDir(t), "etcd");
  symlinkSync(CLI, link);
  for (const args of [
    [CLI, "serve", "--id", "1", "--version"],
    [link, "--name=a", "-version=true"],
  ]) {
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 });
    assert.match(stdout, /^etcd Version: 3\.6\.5\nHoldfast Version: \d+\.\d+\.\d+(-dev)?\n$/);
  }
});

test("the program as published starts from a YAML file", async (t) => {
  const dir = tmpDir(t);
  const [port] = await freePorts(1);
  const urls = `listen-peer-urls: http://127.0.0.1:${port}\nlisten-client-urls: http://127.0.0.1:0\n`;
  writeFileSync(join(dir, "etcd.yml"), urls);
  const program = startCli(t, ["serve", "--config-file", "etcd.yml"], dir);
  await program.prints(READY);
  assert.match(program.stdout, /data in default\.etcd/);
  assert.equal((await program.kill("SIGTERM")).code, 0);
});
