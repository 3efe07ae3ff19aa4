/** `holdfast serve` and `holdfast status` as real processes: start, stop, and one-line errors. */

import assert from "node:assert/strict";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  eventually,
  freeBasePort,
  httpCall,
  type Program,
  RawClient,
  runCli,
  Servers,
  startCli,
  tmpDir,
} from "@holdfast/testkit";
import { readTrace } from "@holdfast/trace";
import { connect } from "holdfast";
import { loadMachine } from "../src/serve/machine-file.ts";
import { put, range } from "./kv-client.ts";
import { READY } from "./ready.ts";

/** Arguments for a cluster of one node. */
function single(dir: string, base: number, ...more: string[]): string[] {
  return [
    "serve",
    "--id=1",
    `--dir=${dir}`,
    `--client=http://127.0.0.1:${base}`,
    `--peers=1=127.0.0.1:${base + 100}`,
    ...more,
  ];
}

function textOf(path: string): string {
  return readFileSync(path, "utf8");
}

async function occupy(t: TestContext, port: number): Promise<Server> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  t.after(() => server.close());
  return server;
}

/** Checks that the program fails with one line on stderr and exit code 1. */
async function failsWith(t: TestContext, args: string[], line: RegExp): Promise<void> {
  const { code, stderr } = await runCli(t, args);
  assert.match(stderr, line);
  assert.equal(stderr.trimEnd().split("\n").length, 1, stderr);
  assert.equal(code, 1);
}

test("a server stops on SIGTERM and has its data after a restart", async (t) => {
  const dir = join(tmpDir(t), "node");
  const base = await freeBasePort(1);
  const url = `http://127.0.0.1:${base}`;
  const first = startCli(t, single(dir, base));
  await first.prints(READY);
  const outcome = await put(url, "foo", "bar");
  assert.deepEqual(outcome, { kind: "acknowledged", revision: 2 });
  assert.deepEqual(await first.kill("SIGTERM"), { code: 0, signal: null });
  assert.match(first.stdout, /stopping: SIGTERM/);
  assert.equal(first.stderr, "");

  await t.test("the directory of another member is rejected with a one-line error", async (t) => {
    const other = ["--id=2", `--peers=2=127.0.0.1:${base + 100}`];
    const args = ["serve", `--dir=${dir}`, `--client=http://127.0.0.1:${base}`, ...other];
    const line =
      /^holdfast serve: .*belongs to member 1, not to member 2: check the path, or .* as number 1/m;
    await failsWith(t, args, line);
  });

  const second = startCli(t, single(dir, base, "--client-names=db1.example"));
  await second.prints(READY);
  const found = await range(url, { key: "foo" });
  assert.deepEqual(found?.pairs, [{ key: "foo", value: "bar", modRevision: 2, version: 1 }]);

  await t.test(
    "a directory in use by another process gives a one-line error that names it",
    async (t) => {
      const line = new RegExp(`^holdfast serve: .*${dir}.* in use`, "m");
      await failsWith(t, single(dir, await freeBasePort(1)), line);
    },
  );

  await t.test("serve --client-names: only the given host names are allowed", async () => {
    const client = new RawClient(base);
    client.write("GET /health HTTP/1.1\r\nhost: db1.example\r\n\r\n");
    // 503 if the new leader has not caught up yet.
    await client.receives(/^HTTP\/1\.1 (200|503) /);
    client.write("GET /health HTTP/1.1\r\nhost: db2.example\r\n\r\n");
    await client.receives(
      /HTTP\/1\.1 403 .*host name db2\.example is not allowed: .* --client-names/s,
    );
  });

  assert.deepEqual(await second.kill("SIGINT"), { code: 0, signal: null });
});

