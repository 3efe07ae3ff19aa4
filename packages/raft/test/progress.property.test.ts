/**
 * Compares a leader's view of a peer with a simple set of unanswered requests (paper Fig. 2;
 * thesis §10.2.1).
 */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { InvariantError, membersOf, type SnapshotMeta } from "@holdfast/raft";
import fc from "fast-check";
import { Progress } from "../src/progress.ts";

/** Set SEED to test other cases. A failure prints the values that replay it. */
const SEED = Number(process.env["SEED"] ?? 1);

interface Request {
  readonly seq: number;
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
  readonly at: number;
}

const WINDOW_MESSAGES = 4;
const WINDOW_BYTES = 100;
const META: SnapshotMeta = { index: 5, term: 1, time: 0, members: membersOf([1, 2]) };

/** A `Progress`, and a simple model of it that keeps every request in a list. */
class Model {
  readonly peer = new Progress(2, 1, 0);
  readonly everSent: Request[] = [];
  unanswered: Request[] = [];
  seq = 0;
  now = 0;
  match = 0;
  logLast = 0;

  send(count: number, bytes: number): void {
    const { peer } = this;
    if (!peer.canSendEntries(WINDOW_MESSAGES, WINDOW_BYTES)) return;
    const last = peer.next + count - 1;
    const request: Request = { seq: ++this.seq, first: peer.next, last, bytes, at: this.now };
    peer.sent(request.seq, last, bytes, this.now);
    this.logLast = Math.max(this.logLast, last);
    this.everSent.push(request);
    this.unanswered.push(request);
    assert.equal(peer.next, last + 1);
  }

  /**
   * An acceptance of any request, even a late or repeated one. It may cover `more` entries than the
   * request had.
   */
  accept(pick: number, more: number): void {
    const request = this.everSent[pick % Math.max(1, this.everSent.length)];
    if (request === undefined) return;
    const index = Math.min(this.logLast, request.last + more);
    const isNew = this.peer.accepted(request.seq, index, this.seq);
    assert.equal(isNew, index > this.match, "accepted() must return whether match grew");
    this.match = Math.max(this.match, index);
    this.unanswered = this.unanswered.filter(
      (each) => each.seq !== request.seq && each.last > index,
    );
  }

  refuse(back: number): void {
    const { peer } = this;
    const next = Math.max(this.match + 1, peer.next - back);
    peer.refused(next, this.seq + 1);
    this.unanswered = [];
    assert.equal(peer.next, next);
    assert.equal(peer.flow, "probe");
  }

  lose(): void {
    const { peer } = this;
    const oldest = this.unanswered[0];
    const next = Math.max(this.match + 1, oldest?.first ?? peer.next);
    peer.lost(this.seq + 1);
    this.unanswered = [];
    assert.equal(peer.next, next, "must continue from the first lost entry");
    assert.equal(peer.flow, "probe");
  }

  stream(): void {
    this.peer.stream();
    assert.equal(this.peer.flow, "stream");
  }

  snapshot(): void {
    this.peer.beginSnapshot(META, this.seq + 1);
    this.unanswered = [];
    assert.equal(this.peer.outgoing?.offset, 0);
    assert.equal(this.peer.canSendEntries(WINDOW_MESSAGES, WINDOW_BYTES), false);
  }

  /** What must always hold. */
  check(): void {
    const { peer, unanswered } = this;
    assert.deepEqual(
      peer.windowSeq,
      unanswered.map((each) => each.seq),
      "window: seq",
    );
    assert.deepEqual(
      peer.windowFirst,
      unanswered.map((each) => each.first),
      "window: first",
    );
    assert.deepEqual(
      peer.windowLast,
      unanswered.map((each) => each.last),
      "window: last",
    );
    assert.equal(peer.messagesInWindow, unanswered.length);
    assert.equal(
      peer.bytesInWindow,
      unanswered.reduce((sum, each) => sum + each.bytes, 0),
    );
    assert.equal(peer.oldestSentAt(), unanswered[0]?.at ?? Number.POSITIVE_INFINITY);
    assert.equal(peer.match, this.match, "match never goes back");
    assert.ok(peer.next > peer.match, "next must be above match");
    assert.equal(peer.flow === "snapshot", peer.outgoing !== undefined);
    const isFull =
      unanswered.length >= WINDOW_MESSAGES ||
      unanswered.reduce((sum, each) => sum + each.bytes, 0) >= WINDOW_BYTES;
    const canSend = peer.canSendEntries(WINDOW_MESSAGES, WINDOW_BYTES);
    if (peer.flow === "stream") assert.equal(canSend, !isFull);
    if (peer.flow === "probe") assert.equal(canSend, unanswered.length === 0);
  }
}

type Act = (model: Model) => void;

const small = fc.nat({ max: 5 });
const acts: fc.Arbitrary<Act> = fc.oneof(
  {
    arbitrary: fc.tuple(small, fc.nat({ max: 60 })).map(([count, bytes]): Act => {
      return (model) => model.send(count, count === 0 ? 0 : bytes);
    }),
    weight: 6,
  },
  {
    arbitrary: fc.tuple(fc.nat({ max: 1000 }), small).map(([pick, more]): Act => {
      return (model) => model.accept(pick, more);
    }),
    weight: 5,
  },
  {
    arbitrary: small.map(
      (back): Act =>
        (model) =>
          model.refuse(back),
    ),
    weight: 1,
  },
  { arbitrary: fc.constant<Act>((model) => model.lose()), weight: 1 },
  { arbitrary: fc.constant<Act>((model) => model.stream()), weight: 3 },
  { arbitrary: fc.constant<Act>((model) => model.snapshot()), weight: 1 },
);

test("thesis §10.2.1 the window has exactly the unanswered requests, and its messages and bytes return to zero", () => {
  let fullest = 0;
  fc.assert(
    fc.property(fc.array(acts, { maxLength: 60 }), (sequence) => {
      const model = new Model();
      for (const act of sequence) {
        model.now++;
        act(model);
        model.check();
        fullest = Math.max(fullest, model.unanswered.length);
      }
      // Once the peer has everything, nothing is in flight.
      model.peer.accepted(0, Math.max(model.logLast, model.match), model.seq);
      assert.equal(model.peer.messagesInWindow, 0);
      assert.equal(model.peer.bytesInWindow, 0);
    }),
    { seed: SEED, numRuns: 500 },
  );
  assert.equal(fullest, WINDOW_MESSAGES, "no run filled the window");
});

test("G7 a silent peer gets no entries in flow probe; in flow stream only the window counts", () => {
  const peer = new Progress(2, 1, 0);
  assert.equal(peer.canSendEntries(1, 1), true);
  peer.silent = true;
  assert.equal(peer.canSendEntries(1, 1), false);
  peer.stream();
  assert.equal(peer.canSendEntries(1, 1), true);
});

test("B10 progress asserts that next never goes back to match or below", () => {
  const peer = new Progress(2, 5, 0);
  assert.throws(() => peer.sent(1, 3, 0, 0), InvariantError);
  peer.accepted(1, 6, 1);
  assert.equal(peer.next, 7);
  assert.throws(() => peer.refused(6, 2), InvariantError);
  assert.equal(peer.accepted(1, 4, 1), false);
  assert.equal(peer.match, 6);
});
