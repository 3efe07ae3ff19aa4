/** The commands that look inside a cluster, on a member of an application without an HTTP port. */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { RunningMember } from "@holdfast/node";
import { openServer } from "@holdfast/server";
import { CLI, type Ended, eventually, freeBasePort, Program, startCli } from "@holdfast/testkit";
import { unzipSync } from "fflate";
import { machine, open, Refused } from "holdfast";
import { addressesOf } from "../src/remote/cluster-flags.ts";
import { holdfast, outcomeOf } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const dir = mkdtempSync(join(tmpdir(), "holdfast-commands-"));
const port = await freeBasePort(3);
const address = `127.0.0.1:${port}`;
const bank = machine({
  state: () => ({ accounts: new Map([["ann", 2n ** 70n]]) }),
  commands: {
    leak(): void {
      throw new Error("secret");
    },
  },
  queries: {
    all: ({ accounts }) => ({ accounts, byId: new Map([[1, new Set([Number.NaN, "\x9b"])]]) }),
    balance({ accounts }, name: string) {
      if (!accounts.has(name)) throw new Refused(`No account ${name}`);
      return accounts.get(name);
    },
  },
});
const member = await open({ dir: join(dir, "app"), members: { 1: address }, machine: bank, log });
process.env["HOLDFAST_MEMBERS"] = `"1=${address}"\r`;
after(async () => {
  await member.close({ graceMs: 0 });
  rmSync(dir, { recursive: true, force: true });
});

function program(args: readonly string[], input?: Uint8Array): Promise<Ended> {
  return new Program([process.execPath, CLI, ...args], { input }).ended();
}

test("put and get pass any bytes as they are, and lists escape them", async () => {
  const bytes = Uint8Array.of(0xff, 0, 0x1b, 10);
  assert.deepEqual(await program(["put", "a/bytes"], bytes), { code: 0, stdout: "", stderr: "" });
  const out = await holdfast("put", 'a/"x" ', "-12", "--json");
  const item = await member.kv.get('a/"x" ');
  assert.deepEqual([item?.value, JSON.parse(out)], ["-12", { revision: item?.revision }]);

  assert.equal(await holdfast("get", "a/bytes"), "\xff\0\x1b\n");
  const list = await holdfast("get", "--prefix", "a/");
  assert.equal(list, 'a/"x" \t-12\na/bytes\t\\xff\\x00\\x1b\\x0a\n');
  const [text, binary] = JSON.parse(await holdfast("get", "--prefix", "a/", "--json"));
  assert.deepEqual([text.value, binary.key, binary.valueBase64], ["-12", "a/bytes", "/wAbCg=="]);
});

test("lists escape backslashes, so that text can't pass for a control character", async () => {
  await member.kv.put("e\\", "\\x0a\n");
  assert.equal(await holdfast("get", "--prefix", "e\\"), "e\\\\\t\\\\x0a\\x0a\n");
  await using _lock = await member.lock("e\\x1b");
  assert.match(await holdfast("locks", "e"), /^e\\\\x1b +lock/m);
});

test("del counts keys and spares locks, and get tells a missing key by its exit code", async () => {
  await member.kv.put("b/1", "");
  await using _lock = await member.lock("b/lock");
  assert.equal(await holdfast("del", "--prefix", "b/"), "1\n");
  assert.ok(await member.holder("b/lock"));
  const stderr = "holdfast get: There is no key b/1\n";
  assert.deepEqual(await program(["get", "b/1"]), { code: 3, stdout: "", stderr });
  await assert.rejects(holdfast("del", "--prefix", ""), /to delete all keys, use --all/);
  await assert.rejects(holdfast("put", "", "x"), { code: "CLI_USAGE" });
  await assert.rejects(holdfast("put", "b", "x", "--ttl-ms=999999999999"), {
    exitCode: 2,
    message: /^--ttl-ms must be a whole number from 1 to 315619200000/,
  });
});

test("watch prints changes until Ctrl-C, or until its reader has gone", async (t) => {
  const revision = await member.kv.put("c/1", "x\ny");
  await member.kv.delete("c/1");
  const text = startCli(t, ["watch", "--prefix", "c/", `--revision=${revision}`]);
  const json = startCli(t, ["watch", "c/1", "--json", `--revision=${revision + 1}`]);
  await eventually("both print", () => text.stdout.includes("del") && json.stdout.endsWith("\n"));
  assert.equal(text.stdout, `${revision}\tput\tc/1\tx\\x0ay\n${revision + 1}\tdel\tc/1\n`);
  assert.deepEqual(JSON.parse(json.stdout), { type: "del", key: "c/1", revision: revision + 1 });

  assert.deepEqual(await text.kill("SIGINT"), { code: null, signal: "SIGINT" });
  json.child.stdout?.destroy();
  await member.kv.put("c/1", "again");
  assert.deepEqual([(await json.ended()).code, text.stderr, json.stderr], [0, "", ""]);
});

