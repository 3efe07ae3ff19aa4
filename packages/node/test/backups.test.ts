/** The option `backup` on real directories: its checks, its variables, and what a member shows. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readImage } from "@holdfast/replica";
import { eventually, tmpDir } from "@holdfast/testkit";
import { fromEnv, open } from "../src/index.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };

test("a missing directory fails only the backup, and gets whole files once it exists", async (t) => {
  const dir = join(tmpDir(t), "backups");
  const backup = { dir, everyMs: 50, keep: 1 };
  const warnings: string[] = [];
  const warn = (fields: object, text: string): void => {
    if ("event" in fields && fields.event === "backup-failed") warnings.push(text);
  };
  // A first start would wait for the directory.
  const data = tmpDir(t);
  await (await open({ dir: data, log })).close();
  await using member = await open({ dir: data, backup, log: { ...log, warn } });
  await eventually("it has warned", () => warnings.some((text) => text.includes(dir)));
  assert.match(member.explain().join(), /can't back up: .*; create the directory/);
  assert.equal(member.status().trouble, undefined);
  assert.match(member.metrics(), /^holdfast_backup_failures_total [1-9]/m);

  // More than one chunk, and more than one sync.
  for (let nth = 0; nth < 9; nth++) await member.kv.put(`${nth}`, "x".repeat(1e6));
  mkdirSync(dir);
  await eventually("it has backed up", () => member.explain().length === 0);
  const { file = "" } = member.status().backup ?? {};
  assert.deepEqual(
    readdirSync(dir).map((name) => join(dir, name)),
    [file],
  );
  assert.ok(readImage(file, readFileSync(file), undefined).payloadBytes > 9e6);
  if (process.platform !== "win32") assert.equal(statSync(file).mode & 0o777, 0o600);
});

test("a directory that a link puts inside the data directory gets no backups", async (t) => {
  const [real, link] = [tmpDir(t), join(tmpDir(t), "link")];
  symlinkSync(real, link, "junction");
  await (await open({ dir: real, log })).close();
  for (const [dir, to] of [
    [real, link],
    [link, real],
  ] as const) {
    await using member = await open({ dir, backup: { dir: to }, log });
    const outcome = () => member.status().backup?.failure ?? member.status().backup?.file;
    await eventually("it has tried", () => outcome() !== undefined);
    assert.match(outcome() ?? "", /inside the data directory/);
  }
});

test("only a member with the option has the metrics of backups, which the reference lists", async (t) => {
  await using plain = await open({ dir: tmpDir(t), log });
  assert.doesNotMatch(plain.metrics(), /holdfast_backup/);
  assert.equal(plain.status().backup, undefined);
  await using member = await open({ dir: tmpDir(t), backup: { dir: tmpDir(t) }, log });
  assert.match(member.metrics(), /^holdfast_backup_interval_seconds 3600$/m);
  const reference = new URL("../../../../docs/reference/metrics.md", import.meta.url);
  const rows = readFileSync(reference, "utf8").matchAll(
    /^\| `(holdfast_backup_\w+)` \| (.*) \|$/gm,
  );
  assert.deepEqual(
    member.metrics().match(/(?<=# HELP )holdfast_backup_.*/g),
    Array.from(rows, ([, name, help]) => `${name} ${help}`),
  );
});

test("an invalid option `backup` is refused with its name, before anything is created", async (t) => {
  const dir = tmpDir(t);
  const wrong: readonly (readonly [backup: unknown, field: string])[] = [
    ["/backups", "backup"],
    [null, "backup"],
    [{}, "backup.dir"],
    [{ dir: " " }, "backup.dir"],
    [{ dir: "s3://bucket/backups" }, "backup.dir"],
    [{ dir }, "backup.dir"],
    [{ dir: join(dir, "backups") }, "backup.dir"],
    [{ dir: "b", every: 5 }, "backup.every"],
    [{ dir: "b", everyMs: "1h" }, "backup.everyMs"],
    [{ dir: "b", everyMs: Number.POSITIVE_INFINITY }, "backup.everyMs"],
    [{ dir: "b", keep: 0 }, "backup.keep"],
    [{ dir: "b", restore: "false" }, "backup.restore"],
  ];
  for (const [backup, field] of wrong) {
    await assert.rejects(open({ dir, backup: backup as never }), { field });
  }
  assert.deepEqual(readdirSync(dir), []);
});

test("fromEnv reads the variables for backups, and refuses those that would have no effect", () => {
  const dir = { HOLDFAST_BACKUP_DIR: "/backups\r" };
  assert.deepEqual(fromEnv({ ...dir, HOLDFAST_BACKUP_KEEP: " 3" }).backup, {
    dir: "/backups",
    keep: 3,
  });
  const member = { HOLDFAST_ID: "1", HOLDFAST_MEMBERS: "a:1", HOLDFAST_DIR: "d" };
  assert.equal(fromEnv({ ...member, ...dir, HOLDFAST_BACKUP_EVERY_MS: "9" }).backup?.everyMs, 9);
  assert.throws(() => fromEnv({ HOLDFAST_BACKUP_DIR: "" }), /HOLDFAST_BACKUP_DIR: is empty/);
  assert.throws(() => fromEnv({ HOLDFAST_BACKUP_KEEP: "3" }), /without HOLDFAST_BACKUP_DIR/);
  assert.throws(() => fromEnv({ ...dir, HOLDFAST_BACKUP_EVERY_MS: "1h" }), /whole number.*got 1h/);
});
