/** A setting is used, or named in a refusal or a warning. No name here is ever looked up. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, renameSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, mock, type TestContext, test } from "node:test";
import { type Env, VARIABLE_NAMES } from "@holdfast/node";
import { tmpDir } from "@holdfast/testkit";
import { connect, fromEnv, open, share } from "holdfast";
import { openClusterData } from "../src/local-cluster/cluster-data.ts";
import { parseFlags } from "../src/program/flags.ts";
import { withConfigFile } from "../src/serve/config-file.ts";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import { isEtcdStart } from "../src/serve/etcd/read-settings.ts";
import { ETCD_SETTINGS } from "../src/serve/etcd/setting-names.ts";
import { SERVE_FLAGS } from "../src/serve/serve-options.ts";
import { checkOwnStart } from "../src/serve/unused-settings.ts";
import { runHere } from "./in-process.ts";

const REPLICA = { HOLDFAST_DISCOVER: "localhost:7101", HOLDFAST_DIR: "volume" };
const UNREAD_BY_A_SHELL = [
  ["1   # the first", "a comment"],
  ['"1"\t#first\r', "a comment"],
  ["# fill in", "a comment"],
  ["$POD_NAME", "a placeholder"],
  ["data/$(POD_NAME)", "a placeholder"],
  [`"\${POD_NAME}-1"`, "a placeholder"],
  ["~/data", "a ~"],
  ['"data', "a quote"],
] as const;

beforeEach((context) => {
  const [t, before] = [context as TestContext, process.cwd()];
  t.after(() => process.chdir(before));
  process.chdir(tmpDir(t));
});

/** What `fromEnv` prints. */
function warningsOf(env: Env): string {
  const write = mock.method(process.stderr, "write", () => true);
  try {
    fromEnv(env);
    return write.mock.calls.map((call) => call.arguments[0]).join("");
  } finally {
    write.mock.restore();
  }
}

/** What `holdfast serve` prints before it starts. */
async function notesOf(env: Env, ...argv: string[]): Promise<string> {
  const notes: string[] = [];
  const note = (line: string): void => void notes.push(line);
  if (isEtcdStart(argv, env)) await etcdLaunch(argv, env, note);
  else
    checkOwnStart(withConfigFile(parseFlags("", SERVE_FLAGS, argv), SERVE_FLAGS, note), env, note);
  return notes.join("\n");
}

test("an unknown variable is named with the one that was meant, and without its value", async () => {
  for (const [name, meant] of [
    ["HOLDFAST_BACKUPS_DIR", "BACKUP_DIR"],
    ["HOLDFAST_BACKUP_INTERVAL", "BACKUP_EVERY_MS"],
    ["HOLDFAST_DATA_DIR", "DIR"],
    ["HOLDFAST_DRI", "DIR"],
    ["HOLDFAST_NODE_ID", "ID"],
    ["HOLDFAST_PEERS", "MEMBERS"],
    ["HOLDFAST_PORT", ""],
    ["HOLDFAST_ENV_FILE", ""],
    ["HOLDFAST_QUOTA_MB", ""],
  ] as const) {
    const hint = meant && `: did you mean HOLDFAST_${meant}?`;
    const line = `${name} is not a variable that Holdfast reads${hint}`;
    assert.equal(warningsOf({ [name]: "secret:1" }), `holdfast: ${line}\n`);
    assert.equal(await notesOf({ ...REPLICA, [name]: "secret:1" }), line);
    assert.equal(await notesOf({ ETCD_NAME: "db", [name]: "secret:1" }), line);
  }
});

test("a misspelling that leaves a member alone is refused, also if that member has data", async () => {
  const names = [
    "HOLDFAST_DISCOVERY",
    "HOLDFST_DISCOVER",
    "holdfast_members",
    "export HOLDFAST_MEMBERS",
  ];
  const hint = /did you mean HOLDFAST_(DISCOVER|MEMBERS)\?/;
  for (const name of names) {
    assert.throws(() => fromEnv({ [name]: "localhost:7101" }), hint);
    await assert.rejects(notesOf({ [name]: "localhost:7101" }, "--name=db"), hint);
    assert.match(warningsOf({ ...REPLICA, [name]: "localhost:7101" }), hint);
    assert.throws(() => fromEnv({ [name]: "localhost" }), hint);
    assert.match(warningsOf({ [name]: "off" }), hint);
  }
  for (const name of ["ETCD_INITAL_CLUSTER", "export ETCD_INITIAL_CLUSTER"]) {
    await assert.rejects(notesOf({ [name]: "a,b" }, "--name=a"), /mean ETCD_INITIAL_CLUSTER\?/);
  }
  writeFileSync("etcd.yml", "name: a\ninitial-clusters: a,b");
  await assert.rejects(notesOf({}, "--config-file=etcd.yml"), /mean initial-cluster\?/);

  await (await open({ dir: "data" })).close();
  for (const name of names) assert.throws(() => fromEnv({ [name]: "localhost:7101" }), hint);
});