test("serve --trace: the file has recordings from before and after a kill", async (t) => {
  const dir = join(tmpDir(t), "node");
  const trace = join(tmpDir(t), "trace.ndjson");
  const base = await freeBasePort(1);
  const url = `http://127.0.0.1:${base}`;
  const first = startCli(t, single(dir, base, `--trace=${trace}`));
  await first.prints(READY);
  await put(url, "foo", "a secret");
  await eventually("the write is in the file", () => /"entry":"command"/.test(textOf(trace)));
  await first.kill("SIGKILL");
  const second = startCli(t, single(dir, base, `--trace=${trace}`));
  await second.prints(READY);
  await second.kill("SIGTERM");

  const recordings = readTrace(textOf(trace).split("\n"));

  assert.equal(recordings.length, 2);
  const [killed, stopped] = recordings.map(({ events }) => events.map(({ kind }) => kind));
  assert.ok(killed !== undefined);
  assert.ok(killed.includes("became-leader") && killed.includes("applied"));
  assert.equal(killed.includes("closed"), false);
  assert.equal(stopped?.at(-1), "closed");
  assert.doesNotMatch(textOf(trace), /secret|c2VjcmV0/);
});

test("serve --trace: a file that can't be written gives a one-line error", async (t) => {
  const dir = tmpDir(t);
  const args = single(join(dir, "node"), await freeBasePort(1), `--trace=${join(dir, "no", "x")}`);
  await failsWith(t, args, /^holdfast serve: .*trace.*ENOENT/);
});

test("data is restored from a snapshot and the log after it", async (t) => {
  const servers = await Servers.start(t, {
    dir: tmpDir(t),
    count: 1,
    flags: ["--snapshot-entries=20", "--election-timeout-ms=200"],
  });
  for (let i = 0; i < 50; i++) {
    assert.equal((await put(servers.url(1), `k${i}`, `v${i}`)).kind, "acknowledged");
  }
  const before = await servers.status(1);
  assert.ok((before?.snapshot?.index ?? 0) >= 20, `no snapshot: ${JSON.stringify(before)}`);

  await servers.crash(1);
  servers.start(1);
  await servers.leader();
  const found = await range(servers.url(1), { key: "\0", rangeEnd: "\0" });
  assert.equal(found?.pairs.length, 50);
  assert.equal(found?.revision, 51);
});

test("a client port in use gives a one-line error and exit code 1, and the directory is released", async (t) => {
  const dir = tmpDir(t);
  const base = await freeBasePort(1);
  const taken = await occupy(t, base);
  const line = new RegExp(
    `^holdfast serve: Address 127.0.0.1:${base} is in use: stop the other program, or`,
    "m",
  );
  await failsWith(t, single(dir, base), line);
  await new Promise((resolve) => taken.close(resolve));
  await startCli(t, single(dir, base)).prints(/listens for clients/);
});

test("a peer port in use gives a one-line error and exit code 1", async (t) => {
  const base = await freeBasePort(1);
  await occupy(t, base + 100);
  await failsWith(t, single(tmpDir(t), base), new RegExp(`127.0.0.1:${base + 100}.* in use`));
});

