/**
 * Writes two clusters of an application, one with only a log and one with snapshots, a backup and
 * a trace. Ends without closing them, as a crash does.
 */

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { type Cluster, connect, type Machine, open, Refused } from "holdfast";
import { FIRST, type Queries, SECOND, type Shop } from "./shop.ts";
import { holdfast, pretendDate } from "./surroundings.ts";

const DAY_MS = 86_400_000;

type User = Cluster<typeof FIRST.commands, Queries>;

/** Readers may dial the stored addresses, so these are ports that no test uses. */
function addressesFrom(port: number): Record<number, string> {
  return Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
}

async function start<S extends Shop, C extends object>(
  name: string,
  port: number,
  machine: Machine<S, C, Queries>,
  everyEntries: number,
): Promise<Cluster<C, Queries>[]> {
  const members = addressesFrom(port);
  const opened = [1, 2, 3].map((id) => {
    const trace = id === 1 && everyEntries > 0 ? { trace: "application/trace.jsonl" } : {};
    const dir = `application/${name}/${id}`;
    return open({ id, dir, members, machine, snapshot: { everyEntries }, ...trace });
  });
  const users: Cluster<C, Queries>[] = await Promise.all(opened);
  return [...users, await connect({ members: Object.values(members), machine })];
}

/** Each member calls, and a client: their commands are stored in different ways. */
async function use(users: readonly User[], round: string): Promise<void> {
  for (const [at, user] of users.entries()) {
    const id = `${round}${at}`;
    await user.do.order({ id, cents: 100 + at });
    await assert.rejects(user.do.order({ id, cents: 1 }), Refused);
    await using lease = await user.lock("till");
    await user.with({ lease }).do.note(`${id} under a lease`);
    const flags = await user.map("flags");
    await flags.set(id, { at, list: [true, null, "é"] });
    await flags.set("a/b", id);
    if (at === 1) await flags.delete(`${round}0`);
    await user.once(`job ${id}`, () => {});
    await user.kv.put(`plain/${id}`, Uint8Array.of(0, at, 255));
  }
}

async function write(name: string, port: number, everyEntries: number): Promise<void> {
  const first = await start(name, port, FIRST, everyEntries);
  const shared = { twice: true };
  const values = [new Set([1n << 70n]), new Date(0), Uint8Array.of(1, 2), undefined, Number.NaN];
  await first[0]?.do.note([...values, Number.NEGATIVE_INFINITY, "ü😀", shared, shared]);
  await use(first, "a");
  await Promise.all(first.reverse().map((user) => user.close()));

  // Members 1 and 2 keep the snapshots of the first version.
  const second = await start(name, port, SECOND, 0);
  const [member, , , client] = second;
  assert(member !== undefined && client !== undefined);
  await member.do.cancel("a2");
  await use(second, "b");
  await assert.rejects(member.once("failed job", () => Promise.reject(new Error("It failed"))));
  // A member would free its own lock at its next start.
  await client.lock("printer", { ttlMs: DAY_MS });
  await client.kv.put("plain/leased", "1", { lease: await client.kv.lease({ ttlMs: DAY_MS }) });
  if (everyEntries === 0) return;
  await holdfast("snapshot", "save", "application/backup.snap", `--peer=127.0.0.1:${port + 3}`);
}

pretendDate("2026-01-01T00:00Z");
mkdirSync("application");
await Promise.all([write("log", 10_910, 0), write("snapshots", 10_920, 12)]);
process.exit(0);
