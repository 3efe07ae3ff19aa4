/** Which commands a leader appends while its state machine is slow. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { AdmissionQueue } from "../src/requests/admission-queue.ts";
import { decodeServiceCommand } from "../src/wire/service-command.ts";
import { fakeCore } from "./fake-core.ts";

const [PACED, URGENT] = [Uint8Array.of(0), Uint8Array.of(1)];
const apply = (seq: number, command = PACED) =>
  ({ kind: "apply", session: 1, seq, floor: 1, command }) as const;

/** A leader with space for two commands. It has appended 1 and 2, while 3 and 4 wait. */
function busyLeader() {
  const config = { uncommittedBytesMax: 1000 };
  const raft = { term: 1, role: { kind: "leader" }, log: { lastIndex: 0 }, applied: 0, config };
  const log: number[] = [];
  const core = fakeCore(raft, {
    requestTurn() {},
    step(input) {
      assert.ok(input.kind === "propose");
      const first = log.length + 1;
      for (const data of input.commands) log.push(Object(decodeServiceCommand(data)).seq);
      raft.log.lastIndex = log.length;
      return { ok: true, first, last: log.length, term: raft.term };
    },
  });
  const queue = new AdmissionQueue(core, ([first]) => first === 0);
  for (let nth = 0; nth < 100; nth++) queue.noteCost(PACED, 200);
  const applyAll = () => {
    raft.applied = log.length;
    queue.advance();
    return log;
  };
  queue.submit([1, 2, 3, 4].map((seq) => apply(seq)));
  assert.deepEqual(applyAll(), [1, 2]);
  return { raft, queue, applyAll };
}

test("overload-6 urgent commands pass the queue, and don't make the others look cheap", () => {
  const { queue, applyAll } = busyLeader();

  queue.submit([apply(5), apply(6, URGENT)]);
  for (let nth = 0; nth < 100; nth++) queue.noteCost(URGENT, 0);

  assert.deepEqual([queue.admits(PACED), queue.admits(URGENT)], [false, true]);
  assert.deepEqual(applyAll(), [1, 2, 6, 3, 4]);
});

test("overload-6 a waiting command gets one entry, although it is resent or settled", () => {
  const { queue, applyAll } = busyLeader();

  queue.submit([apply(3), { kind: "settle", session: 1, seq: 4, floor: 1 }]);

  assert.deepEqual(applyAll(), [1, 2, 4, 3]);
});

test("sessions-14 nothing is queued while the leader has yet to apply unloaded entries", () => {
  const { raft, queue } = busyLeader();

  Object.assign(raft.log, { unloadedTo: raft.applied + 1 });

  assert.equal(queue.submit([apply(5)]).ok, false);
});

test("overload-6 the queue is limited in bytes, and ends with the term", () => {
  const { raft, queue, applyAll } = busyLeader();

  assert.equal(queue.submit([apply(5, new Uint8Array(1000))]).ok, true);
  assert.equal(queue.submit([apply(6), apply(7, URGENT)]).ok, false);
  raft.term++;

  assert.deepEqual(applyAll(), [1, 2]);
  assert.equal(queue.admits(PACED), true);
});
