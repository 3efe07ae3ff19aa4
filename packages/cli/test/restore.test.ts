/** The numbers that a cluster has given out never come again after a restore or a recovery. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { serve, serveInternally } from "@holdfast/server";
import { eventually, freeAddresses, httpCall } from "@holdfast/testkit";
import { machine, open } from "holdfast";
import { holdfast } from "./in-process.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const home = mkdtempSync(join(tmpdir(), "holdfast-restore-"));
after(() => rmSync(home, { recursive: true, force: true }));
const [one = "", two = "", http = ""] = await freeAddresses(3);

const tickets = machine({
  state: () => ({ drawn: [] as number[] }),
  commands: { draw: ({ drawn }, _input: undefined, at) => drawn[drawn.push(at.index) - 1] ?? 0 },
  queries: { drawn: ({ drawn }) => drawn },
});
const start = (name: string) =>
  open({ dir: join(home, name), members: { 1: one }, machine: tickets, log });
type Member = Awaited<ReturnType<typeof start>>;

const save = (file: string) => holdfast("snapshot save", join(home, file), `--members=${one}`);
const restore = (file: string, name: string, ...flags: string[]) =>
  holdfast("snapshot restore", join(home, file), join(home, name), ...flags);

async function numbersOf(member: Member) {
  const token = await member.lock("order", (lease) => lease.token);
  const index = await member.do.draw(undefined);
  return { token, index, revision: await member.kv.put("flag", "value") };
}

async function assertAbove(member: Member, before: Awaited<ReturnType<typeof numbersOf>>) {
  const next = await numbersOf(member);
  for (const name of ["token", "index", "revision"] as const) {
    assert.ok(Number.isSafeInteger(next[name]));
    assert.ok(next[name] > before[name], `${name} ${next[name]} after ${before[name]}`);
  }
  return next;
}

const firstChange = async (member: Member, revision: number) => {
  for await (const change of member.kv.watch("flag", { revision })) return change;
  return assert.fail("the watch has ended");
};

const key = btoa("flag");

async function post(path: string, body: object): Promise<string> {
  return (await httpCall(`http://${http}/v3/${path}`, JSON.stringify(body))).text;
}

const old = await start("old");
const saved = await numbersOf(old);
await save("backup");
await numbersOf(old);
const lost = await numbersOf(old);
await old.close();

test("recovery-5 each restore of a backup is above all before, also after a restart from a snapshot", async () => {
  await restore("backup", "first");
  await using first = await start("first");
  const given = await assertAbove(first, lost);
  await save("later");
  await first.close();
  await using restarted = await start("first");
  await assert.rejects(firstChange(restarted, lost.revision), { reason: "compacted" });
  const last = await assertAbove(restarted, given);
  await restarted.close();

  await restore("backup", "second");
  await using second = await start("second");
  await assert.rejects(firstChange(second, last.revision), { reason: "compacted" });
  const newest = await assertAbove(second, last);
  await second.close();

  // As with a clock that is behind the backup.
  await restore("later", "behind", "--revision=2");
  await using behind = await start("behind");
  await assertAbove(behind, newest);
});

test("recovery-5 a member that joins has the history of the backup, and refuses lost revisions", async () => {
  const [, floor] = /above (\d+)/.exec(await restore("backup", "grown")) ?? [];
  await using alone = await start("grown");
  const { revision } = await numbersOf(alone);
  await alone.close();
  // As in "Begin with one member", the second one joins by itself.
  const members = { 1: one, 2: two };
  await using first = await open({
    id: 1,
    dir: join(home, "grown"),
    members,
    machine: tickets,
    log,
  });
  await using second = await open({ id: 2, dir: join(home, "2"), members, machine: tickets, log });
  await numbersOf(second);
  assert.deepEqual(await second.ask.drawn(), await first.ask.drawn());

  const seen: number[] = [];
  for await (const change of second.kv.watch("flag", { revision: saved.revision })) {
    if (seen.push(change.revision) === 2) break;
  }
  assert.deepEqual(seen, [saved.revision, revision]);
  for (const from of [saved.revision + 1, lost.revision + 1]) {
    await assert.rejects(firstChange(second, from), { reason: "compacted" });
  }

  await serve(second, { listen: http });
  const watched = await post("watch", { create_request: { key, start_revision: lost.revision } });
  assert.match(watched, new RegExp(`"canceled":true,"compact_revision":"${floor}"`));
  assert.match(await post("kv/range", { key, revision: lost.revision }), /has been compacted/);
  assert.match(await post("kv/range", { key, revision: saved.revision }), /"version":"1"/);
});

test("recovery-6 a watch can't resume among recovered entries that the lost members may have replaced", async () => {
  const members = { 1: one, 2: two };
  const timing = { electionTimeoutMs: 300 };
  const member = (id: number) => open({ id, dir: join(home, `pair-${id}`), members, timing, log });
  const pair = await Promise.all([member(1), member(2)]);
  const [survivor, other] = pair;
  const first = await survivor.kv.put("flag", "first");
  for (let more = 0; more < 5; more++) await survivor.kv.put("other", "value");
  const committed = await survivor.kv.put("flag", "second");
  await survivor.members.lead(1);
  const server = await serveInternally(other, { listen: http });
  await survivor.kv.get("flag");
  server.setCutOff(true);
  const { lastIndex } = survivor.status();
  const limit = { timeoutMs: 1000 };
  const tail = [survivor.kv.delete("flag", limit), survivor.kv.put("flag", "unconfirmed", limit)];
  const settled = Promise.allSettled(tail);
  await eventually("they are in its log", () => survivor.status().lastIndex >= lastIndex + 2);
  await Promise.all([...pair.map((each) => each.close()), settled]);

  const to = ["--to", join(home, "recovered"), "--confirm"];
  const [, floor] =
    /above (\d+)/.exec(await holdfast("recover", join(home, "pair-1"), ...to)) ?? [];
  await using next = await start("recovered");
  assert.equal((await next.kv.get("flag"))?.value, "unconfirmed");
  assert.equal((await firstChange(next, first)).revision, first);
  await serve(next, { listen: http });
  for (const revision of [committed + 1, committed + 2, committed + 3]) {
    await assert.rejects(firstChange(next, revision), { reason: "compacted" });
    const watched = await post("watch", { create_request: { key, start_revision: revision } });
    assert.match(watched, new RegExp(`"canceled":true,"compact_revision":"${floor}"`));
  }
});

test("a clock that has lost its time is refused", async (t) => {
  t.mock.method(Date, "now", () => 86_400_000);
  await assert.rejects(restore("backup", "never"), /The clock says 1970-01-02.*--revision/);
});