test("the variables of Kubernetes' services and Docker's links are no mistake", async () => {
  for (const service of ["HOLDFAST", "HOLDFAST_DISCOVERY", "HOLDFAST_BACKUP", "ETCD"]) {
    const url = "tcp://127.0.0.1:7101";
    const env = {
      [`${service}_SERVICE_HOST`]: "127.0.0.1",
      [`${service}_SERVICE_PORT`]: "7101",
      [`${service}_SERVICE_PORT_PEER`]: "7101",
      [`${service}_PORT`]: url,
      [`${service}_PORT_7101_TCP`]: url,
      [`${service}_PORT_53_UDP_ADDR`]: "127.0.0.1",
    };
    const linked = { ...env, [`${service}_NAME`]: "/web/db", [`${service}_ENV_LANG`]: "C" };
    assert.equal(warningsOf(linked), "");
    assert.equal(await notesOf({ ...REPLICA, ...linked }), "");
    assert.equal(await notesOf(env, "--name=db"), "");
  }
});

test("etcd's settings don't silently take the place of Holdfast's variables", async () => {
  const etcd = { ETCD_LOG_LEVEL: "warn" };
  const lost = { ...REPLICA, HOLDFAST_MEMBERS: "localhost:1,localhost:2" };
  for (const [name, text] of Object.entries(lost)) {
    const message = new RegExp(`^${name}: has no effect beside .* ETCD_LOG_LEVEL: use`);
    await assert.rejects(notesOf({ ...etcd, [name]: text }), { code: "CLI_USAGE", message });
  }
  const forCommands = { HOLDFAST_MEMBERS: "localhost:2380", HOLDFAST_DIR: "d" };
  assert.match(await notesOf(forCommands, "--data-dir=d"), /_MEMBERS has no.*\n.*_DIR has no/);

  await (await open({ dir: "default.etcd" })).close();
  await assert.rejects(notesOf({ ...etcd, HOLDFAST_DIR: "d" }), /put the data in default.etcd$/);
});

test("a setting that loses to another one is named", async () => {
  const listed = ["--id=1", "--dir=d", "--peers=localhost:1", "--priority=1"];
  const backup = ["--backup-dir=b", "--backup-keep=1", "--backup-every-ms=1", "--backup-restore"];
  const tls = ["certificate", "key", "ca", "crl"].map((name) => `--tls-${name}=file`);
  // The secret has no flag that could override it.
  const names = VARIABLE_NAMES.filter((name) => name !== "HOLDFAST_SECRET");
  for (const name of [...names, "ETCD_CERT_FILE"]) {
    assert.match(await notesOf({ [name]: "7" }, ...listed, ...backup, ...tls), new RegExp(name));
  }
  assert.equal(await notesOf({ HOLDFAST_DIR: "d", HOLDFAST_PRIORITY: "1" }, ...listed), "");
  await assert.rejects(notesOf({ HOLDFAST_TLS_CA: "ca" }, "--name=a"), /_CA: has no effect beside/);
  assert.match(warningsOf({ ETCD_DATA_DIR: "d" }), /ETCD_DATA_DIR has no effect/);
  assert.match(warningsOf({ HOLDFAST_PRIORITY: '""' }), /HOLDFAST_PRIORITY is empty/);

  writeFileSync("own.json", '{ "dir": "other", "id": 1 }');
  assert.match(await notesOf({}, "--config=own.json", ...listed), /there is a flag: dir$/);
  writeFileSync("etcd.yml", "name: a");
  assert.match(await notesOf({ ETCD_DATADIR: "d" }, "--config-file=etcd.yml"), /ETCD_DATA_DIR\?/);
});