test("watch shows the bytes of a deleted key that isn't UTF-8", async (t) => {
  const key = Uint8Array.of(0x75, 0x80);
  const revision = (await member.kv.put(key, "x")) + 1;
  await member.kv.delete(key);
  const argv = ["watch", "--prefix", "u", `--revision=${revision}`];
  const [text, json] = [startCli(t, argv), startCli(t, [...argv, "--json"])];
  await eventually("both print", () => text.stdout.endsWith("\n") && json.stdout.endsWith("\n"));
  assert.equal(text.stdout, `${revision}\tdel\tu\\x80\n`);
  assert.deepEqual(JSON.parse(json.stdout), { type: "del", keyBase64: "dYA=", revision });
});

test("locks shows locks, leaders and semaphores with holders, tokens and waiters", async () => {
  const stop = new AbortController();
  const { signal } = stop;
  const lock = await member.lock("d\x1b", { signal });
  const first = await member.semaphore("pool", 2, { signal });
  const second = await member.semaphore("pool", 2, { signal });
  const waiting = member.semaphore("pool", 2, { signal }).catch(() => {});
  const term = (await member.lead("cron", { signal })[Symbol.asyncIterator]().next()).value;
  await member.kv.put("worker", "7", { lease: await member.kv.lease({ signal }) });

  const [, ...lines] = (await holdfast("locks")).trimEnd().split("\n");
  const holder = (await member.holder("cron"))?.holder;
  assert.deepEqual(
    lines.map((line) => line.split(/ {2,}/).slice(0, 5)),
    [
      ["cron", "leader", "holds", holder, `${term.token}`],
      ["d\\x1b", "lock", "holds", holder, `${lock.token}`],
      ["pool", "semaphore(2)", "holds", holder, `${first.token}`],
      ["pool", "semaphore(2)", "holds", holder, `${second.token}`],
      ["pool", "semaphore(2)", "waits", holder, `${second.token + 1}`],
    ],
  );
  const [pool, ...others] = JSON.parse(await holdfast("locks", "po", "--json"));
  assert.deepEqual([pool.permits, pool.holders.length, pool.waiters.length, others], [2, 2, 1, []]);
  stop.abort();
  await waiting;
});

test("a line of locks ends with the lease in a script, and with the age in a terminal", async (t) => {
  await using _lock = await member.lock("aged");
  const [{ holders }] = JSON.parse(await holdfast("locks", "aged", "--json"));
  assert.equal(typeof holders[0].ageMs, "number");
  const { isTTY } = process.stdout;
  t.after(() => Object.assign(process.stdout, { isTTY }));
  process.stdout.isTTY = false;
  assert.match(await holdfast("locks", "aged"), new RegExp(`lease\n.* ${holders[0].lease}\n$`));
  process.stdout.isTTY = true;
  assert.match(await holdfast("locks", "aged"), /lease +for at least\n.* \d+ s\n$/);
});

test("ask shows maps and bigints, and a refusal in one line", async () => {
  assert.equal(await holdfast("ask", "balance", '"ann"'), `${2n ** 70n}n\n`);
  const json = `{"accounts":{"ann":"${2n ** 70n}"},"byId":[[1,["NaN","\\u009b"]]]}\n`;
  assert.equal(await holdfast("ask", "all", "--json"), json);
  const refusal = { code: "CLI_FAILED", message: "No account bob" };
  await assert.rejects(holdfast("ask", "balance", '"bob"'), refusal);
  await assert.rejects(holdfast("ask", "balance", "bob"), /must be JSON, like 7, '"ann"'/);
  await assert.rejects(holdfast("ask", "__proto__"), /has no query "__proto__"/);
});

test("member list says that no cluster has formed, instead of an empty table", async (t) => {
  const base = await freeBasePort(2);
  const members = { 1: `127.0.0.1:${base}`, 2: `127.0.0.1:${base + 1}` };
  const founder = await open({ id: 1, dir: join(dir, "founder"), members, log });
  t.after(() => founder.close({ graceMs: 0 }));
  await assert.rejects(holdfast("member list", `--members=${members[1]}`), /no cluster yet/);
});

