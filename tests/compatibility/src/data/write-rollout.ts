/**
 * Writes two clusters, one with only a log and one with snapshots, and a backup. In each, a version
 * of the machine waits for its activation, locks and jobs have taken two entries, and two members
 * remember the lower quota of the third. Ends as a crash does.
 */

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { connect, type Member, open } from "holdfast";
import { saveBackup } from "./save-backup.ts";
import { pretendDate, until } from "./surroundings.ts";
import {
  LOW_QUOTA_BYTES,
  TILL,
  type TillCommands,
  type TillQueries,
  WAITING_TILL,
} from "./till.ts";

type TillMember = Member<TillCommands, TillQueries>;

/** Outlasts the writer, and is short enough for the reader to wait. */
const SOON_MS = 4500;
const DAY_MS = 86_400_000;

async function start(name: string, port: number, machine: typeof TILL): Promise<TillMember[]> {
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
  const one = (id: number): Promise<TillMember> =>
    open({
      id,
      dir: `rollout/${name}/${id}`,
      members,
      machine,
      snapshot: { everyEntries: name === "log" ? 0 : 12 },
      ...(id === 3 && { quotaBytes: LOW_QUOTA_BYTES }),
    });
  const all = await Promise.all([1, 2, 3].map(one));
  for (const member of all) await member.do.sell(`apples of ${member.status().id}`);
  await until(() => all.every((member) => member.status().format >= 6));
  return all;
}

/** Repeats the call with new names until no entry of the members' upkeep has come between. */
async function inTwoEntries(member: TillMember, call: (nth: number) => unknown): Promise<void> {
  for (let nth = 0; nth < 5; nth++) {
    const before = member.status().lastIndex;
    await call(nth);
    await member.kv.get("none");
    if (member.status().lastIndex - before === 2) return;
  }
  assert.fail("the call never took two entries");
}

async function write(name: string, port: number): Promise<TillMember> {
  await Promise.all((await start(name, port, TILL)).map((member) => member.close()));
  const members = await start(name, port, WAITING_TILL);
  const [member] = members;
  assert(member !== undefined);
  await until(() => member.status().versions?.waiting === 2);
  await inTwoEntries(member, (nth) => member.lock(`released ${nth}`, () => {}));
  await inTwoEntries(member, (nth) => member.once(`done ${nth}`, () => {}));

  // A member would free its own lock at its next start.
  const client = await connect({ members: [member.status().address], machine: WAITING_TILL });
  await client.lock("held", { ttlMs: DAY_MS });
  await client.once("forgotten", () => {}, { rememberMs: SOON_MS });
  await assert.rejects(client.once("failed", () => Promise.reject(new Error("It failed"))));
  await client.kv.put("keys/lasting", "1", { ttlMs: DAY_MS + 500 });
  await client.kv.put("keys/expiring", "2", { ttlMs: SOON_MS });
  await client.do.sell("pears");
  await Promise.all(members.map((one) => one.ask.sales()));
  return member;
}

pretendDate("2026-01-01T00:00Z");
mkdirSync("rollout");
const both = await Promise.all([write("log", 10_990), write("snapshots", 10_994)]);
await saveBackup("rollout/backup.snap", `--peer=${both[1].status().address}`);
for (const member of both) assert(await member.kv.get("keys/expiring"), "a key expired too early");
process.exit(0);
