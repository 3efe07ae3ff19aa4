/** How `holdfast serve` reads the flags, variables and file of etcd. Nothing here connects. */

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import { type Env, isEtcdStart } from "../src/serve/etcd/read-settings.ts";

async function read(line: string, env: Env = {}) {
  const notes: string[] = [];
  const launch = await etcdLaunch(line.match(/\S+/g) ?? [], env, (note) => notes.push(note));
  return { ...launch, notes };
}

test("variables of etcd count only in a start without the flags of Holdfast", () => {
  const env = { ETCD_NAME: "a" };
  assert.ok(isEtcdStart([], env) && isEtcdStart(["-name", "a", "--machine=m.js"], {}));
  for (const argv of [["--id", "1"], ["--config=a.json"], ["--help"]])
    assert.ok(!isEtcdStart(argv, env));
  assert.ok(!isEtcdStart([], { ETCD_NAME: "", ETCD_PORT: "1" }));
});

test("with only a name, as from Debian's unit, the defaults are those of etcd", async () => {
  const { server, notes } = await read("", { ETCD_NAME: "db" });
  const { id, dir, listen, peers, client, advertise } = server;
  const urls = ["http://localhost:2379"];
  assert.deepEqual(
    [id, dir, listen, peers, client, advertise, notes],
    [1, "db.etcd", "127.0.0.1:2380", { 1: "localhost:2380" }, urls, undefined, []],
  );
});

test("flags have Go's syntax, and a flag wins over its variable", async () => {
  const { server, notes } = await read(
    `-name cp --max-txn-ops 7 --client-cert-auth=false --version=false
    --discovery-insecure-transport --discovery-dial-timeout 2s
    --feature-gates=InitialCorruptCheck=true --experimental-initial-corrupt-check --`,
    { ETCD_CLIENT_CERT_AUTH: "true" },
  );
  const { name, limits, ignoresCertificateNames } = server.etcd ?? {};
  assert.deepEqual([name, limits, ignoresCertificateNames], ["cp", { operationsMax: 7 }, true]);
  assert.deepEqual(notes, [
    "ignores variables for which there is a flag: ETCD_CLIENT_CERT_AUTH",
    "ignores settings that only etcd has: discovery-insecure-transport, discovery-dial-timeout, feature-gates, initial-corrupt-check",
  ]);
});

test("a variable with a carriage return inside is refused with that cause", async () => {
  for (const name of ["ETCD_NAME", "ETCD_DATA_DIR", "ETCD_INITIAL_CLUSTER_TOKEN"]) {
    const message = new RegExp(`^${name} has a stray carriage return`);
    await assert.rejects(read("", { [name]: "a\rETCD_MAX_TXN_OPS=7" }), { message });
  }
  assert.equal((await read("", { ETCD_NAME: "db\r" })).server.dir, "db.etcd");
});

test("empty and foreign variables are passed over, and their values never shown", async () => {
  const { server, notes } = await read("--name b", {
    ETCD_NAME: "other",
    ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
    ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://localhost:2380",
    ETCD_INITIAL_CLUSTER: "b=http://localhost:2380,",
    ETCD_INITIAL_CLUSTER_STATE: "",
    ETCD_AUTO_TLS: "false",
    ETCD_ROOT_PASSWORD: "secret",
    ETCD_ENABLE_V2: "true",
  });
  assert.deepEqual(server.peers, { 1: "localhost:2380" });
  assert.deepEqual(notes, [
    "ignores variables for which there is a flag: ETCD_NAME",
    "ignores empty settings: ETCD_INITIAL_CLUSTER_STATE",
    "ignores what is not a setting of etcd: ETCD_ROOT_PASSWORD",
    "ignores settings that only etcd has: enable-v2; the v2 API is not served",
  ]);
});

test("a config file replaces flags and variables, also as Windows saves it", async (t) => {
  const file = join(tmpDir(t), "etcd.yml");
  const [cert, key] = [`${file}.crt`, `${file}.key`];
  for (const one of [cert, key]) writeFileSync(one, "");
  const text = `name: 007\nwal-dir:\ncors: ~\nproxy: 'off'\nlog-outputs: [stderr]
listen-client-urls: https://127.0.0.1:1\nwatch-progress-notify-interval: 5000000000
client-transport-security:\n  cert-file: ${cert}\n  key-file: ${key}\n  auto-tls: no
peer-transport-security:\n`;
  for (const bytes of [text, Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`)]) {
    writeFileSync(file, bytes);
    const { server } = await read(`--config-file ${file} --data-dir x`, { ETCD_NAME: "y" });
    assert.deepEqual(
      [server.dir, server.clientTls?.keyFile, server.etcd?.limits],
      ["007.etcd", key, { progressMs: 5000 }],
    );
  }
  for (const [content, message] of [
    ["name: a\nname: b", /is not YAML: .* at line 2/],
    ["peer-transport-security:\n\u00a0\u00a0key-file: k", /etcd.yml has a space or an invisible/],
    ["name: a\n# The volume\rdata-dir: b", /etcd.yml has a stray carriage return/],
    ["ETCD_NAME=a", /must have lines like/],
    ["etcd:\n  name: a", /has no setting of etcd/],
  ] as const) {
    writeFileSync(file, content);
    await assert.rejects(read(`--config-file=${file}`), message);
  }
});

test("a refusal of a YAML file shows no value", async (t) => {
  const file = join(tmpDir(t), "etcd.yml");
  for (const [line, cause] of [
    ["initial-cluster-token:\u00a0SECRET: x", /in the key initial-cluster-token\.\.\.$/],
    ["peer-transport-security:\n  key-file:SECRET: x", /key-file\.\.\. in .* is not a setting/],
    ["initial-cluster-token: *SECRET", /is not YAML: Unresolved alias/],
    ["initial-cluster-token: |SECRET", /is not YAML: .* at line 2/],
  ] as const) {
    writeFileSync(file, `name: a\n${line}\n`);
    await assert.rejects(read(`--config-file=${file}`), ({ message }: Error) => {
      assert.match(message, cause);
      return !/secret/i.test(message);
    });
  }
});

test("what can't be honored is refused with the remedy", async (t) => {
  const dir = tmpDir(t);
  mkdirSync(join(dir, "member"));
  const restored = tmpDir(t);
  mkdirSync(join(restored, "member/snap"), { recursive: true });
  writeFileSync(join(restored, "member/snap/db"), "HFSN\x02");
  for (const [line, message] of [
    [`--data-dir ${restored}`, /has a backup of Holdfast .* run holdfast snapshot restore/],
    [`--data-dir ${dir}`, /has the data of etcd in member\/.*holdfast import/],
    ["--force-new-cluster", /--force-new-cluster is not supported: .*use holdfast recover/],
    ["-- --name=a", /Unexpected argument --/],
    ["--nmae a", /Unknown flag --nmae/],
    ["--quota-mb 1", /can't be combined/],
    ["--client-cert-auth true", /write --flag=true/],
    ["--name --data-dir=x", /--name needs a value/],
    ["--initial-cluster a=http://a:1", /lacks this member, whose name is default/],
    ["--initial-cluster default=https://a:1", /use TLS for all peers or none/],
    [
      "--initial-cluster default=http://a:1 --initial-advertise-peer-urls http://a:2",
      /has default at a:1/,
    ],
    ["--initial-cluster-state existing", /must list the running members/],
  ] as const) {
    await assert.rejects(read(line), message);
  }
});
