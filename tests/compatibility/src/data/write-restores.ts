/**
 * Writes a cluster of one member, and four clusters that were restored from its backup. Two have
 * given way, one to that origin and one to a rival. The other two have taken a snapshot, which
 * records whether a caller has written since the restore.
 */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { type Member, open } from "holdfast";
import { type FeeCommands, type FeeQueries, fees } from "./fees.ts";
import { holdfast, pretendDate, until } from "./surroundings.ts";

type FeeMember = Member<FeeCommands, FeeQueries>;

const machine = fees();
const addressOf = (id: number): string => `127.0.0.1:${11_000 + id}`;

function start(name: string, id: number, ...others: readonly number[]): Promise<FeeMember> {
  const members = Object.fromEntries([id, ...others].map((one) => [one, addressOf(one)]));
  return open({ id, dir: `restores/${name}`, members, machine, snapshot: { everyEntries: 1 } });
}

async function restore(name: string, id: number, ...others: readonly number[]): Promise<FeeMember> {
  await holdfast("snapshot", "restore", "origin.snap", `restores/${name}`, `--id=${id}`);
  return await start(name, id, ...others);
}

function untilSaved(member: FeeMember): Promise<void> {
  const { applied } = member.status();
  return until(() => member.status().snapshotIndex >= applied);
}

pretendDate("2026-01-01T00:00Z");
const origin = await start("origin", 1);
await origin.do.charge(100);
await origin.kv.put("written", "before the backup");
await holdfast("snapshot", "save", "origin.snap", `--peer=${addressOf(1)}`);
await assert.rejects(restore("lost-to-origin", 2, 1), { code: "OLD_CLUSTER_ALIVE" });
await origin.close();

const idle = await restore("idle", 2);
await idle.ask.fees();
await untilSaved(idle);
await idle.close();

const written = await restore("written", 2);
await written.do.charge(200);
await written.kv.put("written", "after the restore");
await untilSaved(written);
await assert.rejects(restore("lost-to-rival", 3, 2), { code: "RESTORED_TWICE" });
await written.close();

for (const to of ["origin", "rival"]) assert(existsSync(`restores/lost-to-${to}/gave-way.dat`));