test("what only a shell would understand is refused in every setting, with its cause", async () => {
  const honored = [...ETCD_SETTINGS].filter(
    ([name, { kind }]) => kind === "honored" && name !== "config-file",
  );
  for (const [text, cause] of UNREAD_BY_A_SHELL) {
    for (const name of VARIABLE_NAMES) {
      const [env, message] = [{ ...REPLICA, [name]: text }, new RegExp(`^${name}: .*${cause}`)];
      assert.throws(() => fromEnv(env), { code: "HOLDFAST_CONFIG", message });
      if (name !== "HOLDFAST_MEMBERS") await assert.rejects(notesOf(env), { message });
    }
    for (const [flag, { isSwitch }] of honored) {
      const name = `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
      const message = new RegExp(`^${name}.*${isSwitch ? "true or false" : cause}`);
      await assert.rejects(notesOf({ [name]: text }), { message });
    }
    const { stderr } = await runHere(["serve", `--dir=${text}`]);
    assert.match(stderr, new RegExp(`--dir: .*${cause}`));
  }
});

test("a directory that was named after a comment is refused, with the advice to move it", async () => {
  await (await open({ dir: "made" })).close();
  const HOLDFAST_DIR = "volume   # the replica's own disk";
  renameSync("made", HOLDFAST_DIR);
  assert.throws(() => fromEnv({ HOLDFAST_DIR }), /has a comment.*, and move what is at that path/);
  assert.equal(warningsOf({ HOLDFAST_DIR: join("c#", "ann's", "d$", "~a") }), "");
});

test("a path with spaces or quotes around it is refused if that name exists", async () => {
  writeFileSync("own.json", '{ "dir": "volume " }');
  await (await open({ dir: "made" })).close();
  renameSync("made", "volume ");
  const problem = ': stands for volume, but "volume " exists: rename that to volume';
  const from = (source: string) => ({ message: RegExp(`^${source}${problem}`) });

  assert.throws(() => fromEnv({ HOLDFAST_DIR: "volume " }), from("HOLDFAST_DIR"));
  await assert.rejects(open({ dir: "volume " }), from("dir"));
  await assert.rejects(notesOf({}, "--dir=volume "), from("--dir"));
  await assert.rejects(notesOf({}, "--config=own.json"), from("dir in own.json"));
  await assert.rejects(notesOf({ ETCD_DATA_DIR: "volume " }), from("ETCD_DATA_DIR"));
  assert.ok(!existsSync("volume"));
});

test("a start without data is refused if the data is in the untrimmed name beside it", async () => {
  await (await open({ dir: "made" })).close();
  renameSync("made", "volume\r");
  const message = /volume has no data, but ".*volume\\r" has: rename that to .*volume, or move/;

  for (const start of [open, share]) {
    const closed = start({ dir: "volume" }).then((cluster) => cluster.close());
    await assert.rejects(closed, { code: "HOLDFAST_CONFIG", message });
  }
  const place = ["--id=1", "--dir=volume", "--peers=127.0.0.1:0", "--client=http://127.0.0.1:0"];
  assert.match((await runHere(["serve", ...place])).stderr, message);
  assert.ok(!existsSync("volume"));
  mkdirSync("volume");
  await assert.rejects(open({ dir: "volume" }), /has: move its files into .*volume, or/);
  rmdirSync("volume");

  renameSync("volume\r", "volume");
  await (await open({ dir: "other" })).close();
  renameSync("other", "volume ");
  await (await open({ dir: "volume" })).close();
  mkdirSync("empty ");
  await (await open({ dir: "empty" })).close();
});

test("a local cluster is not founded beside its data in an untrimmed name", async () => {
  await openClusterData("data\r", 3);
  await assert.rejects(openClusterData("data", 3), /data has no data, but ".*data\\r" has: rename/);
  assert.ok(!existsSync("data"));
});

test("each refusal of a directory's name advises to move the directory, if it exists", async () => {
  const advice = /, and move what is at that path/;
  for (const dir of ["volume # the disk", "$POD_NAME", "~/data", '"data']) {
    await assert.rejects(
      notesOf({}, `--dir=${dir}`),
      ({ message }: Error) => !advice.test(message),
    );
    mkdirSync(dir, { recursive: true });
    writeFileSync("own.json", JSON.stringify({ dir }));
    assert.throws(() => fromEnv({ HOLDFAST_DIR: dir }), advice);
    await assert.rejects(notesOf({ ...REPLICA, HOLDFAST_DIR: dir }), advice);
    await assert.rejects(notesOf({}, `--dir=${dir}`), advice);
    await assert.rejects(notesOf({}, "--config=own.json"), advice);
    await assert.rejects(notesOf({ ETCD_DATA_DIR: dir }), advice);
  }
  // Without `data-dir`, the directory is named after the member.
  mkdirSync("$HOST.etcd");
  await assert.rejects(notesOf({ ETCD_NAME: "$HOST" }), /, and move the directory \$HOST\.etcd/);
});

test("serve doesn't start empty in a directory where etcdctl has failed to restore a backup", async () => {
  mkdirSync("volume/member/snap", { recursive: true });
  writeFileSync("volume/member/snap/db", "HFSN\x02");
  const place = ["--id=1", "--dir=volume", "--peers=127.0.0.1:0", "--client=http://127.0.0.1:0"];
  const { code, stderr } = await runHere(["serve", ...place]);
  assert.equal(code, 1);
  assert.match(stderr, /has a backup of Holdfast .* run holdfast snapshot restore/);
});

test("a client that finds no cluster in the variables names the misspelled one", async (t) => {
  process.env["HOLDFAST_MEMBER"] = "localhost:1";
  t.after(() => delete process.env["HOLDFAST_MEMBER"]);
  const warn = t.mock.fn();
  await assert.rejects(connect({ log: { debug() {}, info() {}, warn, error() {} } }));
  assert.match(`${warn.mock.calls[0]?.arguments[1]}`, /did you mean HOLDFAST_MEMBERS/);
});

test("the variables for replicas in the manual work as an env file that no shell has read", () => {
  for (const page of ["README.md", "docs/guide/containers.md"]) {
    const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
    const block = text.split("```").find((one) => /^HOLDFAST_DISCOVER=/m.test(one)) ?? "";
    const env = Object.fromEntries(
      Array.from(block.matchAll(/^(\w+)=(.*)$/gm), (line) => line.slice(1)),
    );
    const { id, dir, discover } = fromEnv(env);
    assert.deepEqual([id, dir, discover], [1, "/data", "visits:7101"], page);
  }
});
