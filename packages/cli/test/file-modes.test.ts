/** All that servers and commands write is closed to other users, whatever the umask. */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { openServer } from "@holdfast/server";
import { eventually, missingOnWindows } from "@holdfast/testkit";
import { openClusterData } from "../src/local-cluster/cluster-data.ts";
import { holdfast } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const skip = missingOnWindows("file modes");

function assertClosed(home: string, expected: readonly RegExp[]): void {
  const names = readdirSync(home, { recursive: true, encoding: "utf8" });
  for (const name of names) {
    const stats = statSync(join(home, name), { throwIfNoEntry: false });
    if (stats === undefined) continue;
    assert.equal((stats.mode & 0o777).toString(8), stats.isDirectory() ? "700" : "600", name);
  }
  for (const pattern of expected) assert.match(names.join("\n"), pattern);
}

test("data, locks, traces, backups, and restored and recovered directories", {
  skip,
}, async (t) => {
  const home = mkdtempSync(join(tmpdir(), "holdfast-modes-"));
  const umask = process.umask(0);
  t.after(() => {
    process.umask(umask);
    rmSync(home, { recursive: true, force: true });
  });
  const at = (name: string): string => join(home, name);
  const any = "127.0.0.1:0";
  const dir = at("local/data/1");
  await openClusterData(at("local"), 1);
  const options = { id: 1, dir, listen: any, peers: { 1: any }, client: any, trace: at("trace") };
  const server = await openServer({ ...options, log });
  try {
    await eventually("the roster is saved", () => readdirSync(dir).includes("members.dat"));
    await holdfast("snapshot save", at("live.snap"), `--members=${server.status().address}`);
    assertClosed(home, [/holdfast\.lock/, /cluster\.json/, /trace/, /live\.snap/]);
  } finally {
    await server.close();
  }

  await holdfast("snapshot save", dir, at("cold.snap"));
  await holdfast("snapshot restore", at("cold.snap"), at("new/restored"));
  await holdfast("recover", dir, "--before=2", "--to", at("recovered"), "--confirm");
  assertClosed(home, [/restored.identity/, /recovered.identity/]);
});
