/**
 * Writes what protects a state from changed code. Three clusters save `state.dat`, one of them only
 * with the hash of a large state. The fourth crashes, so only the record of answers in
 * `applied.dat` covers its command.
 */

import assert from "node:assert/strict";
import { existsSync, statSync } from "node:fs";
import { open } from "holdfast";
import { fees } from "./fees.ts";
import { pretendDate, until } from "./surroundings.ts";

pretendDate("2026-01-01T00:00Z");
const machine = fees();
const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${10_970 + id}`]));
const closing = await Promise.all([
  open({ dir: "states/alone", machine }),
  ...[1, 2, 3].map((id) => open({ id, dir: `states/three/${id}`, members, machine })),
]);
for (const [at, member] of closing.entries()) await member.do.charge(100 * (at + 1));
await Promise.all(closing.map((member) => member.ask.fees()));
const dirs = closing.map((member) => member.status().dir);
await Promise.all(closing.map((member) => member.close()));
for (const dir of dirs) assert(existsSync(`${dir}/state.dat`), `${dir} has no saved state`);

// A member that is alone would take a snapshot of such a state instead.
const pair = { members: { 1: "127.0.0.1:10975", 2: "127.0.0.1:10976" }, machine };
const snapshot = { everyEntries: 0, everyBytes: 0 };
const large = await Promise.all(
  [1, 2].map((id) => open({ ...pair, id, dir: `states/large/${id}`, snapshot })),
);
const slots = Array.from({ length: 18 }, (_, slot) => slot);
await Promise.all(
  slots.map((slot) => large[0]?.do.file({ slot, text: `${slot}`.padEnd(5e5, "x") })),
);
const hasHash = (id: number): boolean =>
  Number(statSync(`states/large/${id}/state.dat`, { throwIfNoEntry: false })?.size) < 1000;
await until(() => [1, 2].every(hasHash));
await Promise.all(large.map((member) => member.close()));

const crashing = await open({ dir: "states/crashed", machine });
await crashing.do.charge(500);
assert(!existsSync("states/crashed/state.dat"), "the state was saved before the crash");
process.exit(0);
