/**
 * Writes a server whose store is in packs, and a backup. Its two checkpoints share packs, which
 * have rows that are no longer needed. The values repeat themselves, so the fixtures stay small.
 */

import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { post, startServer } from "./lone-server.ts";
import { holdfast, pretendDate } from "./surroundings.ts";

/** Of 1 MB each. A store gets packs from 64 MiB on. */
const LARGE_VALUES = 69;
/** More than one block of a pack holds. */
const SMALL_VALUES = 600;

pretendDate("2026-01-01T00:00Z");
const server = await startServer("packs/server", 0, { everyBytes: 0, trailingEntries: 0 });

/** Resolves with the revision. */
async function put(key: string, value: string, lease = 0): Promise<number> {
  await post(server, "kv/put", { key: btoa(key), value: btoa(value), lease });
  const { kvs } = await post(server, "kv/range", { key: btoa(key), keys_only: true });
  return Number((kvs as { mod_revision: string }[])[0]?.mod_revision);
}

/** A backup makes the member take a checkpoint. */
async function backUp(): Promise<void> {
  rmSync("packs/backup.snap", { force: true });
  await holdfast("snapshot", "save", "packs/backup.snap", `--peer=${server.status().address}`);
}

await post(server, "lease/grant", { ID: 7, TTL: 86_400 });
await put("leased", "\0\xff", 7);
await put("empty", "");
// A pack keeps values above 128 bytes apart from their rows.
for (const bytes of [128, 129]) await put(`edge ${bytes}`, "e".repeat(bytes));
for (let n = 0; n < SMALL_VALUES; n++) await put(`small ${n}`, `value ${n}`);
for (let n = 0; n < LARGE_VALUES; n++) await put(`large ${n}`, `${n}`.padEnd(1e6, "x"));
await backUp();

await post(server, "kv/deleterange", { key: btoa("large 0") });
await post(server, "kv/deleterange", { key: btoa("small 1"), range_end: btoa("small 2") });
await post(server, "kv/compaction", { revision: await put("large 1", "overwritten") });
await put("large 2", "overwritten after the compaction");
await post(server, "kv/deleterange", { key: btoa("large 3") });
await backUp();

await put("late", "only in the log");
const files = readdirSync("packs/server");
assert(files.filter((name) => name.endsWith(".pack")).length > 4, `too few packs: ${files}`);
assert(
  files.filter((name) => name.endsWith(".snap")).length === 2,
  `not two checkpoints: ${files}`,
);
process.exit(0);
