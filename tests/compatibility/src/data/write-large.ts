/**
 * Writes two members that keep data out of their memory. One has most of its values on disk, and
 * the other a long log. Both crash. The contents repeat themselves, so the fixtures stay small.
 */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { open } from "holdfast";
import { fees } from "./fees.ts";
import { pretendDate, until } from "./surroundings.ts";

const TEXT_BYTES = 500_000;
/** A store gets packs from 32 MiB on. */
const VALUES = 100;
/** Their log is longer than what the reader keeps in memory. */
const DOCUMENTS = 140;
/** The state keeps this many documents. */
const SLOTS = 4;

const textOf = (nth: number): string => `${nth}`.padEnd(TEXT_BYTES, "x");

pretendDate("2026-01-01T00:00Z");
const store = await open({ dir: "large/values", cacheBytes: 1 << 20 });
for (let nth = 0; nth < VALUES; nth++) await store.kv.put(`value ${nth}`, textOf(nth));
await until(() => /^holdfast_store_on_disk_bytes \d{8}/m.test(store.metrics()));
// The replay of these entries meets values that are only on disk.
await store.kv.put("value 0", "overwritten");
await store.kv.delete("value 1");

const snapshot = { everyEntries: 0, everyBytes: 0 };
const long = await open({ dir: "large/log", machine: fees(), snapshot });
for (let nth = 0; nth < DOCUMENTS; nth++) {
  await long.do.file({ slot: nth % SLOTS, text: textOf(nth) });
  await long.do.charge(100 * nth);
}
assert(!readdirSync("large/log").some((name) => name.endsWith(".snap")), "the log has a snapshot");
process.exit(0);
