/** One start with etcd's settings reports all their mistakes. Nothing here connects. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CLI, Program, tmpDir } from "@holdfast/testkit";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import type { Env } from "../src/serve/etcd/read-settings.ts";

/** The lines of the refusal. */
async function refusalsOf(line: string, env: Env = {}): Promise<readonly string[]> {
  return await etcdLaunch(line.match(/\S+/g) ?? [], env, () => {}).then(
    () => assert.fail("The settings were accepted"),
    ({ message }: Error) => message.split("\n"),
  );
}

/** Each pattern matches exactly one line, and there is no other line. */
function assertLines(lines: readonly string[], patterns: readonly RegExp[]): void {
  const text = lines.join("\n");
  for (const pattern of patterns) {
    assert.equal(lines.filter((line) => pattern.test(line)).length, 1, `${pattern} in:\n${text}`);
  }
  assert.equal(lines.length, patterns.length, text);
}

test("the server prints a line for each mistake of a file, and creates no directory", async (t) => {
  const cwd = tmpDir(t);
  writeFileSync(
    join(cwd, "etcd.yml"),
    `name: db1\nwal-dir: wal\nforce-new-cluster: true\nquota-backend-bytes: 8GB\nsnapshot-cont: 5
log-level: { a: b }\ninitial-cluster: db2=http://127.0.0.1:1
peer-transport-security:\n  crt-file: a\n  keyfile: b\n`,
  );

  const server = new Program([process.execPath, CLI, "serve", "--config-file=etcd.yml"], {
    t,
    cwd,
  });

  assert.equal((await server.exited).code, 2);
  assertLines(server.stderr.trimEnd().split("\n"), [
    /^holdfast serve: wal-dir in etcd.yml is not supported: remove it, and put data-dir/,
    /^holdfast serve: force-new-cluster in etcd.yml is not supported: remove it/,
    /quota-backend-bytes in etcd.yml must be a whole number/,
    /log-level in etcd.yml must be a value or a list/,
    /crt-file in etcd.yml is not a setting for TLS/,
    /keyfile in etcd.yml is not a setting for TLS/,
    /initial-cluster in etcd.yml lacks this member/,
  ]);
  assert.match(server.stdout, /did you mean snapshot-count\?/);
  assert.ok(!existsSync(join(cwd, "db1.etcd")));
});

test("unknown flags, refused settings and bad values of flags and variables come together", async () => {
  const lines = await refusalsOf(
    `--nmae a --quota-mb=1 -proxy on --snapshot-count --pre-vote=maybe --history-mb x --cache-mb y
    --http2=no --backup-dir= --election-timeout 1 --heartbeat-interval 0`,
    {
      ETCD_MAX_TXN_OPS: "x",
      ETCD_MAX_REQUEST_BYTES: "1MB",
      HOLDFAST_DIR: "d",
      HOLDFAST_SECRET: "a",
    },
  );

  assertLines(lines, [
    /Unknown flag --nmae/,
    /--quota-mb can't be combined/,
    /--proxy is not supported/,
    /--snapshot-count needs a value/,
    /--pre-vote must be true or false/,
    /--history-mb must be/,
    /--cache-mb must be/,
    /--http2 must be/,
    /--backup-dir needs a value/,
    /--election-timeout must be/,
    /--heartbeat-interval must be/,
    /ETCD_MAX_TXN_OPS must be/,
    /ETCD_MAX_REQUEST_BYTES must be/,
    /HOLDFAST_DIR: has no effect/,
    /HOLDFAST_SECRET/,
  ]);
});

test("etcd's directory and the mistakes of TLS are named beside a refused setting", async (t) => {
  const dir = tmpDir(t);
  mkdirSync(join(dir, "member"));

  const lines = await refusalsOf(`--wal-dir w --data-dir ${dir} --cert-file ${dir}/missing.crt
    --listen-client-urls https://127.0.0.1:1 --listen-peer-urls https://127.0.0.1:2
    --tls-min-version 1.3 --cipher-suites HIGH --auto-compaction-mode x --auto-compaction-retention 1d`);

  assertLines(lines, [
    /--wal-dir is not supported/,
    /has the data of etcd in member/,
    /^--cert-file can't be read \(ENOENT\)/,
    /^--key-file is missing/,
    /^--peer-cert-file is missing/,
    /^--peer-key-file is missing/,
    /^--peer-trusted-ca-file is missing/,
    /--tls-min-version must be/,
    /--cipher-suites must have names/,
    /--auto-compaction-mode must be/,
    /--auto-compaction-retention must be/,
  ]);
});

test("files for TLS that can't be read come together, also without another mistake", async (t) => {
  const dir = tmpDir(t);

  const lines = await refusalsOf(`--data-dir ${dir} --listen-client-urls https://127.0.0.1:1
    --cert-file ${dir}/a.crt --key-file ${dir}/a.key`);

  assertLines(lines, [/^--cert-file can't be read/, /^--key-file can't be read/]);
});

test("the settings for backups, the first members and the machine come together", async (t) => {
  const dir = tmpDir(t);

  const lines = await refusalsOf(
    `--data-dir ${dir}/data --backup-dir ${dir} --backup-keep x --machine ${dir}/missing.js
    --listen-peer-urls 127.0.0.1:1 --initial-cluster default=127.0.0.1:1`,
    { HOLDFAST_BACKUP_EVERY_MS: "1h", HOLDFAST_BACKUP_RESTORE: "maybe" },
  );

  assertLines(lines, [
    /--backup-keep.* must be a whole number/,
    /HOLDFAST_BACKUP_EVERY_MS.* must be a whole number/,
    /HOLDFAST_BACKUP_RESTORE.* must be true or false/,
    /^--machine .*missing.js doesn't exist/,
    /^--listen-peer-urls must have URLs/,
    /^--initial-cluster must have URLs/,
  ]);
});

test("a wrong setting causes no false refusal of the settings that depend on it", async () => {
  const list = "--initial-cluster db1=http://127.0.0.1:1";
  for (const [line, pattern] of [
    [`--name $HOST ${list}`, /--name: has a placeholder/],
    [`--name ${list}`, /--name needs a value/],
    ["--listen-peer-urls https:/a --initial-cluster default=https://a:1", /must have URLs/],
    ["--election-timeout 5s --heartbeat-interval 900", /--election-timeout must be/],
  ] as const) {
    assertLines(await refusalsOf(line), [pattern]);
  }
});

test("the refusals show neither the value of an unknown flag nor a joined line", async () => {
  const lines = await refusalsOf("--password hidden words -hidden --wal-dir w", {
    ETCD_LOG_LEVEL: "infoETCD_ROOT_PASSWORD=hidden",
  });

  assertLines(lines, [/Unknown flag --password/, /--wal-dir/, /ETCD_LOG_LEVEL runs on into/]);
  assert.doesNotMatch(lines.join(), /hidden/);
});

test("a config file that can't be read is named beside the mistakes of the flags", async (t) => {
  const lines = await refusalsOf(`--nmae a --config-file ${join(tmpDir(t), "missing.yml")}`);

  assertLines(lines, [/Unknown flag --nmae/, /missing\.yml/]);
});