test("nodes of different clusters reject each other and log the reason", async (t) => {
  const base = await freeBasePort(2);
  const peers = `--peers=1=127.0.0.1:${base + 100},2=127.0.0.1:${base + 101}`;
  const node = (id: number, dir: string): Program =>
    startCli(t, [
      "serve",
      `--id=${id}`,
      `--dir=${dir}`,
      `--client=http://127.0.0.1:${base + id - 1}`,
      peers,
    ]);
  const orders = [tmpDir(t), tmpDir(t)] as const;
  const invoices = [tmpDir(t), tmpDir(t)] as const;
  for (const [first, second] of [orders, invoices]) {
    const cluster = [node(1, first), node(2, second)];
    await Promise.all(cluster.map((program) => program.prints(/leads|follows/)));
    await Promise.all(cluster.map((program) => program.kill("SIGTERM")));
  }

  const [one, two] = [node(1, orders[0]), node(2, invoices[1])];

  await one.prints(/rejected 127\.0\.0\.1 port \d+: the two members belong to different clusters/);
  await two.prints(/can't connect to member 1: the two members belong to different clusters/);
});

test("a node whose disk fails ends with a one-line error and exit code 1", async (t) => {
  const dir = join(tmpDir(t), "node");
  const base = await freeBasePort(1);
  const program = startCli(t, single(dir, base));
  await program.prints(READY);
  // Deleting the directory would race with the server, which still creates files in it.
  renameSync(dir, `${dir}-gone`);
  const value = "x".repeat(1 << 20);
  const ended = program.exited.then((exit) => exit.code);
  let code: number | null | undefined;
  for (let i = 0; i < 64 && code === undefined; i++) {
    const outcome = await put(`http://127.0.0.1:${base}`, `big/${i}`, value);
    if (outcome.kind !== "acknowledged") code = await ended;
  }
  assert.equal(code, 1);
  // A file that was being opened during the move fails before the lock is checked again.
  assert.match(program.stderr, /^holdfast serve: member 1 has stopped: .*(is gone|ENOENT).*\n$/);
});

test("an invalid command line gives a one-line error and exit code 2", async (t) => {
  const cases: [string[], RegExp][] = [
    [[], /^holdfast: A command is missing; see holdfast help\n$/],
    [["severs"], /^holdfast: Unknown command severs; see holdfast help\n$/],
    [["serve", "--di=x"], /^holdfast serve: Unknown flag --di; see holdfast serve --help\n$/],
    [["cluster", "--nodes=x"], /^holdfast cluster: --nodes must be .*, got x\n$/],
    [["status", "--endpoints=x"], /^holdfast status: --endpoints must be .*, got x\n$/],
  ];
  for (const [args, line] of cases) {
    const { code, stdout, stderr } = await runCli(t, args);
    assert.match(stderr, line);
    assert.equal(stdout, "");
    assert.equal(code, 2);
  }
});

test("help lists all commands and shows their flags", async (t) => {
  const overview = await runCli(t, ["help"]);
  assert.equal(overview.code, 0);
  for (const name of ["cluster", "serve", "status"]) {
    assert.match(overview.stdout, new RegExp(`^  holdfast ${name} `, "m"));
  }
  const serve = await runCli(t, ["serve", "--help"]);
  assert.equal(serve.code, 0);
  assert.match(serve.stdout, /--election-timeout-ms MS/);
  assert.equal((await runCli(t, ["help", "serve"])).stdout, serve.stdout);
  const group = await runCli(t, ["help", "member"]);
  assert.match(group.stdout, /^usage: .*\n\n( {2}holdfast member .*\n)+ {2}holdfast help /);
  assert.deepEqual(await runCli(t, ["member", "--help"]), { ...group, code: 0 });
  assert.match((await runCli(t, ["--version"])).stdout, /^\d+\.\d+\.\d+(-dev)?\n$/);
});

test("status shows every node, and fails if there is no leader", async (t) => {
  const servers = await Servers.start(t, { dir: tmpDir(t), count: 3, flags: [] });
  const addresses = servers.ids.map((id) => servers.url(id).replace("http://", ""));
  const endpoints = addresses.join(",");

  // On a busy machine, the leader can change, and nodes explain their trouble below the table.
  let lines: string[] = [];
  await eventually("status succeeds, and names the leader", async () => {
    const leader = await servers.leader();
    const { code, stdout } = await runCli(t, ["status", `--endpoints=${endpoints}`]);
    lines = stdout.trimEnd().split("\n");
    const leaderRow = new RegExp(`^127.0.0.1:\\d+ +${leader} +leader +\\d+ +${leader} `);
    return code === 0 && leaderRow.test(lines[leader] ?? "");
  });
  const [header, ...rest] = lines;
  assert.match(header ?? "", /^endpoint +id +role +term +leader +commit +applied +log +snapshot$/);
  assert.match(rest.pop() ?? "", /^(1 more voter|no more voters) may fail/);
  const rows = rest.filter((line) => !addresses.some((one) => line.startsWith(`${one}: `)));
  assert.deepEqual(
    rows.map((row) => row.split(" ")[0]),
    addresses,
  );

  for (const id of servers.ids) await servers.crash(id);
  const down = await runCli(t, ["status", "--json", `--endpoints=${endpoints}`]);
  assert.equal(down.code, 1);
  const page = JSON.parse(down.stdout) as { leader: unknown; endpoints: { error?: string }[] };
  assert.equal(page.leader, null);
  assert.deepEqual(
    page.endpoints.map((each) => each.error),
    Array(3).fill("ECONNREFUSED"),
  );
});

test("a node without a majority serves only serializable reads and reports itself as unhealthy", async (t) => {
  const servers = await Servers.start(t, {
    dir: tmpDir(t),
    count: 3,
    flags: ["--election-timeout-ms=300", "--request-timeout-ms=1000"],
  });
  assert.equal((await put(servers.url(1), "k", "v")).kind, "acknowledged");
  const [left, ...gone] = servers.ids;
  assert.ok(left !== undefined);
  await servers.caughtUp(left);
  for (const id of gone) await servers.crash(id);

  const stale = await range(servers.url(left), { key: "k", serializable: true });
  assert.equal(stale?.pairs[0]?.value, "v");
  assert.equal(await range(servers.url(left), { key: "k" }), undefined);
  assert.notEqual((await put(servers.url(left), "k", "w")).kind, "acknowledged");
  const health = await httpCall(`${servers.url(left)}/health`);
  assert.equal(health.status, 503);
  assert.equal(await servers.stop(left), 0);
});

const COUNTER = `{
  state: () => ({ sum: 0 }),
  commands: { add: (state, n) => (state.sum += n), fail: () => null.x },
}`;

test("serve runs the machine of a file for clients, and prints what its commands throw", async (t) => {
  const [dir, base] = [tmpDir(t), await freeBasePort(1)];
  const file = join(dir, "app.mjs");
  writeFileSync(file, `export const counter = ${COUNTER}; setInterval(() => {}, 1000);`);
  const server = startCli(t, single(join(dir, "data"), base, `--machine=${file}`));
  await server.prints(/listens for/);
  const commands = { add: (_state: object, n: number) => n, fail() {} };
  const members = [`127.0.0.1:${base + 100}`];
  const client = await connect({ members, machine: { state: () => ({}), commands } });
  t.after(() => client.close());

  assert.deepEqual([await client.do.add(2), await client.do.add(3)], [2, 5]);
  await assert.rejects(client.do.fail(), { code: "COMMAND_FAILED" });
  assert.equal(await client.lock("order", () => "held"), "held");
  await server.prints(/ran command "fail".*\n +at .*app\.mjs/);

  await client.close();
  assert.deepEqual(await server.kill("SIGTERM"), { code: 0, signal: null });
  await failsWith(t, single(join(dir, "data"), base), /start this server with its --machine/);
});

test("the file of --machine may export it in several ways, and a mistake is named", async (t) => {
  const dir = tmpDir(t);
  const load = (name: string, text: string) => {
    writeFileSync(join(dir, name), text);
    return loadMachine(join(dir, name));
  };
  const imports = `import { nextVersion } from "${import.meta.resolve("@holdfast/node")}";`;
  const versions = `${imports} export const a = ${COUNTER}, b = nextVersion(a, {});`;
  assert.equal((await load("versions.mjs", versions)).version, 2);
  assert.ok(await load("common.cjs", `Object.assign(module.exports, { counter: ${COUNTER} });`));
  assert.ok(await load("default.mjs", `export const a = ${COUNTER}; export default { ...a };`));
  await assert.rejects(load("two.mjs", `export const a = ${COUNTER}, b = { ...a };`), /several/);
  await assert.rejects(load("none.mjs", "export default 5"), /exports no machine: write export/);
  await assert.rejects(load("broken.mjs", "export {"), /broken.mjs can't be loaded: /);
  await assert.rejects(loadMachine(join(dir, "lost.js")), /lost.js doesn't exist/);
});
