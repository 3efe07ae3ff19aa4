/**
 * Writes two clusters with an open dispute, in which member 3 differs from the others. One has only
 * a log, and the other has snapshots from after the dispute began. Ends as a crash does.
 */

import { readdirSync } from "node:fs";
import { type Member, open } from "holdfast";
import { countedSeats, type SeatCommands, type SeatQueries } from "./seats.ts";
import { pretendDate, until } from "./surroundings.ts";

type SeatMember = Member<SeatCommands, SeatQueries>;

const DAY_MS = 86_400_000;
const LOG_BYTES = 50_000;
const PATIENT = { timeoutMs: 120_000 };

async function write(name: string, port: number): Promise<void> {
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
  const one = (id: number): Promise<SeatMember> =>
    open({
      id,
      dir: `disputes/${name}/${id}`,
      members,
      machine: countedSeats(id),
      snapshot: { everyEntries: 0, everyBytes: name === "log" ? 0 : LOG_BYTES },
    });
  const all = await Promise.all([one(1), one(2), one(3)]);
  const [first, , third] = all;
  await first.with(PATIENT).do.hold({ seat: "before the dispute", forMs: DAY_MS });
  await third.with(PATIENT).do.stray([3]);
  await until(() => all.every((member) => (member.status().machineProblems ?? []).length > 0));
  const hasSavedState = (id: number): boolean =>
    readdirSync(`disputes/${name}/${id}`).includes("differing");
  await until(() => [1, 2, 3].every(hasSavedState));

  await first.kv.put("written", "during the dispute", PATIENT);
  if (name === "log") return;
  // During a dispute, a member takes a snapshot only when its log reaches `everyBytes`.
  const { applied } = first.status();
  await until(async () => {
    await first.kv.put("padding", "x".repeat(LOG_BYTES), PATIENT);
    return all.every((member) => member.status().snapshotIndex > applied);
  });
}

pretendDate("2026-01-01T00:00Z");
await Promise.all([write("log", 11_010), write("snapshots", 11_020)]);
process.exit(0);