test("each flag takes either port of a server, and a dead address fails at once", async (t) => {
  const peer = `127.0.0.1:${port + 1}`;
  const options = { id: 1, dir: join(dir, "server"), client: "127.0.0.1:0", log };
  const server = await openServer({ ...options, listen: peer, peers: { 1: peer } });
  t.after(() => server.close());
  for (const flag of ["members", "endpoints", "peer"]) {
    for (const one of [server.address, peer]) {
      const at = `--${flag}=http://${one}/,`;
      await holdfast("put", flag, one, at);
      assert.equal(await holdfast("get", flag, at), one);
      assert.match(await holdfast("status", at), new RegExp(`^${one} +1 +leader `, "m"));
      assert.match(await holdfast("member list", at), new RegExp(`^1 +leader +${peer}`, "m"));
    }
  }
  const mixed = `--members=127.0.0.1:${port + 2}, 1=${peer},http://${server.address}`;
  const table = /unknown\n\S+ +1 +leader .*\n\S+ +1 +leader .*\n.*ECONNREFUSED/;
  assert.match(await holdfast("status", mixed), table);
  for (const list of [mixed, mixed.replace(`1=${peer},`, "")]) {
    assert.equal(await holdfast("get", "peer", list), peer);
    assert.match(await holdfast("member list", list), /^1 +leader /m);
  }
  await server.close();
  await assert.rejects(
    holdfast("get", "a", `--members=${peer}`),
    /No member answers: .*ECONNREFUSED/,
  );
  assert.match(await holdfast("status"), new RegExp(`^${address} +1 +leader `, "m"));
});

test("serve says where a machine file fails, also if it never finishes loading", async () => {
  const serving = (name: string, code: string): string[] => {
    const file = join(dir, `${name}.mjs`);
    writeFileSync(file, code);
    const addresses = [`--peers=1=127.0.0.1:${port + 1}`, `--client=http://127.0.0.1:${port + 2}`];
    return ["--id=1", `--dir=${join(dir, name)}`, `--machine=${file}`, ...addresses];
  };
  const thrower = 'export default { commands: {},\n state() { throw new Error("no rates"); } };';
  await assert.rejects(holdfast("serve", ...serving("throws", thrower)), {
    message: /^--machine \S+ has a state\(\) that throws: no rates, at .*throws\.mjs:2:\d+\)$/,
  });
  const { code, stderr } = await program([
    "serve",
    ...serving("waits", "await new Promise(() => {})"),
  ]);
  assert.match(stderr, /^holdfast serve: --machine \S+ can't be loaded: a top-level await never/);
  assert.equal(code, 1);
});

test("wal inspect says that a start converts a directory of fc882c7, and leaves it", async () => {
  const [old, name] = [mkdtempSync(join(dir, "old-")), "wal-0000000000000001.log"];
  const fixture = "../../../../tests/compatibility/testdata/fc882c7f/stored/server.zip";
  const files = unzipSync(readFileSync(new URL(fixture, import.meta.url)));
  const bytes = brotliDecompressSync(files[`1/${name}.br`] ?? assert.fail());
  writeFileSync(join(old, name), bytes);
  const { code, out } = await outcomeOf("wal inspect", old);
  assert.match(out, /can't be examined yet:\n.*Holdfast 0\.1: start its member once/);
  assert.doesNotMatch(out, /damaged|refused/);
  assert.deepEqual([code, readdirSync(old)], [1, [name]]);
  assert.ok(readFileSync(join(old, name)).equals(bytes));
});

test("without TLS, the page of another machine gets the status but no data", async () => {
  await assert.rejects(member.do.leak(), { code: "COMMAND_FAILED" });
  const host = RunningMember.partsOf(member)?.node.host;
  assert.ok(host);
  for (const call of ["store", "history"]) {
    await assert.rejects(host.operate({ call, key: Uint8Array.of(1) }, false), /only to programs/);
  }
  const look = async (isTrusted: boolean) =>
    JSON.stringify(await host.operate({ call: "look" }, isTrusted));
  assert.match(await look(true), /secret/);
  assert.doesNotMatch(await look(false), /secret/);
  assert.match(await look(false), /"role":"leader"/);
});

test("a server's ETCD_* variables name the cluster, unless Holdfast's own do", async (t) => {
  const before = { ...process.env };
  t.after(() => {
    process.env = before;
  });
  const found = async (): Promise<readonly string[]> =>
    (await addressesOf(new Map())).map((one) => `${one.kind} ${one.address}`);
  process.env = { ETCD_LISTEN_PEER_URLS: "http://db1:2380" };
  assert.deepEqual(await found(), ["peer db1:2380"]);
  process.env["ETCD_INITIAL_CLUSTER"] = "a=https://db1:2380,a=https://b:1, b=https://db2:2380,c=?";
  assert.deepEqual(await found(), ["peer db1:2380", "peer db2:2380"]);
  process.env["HOLDFAST_MEMBERS"] = "app:7101";
  assert.deepEqual(await found(), ["peer app:7101"]);
});

test("a variable of etcd that gives no address is refused, and ./data is not tried", async (t) => {
  const before = { ...process.env };
  t.after(() => {
    process.env = before;
  });
  for (const name of ["ETCD_INITIAL_CLUSTER", "ETCD_LISTEN_PEER_URLS"]) {
    for (const text of ["db1=127.0.0.1:2380", "127.0.0.1:2380", "", "$PEERS"]) {
      process.env = { [name]: text };
      const message = RegExp(`^${name} has no address: `);
      await assert.rejects(addressesOf(new Map()), { name: "UsageError", message });
    }
  }
});
