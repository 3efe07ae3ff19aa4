/** The rules of sessions, one by one: docs/internals/protocol.md, "Sessions" (thesis §6.3). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { RESULT_BYTES_MAX, SESSION_WINDOW, SESSIONS_MAX } from "../src/sessions/sessions.ts";
import { bytes } from "./journal.ts";
import { type Content, SessionLog, TTL_MS } from "./session-log.ts";

function command(session: number, seq: number, line: string, floor = 1): Content {
  return { kind: "apply", session, seq, floor, command: bytes(line) };
}

test("sessions-1 the id of a session is the index of the entry that opened it", () => {
  const log = new SessionLog();
  log.add("plain");
  assert.equal(log.open(), 2);
  assert.equal(log.open(), 3);
  assert.equal(log.add(command(2, 1, "a")), "2.1 a is 2 at 4^1");
  assert.equal(log.add(command(3, 1, "b")), "3.1 b is 3 at 5^1");
});

test("sessions-1 a client has one session: a repeated request finds it, and a restarted client replaces it", () => {
  const log = new SessionLog();
  const open = (nth: number): string => log.add({ kind: "open", client: 7, nth, ttlMs: TTL_MS });
  assert.equal(open(1), "opened 1");
  assert.equal(open(1), "opened 1");
  assert.equal(open(2), "opened 3");
  open(1);
  assert.equal(log.answers.length, 3, "a late request of the earlier process changes nothing");
  assert.equal(log.add(command(1, 1, "a")), "1.1 expired");
  assert.match(log.add(command(3, 1, "b")), /b is 1/);
});

test("sessions-3 thesis §6.3 a command that is in the log again isn't applied, and gets the same answer", () => {
  const log = new SessionLog();
  const id = log.open();
  const first = log.add(command(id, 1, "a"));
  log.add("plain");
  log.term = 2;
  assert.equal(log.add(command(id, 1, "a")), first);
  assert.equal(log.add(command(id, 1, "a")), first);
  assert.deepEqual(log.given, ["a", "plain"]);
});

test("sessions-2 sessions-3 numbers may come in any order, and those below the floor are ignored", () => {
  const log = new SessionLog();
  const id = log.open();
  for (const seq of [3, 1]) log.add(command(id, seq, `${seq}`));
  assert.equal(log.add(command(id, 4, "4", 3)), "1.4 4 is 3 at 4^1");
  assert.equal(log.add(command(id, 2, "2")), "1.2 outside", "the client has no use for it");
  assert.equal(log.add(command(id, 3, "3")), "1.3 3 is 1 at 2^1");
  assert.deepEqual(log.given, ["3", "1", "4"]);
});

test("sessions-4 a number too far above the floor is ignored", () => {
  const log = new SessionLog();
  const id = log.open();
  assert.match(log.add(command(id, SESSION_WINDOW, "last")), /last is 1/);
  assert.equal(log.add(command(id, SESSION_WINDOW + 1, "more")), `1.${SESSION_WINDOW + 1} outside`);
  assert.match(log.add(command(id, SESSION_WINDOW + 1, "more", 2)), /more is 2/);
});

test("sessions-5 without an encoding of results, a repeated command only learns where it was applied", () => {
  for (const results of ["none", { encode: () => undefined, decode: () => "?" }] as const) {
    const log = new SessionLog(results);
    const id = log.open();
    assert.equal(log.add(command(id, 1, "a")), "1.1 a is 1 at 2^1");
    assert.equal(log.add(command(id, 1, "a")), "1.1 lost at 2^1");
  }
});

test("sessions-6 a session that wasn't used for its time ends before the next entry takes effect", () => {
  const log = new SessionLog();
  const id = log.open();
  log.time += TTL_MS - 1;
  assert.match(log.add(command(id, 1, "a")), /a is 1/);
  log.time += TTL_MS - 1;
  assert.match(log.add(command(id, 2, "b")), /b is 2/, "each use keeps it alive");
  log.time += TTL_MS;
  assert.equal(log.add(command(id, 2, "b")), "1.2 expired", "even the answer is gone");
  assert.equal(log.add({ kind: "settle", session: id, seq: 3, floor: 1 }), "1.3 expired");
  assert.deepEqual(log.given, ["a", "b"]);
});

test("sessions-6 beyond the limit, the least recently used session ends", () => {
  const log = new SessionLog();
  const [used, unused] = [log.open(), log.open()];
  for (let count = 2; count < SESSIONS_MAX; count++) log.open();
  assert.match(log.add(command(used, 1, "a")), /a is 1/);
  log.open();
  assert.match(log.add(command(unused, 1, "b")), /expired/);
  assert.match(log.add(command(used, 2, "c")), /c is 2/);
});

test("sessions-13 from format 7 on, a command runs once however few results its node has kept", () => {
  const large = new Uint8Array(RESULT_BYTES_MAX / 2);
  const [full, restarted] = [
    new SessionLog({ encode: () => large, decode: () => "large" }),
    new SessionLog("none"),
  ];
  for (const log of [full, restarted]) {
    log.add({ kind: "format", format: 7 });
    const [oldest = 0, second = 0, third = 0] = [log.open(), log.open(), log.open()];
    for (const id of [oldest, second, third]) log.add(command(id, 1, "report"));
    assert.equal(log.add(command(oldest, 1, "report")), `${oldest}.1 lost at 5^1`);
    assert.match(log.add(command(second, 1, "report")), log === full ? /large at 6/ : /lost at 6/);
    log.add(command(oldest, 2, "pay"));
    assert.deepEqual(log.given, ["report", "report", "report", "pay"]);
  }
});

test("sessions-13 before format 7 and beyond the limit for results, the least recently used session ends, also after a restart", async () => {
  const large = new Uint8Array(RESULT_BYTES_MAX / 4);
  const log = new SessionLog({ encode: () => large, decode: () => "large" });
  const ids = Array.from({ length: 5 }, () => log.open());
  for (const id of ids.slice(0, 4)) log.add(command(id, 1, "a"));
  // The first one needs its answer no more, so all others fit again.
  log.add(command(ids[0] ?? 0, 2, "b", 2));
  const other = await log.restored();
  const [, oldest = 0, second = 0, , last = 0] = ids;
  for (const one of [log, other]) {
    assert.equal(one.sessions.answerTo({ session: oldest, seq: 1 })?.kind, "applied");
    one.add(command(last, 1, "c"));
    assert.equal(one.sessions.answerTo({ session: oldest, seq: 1 }), undefined);
    assert.equal(one.sessions.answerTo({ session: second, seq: 1 })?.kind, "applied");
    for (let seq = 2; seq <= 5; seq++) one.add(command(last, seq, "d"));
    assert.equal(one.add(command(last, 4, "d")), `${last}.4 large at 14^1`);
    assert.equal(one.add(command(last, 5, "d")), `${last}.5 lost at 15^1`);
    assert.match(one.add(command(oldest, 2, "e")), /expired/);
  }
});

test("sessions-7 a tick lets sessions end, and a client without commands keeps its session by settling an old number", () => {
  const log = new SessionLog();
  const [idle, alive] = [log.open(), log.open()];
  log.time += TTL_MS / 2;
  log.add({ kind: "settle", session: alive, seq: 0, floor: 1 });
  assert.equal(log.sessions.deadline, TTL_MS);
  log.time += TTL_MS / 2;
  log.add({ kind: "tick" });
  assert.equal(log.sessions.deadline, 1.5 * TTL_MS, "the next one that may end");
  assert.match(log.add(command(idle, 1, "a")), /expired/);
  assert.match(log.add(command(alive, 1, "b")), /b is 1/);
});

test("sessions-9 settling makes an outcome certain: whichever entry comes first decides", () => {
  for (const isFirst of [true, false]) {
    const log = new SessionLog();
    const id = log.open();
    const settle: Content = { kind: "settle", session: id, seq: 1, floor: 1 };
    const order = isFirst ? [settle, command(id, 1, "a")] : [command(id, 1, "a"), settle];
    const answers = [...order, ...order].map((content) => log.add(content));
    assert.deepEqual(new Set(answers), new Set([isFirst ? "1.1 void" : "1.1 a is 1 at 2^1"]));
    assert.deepEqual(log.given, isFirst ? [] : ["a"]);
  }
});

test("I9 sessions-5 a snapshot has the sessions with their answers, in the order of their last use", async () => {
  const log = new SessionLog();
  const ids = [log.open(), log.open(), log.open()];
  const [first = 0, second = 0] = ids;
  log.add(command(first, 1, "a"));
  log.add({ kind: "settle", session: second, seq: 7, floor: 5 });
  log.term = 4;
  log.add("plain");

  const other = await log.restored();
  const index = log.entries.length;
  assert.deepEqual(other.sessions.save(index), log.sessions.save(index));
  for (const one of [log, other]) {
    assert.equal(one.add(command(first, 1, "a")), "1.1 a is 1 at 4^1");
    assert.equal(one.add(command(second, 7, "b", 5)), "2.7 void");
    assert.deepEqual(
      [3, 6, 7].map((at) => one.sessions.terms.termAt(at)),
      [1, 4, 4],
    );
  }
});

test("sessions-4 sessions-5 a restored node finds answers, and none to a number that the window hasn't reached yet", async () => {
  const log = new SessionLog();
  const session = log.open();
  log.add(command(session, 1, "a"));
  const { sessions } = await log.restored();
  assert.equal(sessions.answerTo({ session, seq: 1 })?.kind, "applied");
  assert.equal(sessions.answerTo({ session, seq: 2 }), undefined);
  assert.equal(sessions.answerTo({ session, seq: SESSION_WINDOW + 1 }), undefined);
  assert.equal(sessions.answerTo({ session: session + 1, seq: 1 }), undefined);
});

test("I9 a damaged snapshot is reported as what it is", async () => {
  const damage = new Error("the disk says so");
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(3, 0, 0, 0, 9, 9, 9, 9);
    throw damage;
  }
  await assert.rejects(new SessionLog().sessions.restore(chunks(), 1), damage);
});

test("sessions-5 a snapshot as of an earlier index is refused if a session has changed since", () => {
  const log = new SessionLog();
  const id = log.open();
  log.add("a");
  log.add("b");
  log.sessions.save(2);
  log.add(command(id, 1, "c"));
  log.sessions.save(4);
  assert.throws(() => log.sessions.save(3), { code: "SNAPSHOT_REFUSED" });
});
