/** Which packets of clients a member reads and takes, while large ones fill its memory. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@holdfast/replica";
import { Inlet, Intake } from "../src/peer-port/intake.ts";

const MIB = 1 << 20;
const BYTES = new Uint8Array(8 * MIB);

/** Uploads may have 32 MiB, and open calls 4 MiB or two packets. No call is answered by itself. */
function scene() {
  const due: (() => void)[] = [];
  const intake = new Intake({ soon: (run: () => void) => void due.push(run) } as Clock);
  const connect = () => {
    const seen = { calls: [] as number[], resumes: 0, signs: 0, isClosed: false };
    const line = {
      send: () => void seen.signs++,
      drained: async () => {},
      close: () => void Object.assign(seen, { isClosed: true }),
    };
    const inlet = new Inlet(intake, line, ({ length }) => {
      intake.calls.hold(length);
      seen.calls.push(length);
    });
    const mayRead = (bytes: number): boolean => inlet.mayRead(bytes, () => seen.resumes++);
    const send = (bytes: number): void => inlet.received(BYTES.subarray(0, bytes));
    return Object.assign(seen, { mayRead, send, leave: () => inlet.closed() });
  };
  const pass = (seconds: number): void => {
    for (let checks = 0; checks < 2 * seconds; checks++) intake.check();
    for (let run = due.shift(); run !== undefined; run = due.shift()) run();
  };
  return { intake, connect, pass };
}

test("overload-10 an upload waits for its whole size, and small ones pass it", () => {
  const { connect, pass } = scene();
  const all = Array.from({ length: 6 }, connect);

  const mayRead = all.map((one) => one.mayRead(8 * MIB));

  assert.deepEqual(mayRead, [true, true, true, true, false, false]);
  const small = connect();
  assert.ok(small.mayRead(200_000));
  for (const one of [small, all[0]]) one?.leave();
  pass(1);
  assert.deepEqual([all[4]?.resumes, all[5]?.resumes, all[5]?.signs], [1, 0, 2]);
});

test("overload-10 a call that doesn't fit holds back only its own connection, in order", () => {
  const { intake, connect, pass } = scene();
  const [large, small] = [connect(), connect()];

  for (const bytes of [8 * MIB, 8 * MIB, 8 * MIB, 10]) large.send(bytes);
  small.send(100_000);

  assert.deepEqual([large.calls.length, large.mayRead(0), small.calls], [2, false, [100_000]]);
  intake.calls.release(8 * MIB);
  pass(0);
  assert.deepEqual([large.calls.slice(2), large.resumes], [[8 * MIB, 10], 1]);
});

test("overload-10 a silent upload is closed and frees its memory, but a slow one isn't", () => {
  const { connect, pass } = scene();
  const [slow, silent] = [connect(), connect()];
  silent.mayRead(16 * MIB);

  for (let round = 0; round < 10; round++) {
    slow.mayRead(16 * MIB);
    pass(9);
  }

  assert.deepEqual([slow.isClosed, silent.isClosed], [false, true]);
  assert.ok(connect().mayRead(16 * MIB));
});

test("overload-10 a connection waits while others get through, and is closed if none does", () => {
  const { intake, connect, pass } = scene();
  const all = Array.from({ length: 6 }, connect);
  for (const one of all) one.send(8 * MIB);

  for (let round = 0; round < 3; round++) {
    intake.calls.release(8 * MIB);
    pass(0);
    pass(9);
  }

  assert.ok(all.every(({ isClosed }) => !isClosed));
  pass(2);
  assert.deepEqual(
    all.map(({ isClosed }) => isClosed),
    [false, false, false, false, false, true],
  );
});
