/** The flags of `holdfast serve` for backups. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { backupOption } from "../src/serve/backup-flags.ts";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";

test("the flags for backups work among those of etcd, and override their variables", async (t) => {
  const argv = [`--data-dir=${tmpDir(t)}`, "--backup-dir", "/flag", "--backup-every-ms=5000"];
  const env = { HOLDFAST_BACKUP_DIR: "/variable", HOLDFAST_BACKUP_KEEP: "3" };
  const { server } = await etcdLaunch(argv, env, () => {});
  assert.deepEqual(server.backup, { dir: "/flag", everyMs: 5000, keep: 3 });
});

test("--backup-restore is a switch, also among the flags of etcd, and has a variable", async (t) => {
  const argv = ["--backup-restore", `--data-dir=${tmpDir(t)}`, "--backup-dir=/flag"];
  const { server } = await etcdLaunch(argv, {}, () => {});
  assert.deepEqual(server.backup, { dir: "/flag", restore: true });
  const restore = (text: string) =>
    backupOption(new Map(), { HOLDFAST_BACKUP_DIR: "b", HOLDFAST_BACKUP_RESTORE: text }).backup;
  assert.equal(restore("true")?.restore, true);
  assert.equal(restore("false")?.restore, undefined);
  assert.throws(() => restore("perhaps"), /HOLDFAST_BACKUP_RESTORE: must be true or false/);
  assert.throws(() => backupOption(new Map([["backup-restore", "true"]]), {}), /--backup-dir/);
});

test("a flag for backups that is invalid or would have no effect is refused", () => {
  const option = (flags: Record<string, string>) =>
    backupOption(new Map(Object.entries(flags)), {});
  assert.deepEqual(option({}), {});
  assert.throws(() => option({ "backup-keep": "3" }), /--backup-keep: .* without --backup-dir/);
  assert.throws(() => option({ "backup-dir": "b", "backup-keep": "0" }), /--backup-keep: must be/);
});
