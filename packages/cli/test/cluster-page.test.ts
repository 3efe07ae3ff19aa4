/** The live page of `holdfast cluster` and `holdfast page`, as real processes. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { ClusterView } from "@holdfast/server";
import {
  CLI,
  eventually,
  firstEvent,
  freeBasePort,
  isAlive,
  Program,
  runCli,
  startCli,
  tmpDir,
} from "@holdfast/testkit";

/** Waits for a view that `matches`. */
async function sees(
  url: string,
  what: string,
  matches: (view: ClusterView) => boolean,
): Promise<ClusterView> {
  let view: ClusterView | undefined;
  await eventually(what, async () => {
    view = await firstEvent<ClusterView>(`${url}/live`, "view");
    return matches(view);
  });
  assert.ok(view !== undefined);
  return view;
}

async function control(url: string, path: string): Promise<void> {
  const response = await fetch(url + path, { method: "POST", headers: { origin: url } });
  assert.equal(response.status, 204, await response.text());
}

function acknowledgedIn({ test: writes }: ClusterView): number {
  return writes?.acknowledged ?? 0;
}

/** Starts a cluster, and waits until the write test has written something. */
async function startCluster(t: TestContext): Promise<{ url: string; program: Program }> {
  const program = startCli(
    t,
    ["cluster", "--write-test", `--port=${await freeBasePort(3)}`],
    tmpDir(t),
  );
  const [, url = ""] = await program.prints(
    /^cluster \| open (http:\/\/127\.0\.0\.1:\d+) in a browser\n/,
  );
  await program.prints(/Ctrl-C stops all/);
  await sees(url, "writes are acknowledged", (view) => acknowledgedIn(view) > 20);
  return { url, program };
}

function pidsIn(program: Program): number[] {
  const lines = program.stdout.matchAll(/cluster \| +member \d +http:\S+ +process (\d+)/g);
  return [...lines].map(([, pid]) => Number(pid));
}

test("Ctrl-C stops all servers while one is paused and another is cut off", async (t) => {
  const { url, program } = await startCluster(t);
  await control(url, "/servers/1/pause");
  await control(url, "/servers/2/cut-off");
  const view = await sees(url, "server 1 doesn't answer", ({ servers }) => {
    return (servers[0]?.statusAgeMs ?? 0) > 500;
  });
  assert.equal(view.servers[0]?.process, "paused");
  assert.equal(view.servers[1]?.isCutOff, true);
  const pids = pidsIn(program);
  assert.deepEqual(await program.kill("SIGINT"), { code: 0, signal: null });
  assert.equal([...program.stdout.matchAll(/member \d has stopped/g)].length, 3);
  assert.match(program.stdout, /member1 \| stopping: SIGTERM/, "the paused one stops in order");
  assert.ok(!pids.some(isAlive));
});

test("a paused server resumes, and all servers end if the supervisor is killed", async (t) => {
  const { url, program } = await startCluster(t);
  await control(url, "/servers/3/pause");
  await sees(url, "it is silent", ({ servers }) => (servers[2]?.statusAgeMs ?? 0) > 500);
  await control(url, "/servers/3/resume");
  await sees(url, "it answers again", ({ servers }) => (servers[2]?.statusAgeMs ?? 500) < 200);
  await control(url, "/servers/3/pause");
  const pids = pidsIn(program);
  assert.equal(pids.length, 3);
  await program.kill("SIGKILL");
  await eventually("all servers have ended", () => !pids.some(isAlive));
});

test("a cluster stays open and says so, whatever secret and certificates the shell has", async (t) => {
  const base = await freeBasePort(3);
  const env = {
    ...process.env,
    HOLDFAST_SECRET: "too-short",
    HOLDFAST_TLS_CERTIFICATE: "no.crt",
    HOLDFAST_TLS_KEY: "no.key",
  };
  const command = [process.execPath, CLI, "cluster", `--port=${base}`, "--write-test"];
  const program = new Program(command, { t, cwd: tmpDir(t), env });
  await program.prints(/this is a demonstration: every user of this machine can read and change/);
  await program.prints(/Ctrl-C stops all/);
  const url = `http://127.0.0.1:${base - 1}`;
  await sees(url, "writes are acknowledged", (view) => acknowledgedIn(view) > 0);
  assert.deepEqual(await program.kill("SIGINT"), { code: 0, signal: null });
});

test("a page port in use gives one sentence before anything is started or written", async (t) => {
  const dir = tmpDir(t);
  const base = await freeBasePort(3);
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(base - 1, "127.0.0.1", resolve));
  t.after(() => taken.close());
  const { code, stdout, stderr } = await runCli(t, ["cluster", `--port=${base}`], dir);
  assert.deepEqual([code, stdout], [1, ""]);
  assert.equal(
    stderr,
    `holdfast cluster: Address 127.0.0.1:${base - 1} of the live page is already in use; ` +
      "choose another port with --page-port, or turn the page off with --page-port 0\n",
  );
  assert.equal(existsSync(join(dir, "data")), false);

  const other = await runCli(
    t,
    ["page", `--listen=127.0.0.1:${base - 1}`, `--members=127.0.0.1:${base}`],
    dir,
  );
  assert.deepEqual([other.code, other.stdout], [1, ""]);
  assert.match(
    other.stderr,
    /^holdfast page: Address \S+ is in use: stop the other program, or use another port\n$/,
  );
});

test("holdfast page shows a cluster without controls and write test", async (t) => {
  const base = await freeBasePort(3);
  const cluster = startCli(t, ["cluster", `--port=${base}`, "--page-port=0"], tmpDir(t));
  const endpoints = [2, 0, 1].map((i) => `127.0.0.1:${base + i}`).join(",");
  const page = startCli(t, ["page", `--endpoints=${endpoints}`, "--listen=127.0.0.1:0"]);
  const [, url = ""] = await page.prints(/^open (http:\S+) in a browser/);
  assert.match(url, /^http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/$/);
  assert.equal((await fetch(new URL("/live", url))).status, 403);
  const view = await sees(url, "all answer", ({ servers }) =>
    servers.every(({ status }) => status),
  );
  assert.deepEqual(
    view.servers.map(({ id, address }) => [id, address]),
    [1, 2, 3].map((id) => [id, `127.0.0.1:${base + id - 1}`]),
  );
  assert.deepEqual([view.hasControls, view.test], [false, null]);
  assert.ok(!cluster.stdout.includes("in a browser"));
  assert.deepEqual(await page.kill("SIGINT"), { code: 0, signal: null });

  await t.test("a second signal stops everything at once", async () => {
    await cluster.prints(/Ctrl-C stops all/);
    const pids = pidsIn(cluster);
    assert.equal(pids.length, 3);
    // Use two different signals, as equal ones that are pending together count once.
    process.kill(cluster.pid, "SIGINT");
    process.kill(cluster.pid, "SIGTERM");
    assert.deepEqual(await cluster.exited, { code: 130, signal: null });
    await eventually("all servers have ended", () => !pids.some(isAlive));
  });
});
