/**
 * Writes clusters with timers, TTL keys, an upgrade with `previous`, a repair and an `adopt`.
 * One is closed, backed up and restored. The other crashes before a snapshot has the adopted state.
 */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { CommandFailed, type Machine, type Member, open } from "holdfast";
import { saveBackup } from "./save-backup.ts";
import { countedSeats, SEATS, type SeatCommands, type SeatQueries } from "./seats.ts";
import { holdfast, pretendDate, until } from "./surroundings.ts";

const DAY_MS = 86_400_000;
/** Outlasts the writer, and is short enough for the reader to wait. */
const SOON_MS = 5000;
/** Members have compared their states and stores by then. */
const CHECKED_MS = 3000;

type Three<C = SeatCommands> = [Member<C, SeatQueries>, ...Member<C, SeatQueries>[]];

async function start<S extends object, C extends object>(
  name: string,
  port: number,
  machineOf: (id: number) => Machine<S, C, SeatQueries>,
): Promise<Three<C>> {
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
  const one = (id: number): Promise<Member<C, SeatQueries>> =>
    open({
      id,
      dir: `ledger/${name}/${id}`,
      members,
      machine: machineOf(id),
      snapshot: { everyEntries: 0 },
    });
  return await Promise.all([one(1), one(2), one(3)]);
}

async function useFirstVersion(name: string, port: number): Promise<void> {
  const members = await start(name, port, () => SEATS);
  const [member] = members;
  await member.do.hold({ seat: "of the first version", forMs: DAY_MS });
  await member.do.hold({ seat: "freed at once", forMs: 1 });
  await assert.rejects(member.do.fail(), CommandFailed);
  await member.kv.put("ttl/day", "1", { ttlMs: DAY_MS });
  await member.kv.put("ttl/ended", "2", { ttlMs: 1 });
  await member.kv.put("ttl/none", "3");
  await (await member.map("sessions")).set("day", { user: "ann" }, { ttlMs: DAY_MS });
  await member.once("remembered", () => {}, { rememberMs: DAY_MS });
  // Its lease is renewed meanwhile.
  await member.lock("renewed", () => until(async () => !(await member.kv.get("ttl/ended"))), {
    ttlMs: 5000,
  });
  await Promise.all(members.map((one) => one.close()));
}

/** Resolves with members that have three different states. `last` still gets its commands done. */
async function diverge(name: string, port: number, last?: typeof addWhatEndsSoon): Promise<Three> {
  await useFirstVersion(name, port);
  const members = await start(name, port, countedSeats);
  const [member] = members;
  await member.do.hold({ seat: "bought", forMs: DAY_MS });
  await member.do.buy("bought");
  await member.do.hold({ seat: "of the second version", forMs: DAY_MS });
  await member.do.stray([3]);
  await until(() => members.every(differs));
  await member.members.adopt(1);
  await until(() => members.every((one) => !differs(one)));

  await member.do.hold({ seat: "before the adopt", forMs: DAY_MS });
  await last?.(members);
  await member.do.stray([1, 2, 3]);
  await until(() => members.every(differs));
  return members;
}

function differs(member: Three[0]): boolean {
  return (member.status().machineProblems ?? []).length > 0;
}

async function addWhatEndsSoon([member]: Three): Promise<void> {
  // A lease lasts about two seconds longer than its key asks for.
  await member.kv.put("ttl/soon", "4", { ttlMs: SOON_MS - 2000 });
  await member.do.hold({ seat: "freed soon", forMs: SOON_MS });
}

async function writeClosed(port: number): Promise<void> {
  const members = await diverge("snapshots", port);
  const [member] = members;
  await member.members.adopt(2);
  // A replay compares itself with the reports after the last snapshot.
  await sleep(CHECKED_MS);
  await member.do.hold({ seat: "after the adopt", forMs: DAY_MS });
  await member.kv.put("ttl/none", "5");
  await sleep(CHECKED_MS);
  await addWhatEndsSoon(members);
  await saveBackup("ledger/backup.snap", `--peer=127.0.0.1:${port + 3}`);
  assert(member.peek.all().held.has("freed soon"), "the timer has fired too early");
  assert(await member.kv.get("ttl/soon"), "the key has ended too early");
  await Promise.all(members.map((one) => one.close()));
}

/** After a restore, the ledger and the store have snapshots of another version. */
async function writeRestored(): Promise<void> {
  const dir = "ledger/restored";
  await holdfast("snapshot", "restore", "ledger/backup.snap", dir);
  await using member = await open({ dir, machine: countedSeats(), snapshot: { everyEntries: 4 } });
  for (let n = 0; n < 6; n++) await member.kv.put("ttl/none", `restored ${n}`);
  await until(() => readdirSync(dir).filter((name) => name.endsWith(".snap")).length > 1);
}

async function writeCrashed(port: number): Promise<void> {
  const members = await diverge("log", port, addWhatEndsSoon);
  for (const member of members) void crashWhenAdopted(member);
  await members[0].members.adopt(2);
}

async function crashWhenAdopted(member: Three[0]): Promise<void> {
  for await (const { kind } of member.events()) if (kind === "adopted") process.exit(0);
}

pretendDate("2026-01-01T00:00Z");
await writeClosed(10_930);
await writeRestored();
await writeCrashed(10_940);
assert.fail("no member has reported the adopt");
