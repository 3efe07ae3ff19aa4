/** What only our engine does: time limits, and bounds on the work that a client can cause. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@holdfast/testkit";
import { STREAMS_MAX } from "../src/grpc/engine.ts";
import { ownHttp2 } from "../src/http2/own-http2.ts";
import type { Stream } from "../src/http2/stream.ts";
import { Backlog } from "../src/rpc/backlog.ts";
import { until, withWire } from "./engine-scene.ts";
import * as w from "./http2-wire.ts";
import { Driven } from "./session-scene.ts";

const { frame, open, join, times, literal, END_HEADERS, END_STREAM } = w;

/** A block that puts the fields of a request into the table, and one that refers to them. */
const INDEXING = join(...w.fieldsFor().map(([name, value]) => literal(name, value, 0x40)));
const INDEXED = join([66, 65, 64, 63, 62].map((index) => 0x80 | index));

function begun(...entries: (readonly [number, number])[]): Driven {
  const driven = new Driven();
  driven.send(w.PREFACE, w.settings(...entries), frame(w.HEADERS, END_HEADERS, 1, INDEXING));
  return driven;
}

/** `count` copies of frames of one stream, with rising ids from `firstId` on. */
function onStreams(count: number, firstId: number, ...frames: Buffer[]): Buffer {
  const one = join(...frames);
  const all = Buffer.alloc(count * one.length, one);
  for (let at = 0, id = firstId; at < all.length; id += 2) {
    for (const { length } of frames) {
      all.writeUInt32BE(id, at + 5);
      at += length;
    }
  }
  return all;
}

const INITIAL_WINDOW_SIZE = 4;
const OPEN = frame(w.HEADERS, END_HEADERS, 0, INDEXED);
const codes = (frames: w.Frame[], type: number) =>
  frames.filter((one) => one.type === type).map(w.codeOf);

test("a failed assertion ends only its connection, with an internal error and a warning", (t) => {
  const warnings = t.mock.method(process, "emitWarning", () => {}).mock;
  const driven = begun([INITIAL_WINDOW_SIZE, 0]);
  const { exchange } = driven.served[0] ?? assert.fail();
  exchange.write(Buffer.alloc(10));
  driven.session.receive(w.settings([INITIAL_WINDOW_SIZE, 10]), 0);
  const stream = exchange as Stream;
  const sendFrame = stream.sendFrame.bind(stream);
  stream.sendFrame = () => sendFrame(0);
  const frames = driven.read();
  assert.deepEqual([codes(frames, w.GOAWAY), driven.served[0]?.closes], [[w.INTERNAL], 1]);
  assert.match(String(warnings.calls[0]?.arguments[0]), /^Bug in Holdfast: stream: sends without/);
});

test("any authority is accepted", () => {
  const driven = begun();
  const rest = w.block(w.fieldsFor().filter(([name]) => name !== ":authority"));
  const names = ["http://127.0.0.1:2379", "#initially=[http://a:1;http://b:2]", " ", ""];
  for (const [at, name] of names.entries()) {
    driven.send(frame(w.HEADERS, END_HEADERS, 3 + 2 * at, literal(":authority", name), rest));
  }
  driven.send(frame(w.HEADERS, END_HEADERS, 99, rest));
  assert.equal(driven.served.length, 6);
});

test("the answers of a turn are one write", () =>
  withWire(ownHttp2(new Backlog()), async (wire) => {
    await wire.begin();
    await wire.send(times(50, (id) => frame(w.HEADERS, END_HEADERS | END_STREAM, id, w.HEAD)));
    const writes: number[] = [];
    wire.near.on("data", (chunk: Buffer) => writes.push(w.parse(chunk).frames.length));
    for (const { exchange } of wire.served) exchange.end(0, "", join("a"));
    await until("they arrive", () => wire.hasEnded(99));
    assert.deepEqual(writes, [150]);
  }));

test("line breaks, outer blanks and empty names fail their request, and a lower id the connection", () => {
  const driven = begun();
  const wrong = [
    ["a", "1\r\n2"],
    ["a", "\0"],
    ["a", " 1"],
    ["a", "1\t"],
    ["", "1"],
    ["a b", "1"],
  ] as const;
  for (const [at, [name, value]] of wrong.entries()) {
    assert.deepEqual(codes(driven.send(open(5 + 2 * at, literal(name, value))), w.RESET), [
      w.PROTOCOL,
    ]);
  }
  assert.deepEqual(driven.send(frame(w.PING, w.ACK, 0, "12345678")), []);
  assert.deepEqual(codes(driven.send(open(3)), w.GOAWAY), [w.PROTOCOL]);
});

test("a paused stream that exceeds its window is reset", () => {
  const driven = begun();
  driven.served[0]?.exchange.setPaused(true);
  const data = frame(w.DATA, 0, 1, Buffer.alloc(16_384));
  assert.deepEqual(driven.send(times(64, () => data)), []);
  assert.deepEqual(codes(driven.send(frame(w.DATA, 0, 1, "x")), w.RESET), [w.FLOW_CONTROL]);
});

test("all streams that a connection may have can time out together, at no cost to it", () => {
  const driven = begun();
  assert.deepEqual(codes(driven.send(onStreams(STREAMS_MAX, 3, OPEN)), w.RESET), [w.REFUSED]);
  assert.deepEqual(driven.send(onStreams(STREAMS_MAX, 1, w.reset(0))), []);
  driven.send(open(99_999));
  assert.deepEqual([driven.session.restMs, driven.served.length], [0, STREAMS_MAX + 1]);
});

test("a client that answers all data with a ping and window updates is never slowed down", () => {
  const driven = begun();
  const reaction = join(w.ping(), w.grant(0, 1), w.grant(1, 1));
  for (let at = 0; at < 8000; at++) {
    driven.served[0]?.exchange.write(Buffer.of(1));
    driven.session.receive(reaction, 0);
  }
  assert.deepEqual([driven.session.restMs, driven.session.isBroken], [0, false]);
});

test("the ping with which Go measures bandwidth is answered after 16 KiB, or at a tick", () => {
  const driven = begun();
  const payload = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
  const ping = frame(w.PING, 0, 0, payload);
  assert.deepEqual(driven.send(ping), []);
  driven.served[0]?.exchange.write(Buffer.of(1));
  const frames = [...driven.read()];
  driven.served[0]?.exchange.write(Buffer.alloc(16 << 10));
  frames.push(...driven.read());
  assert.deepEqual(
    frames.map(({ type }) => type),
    [w.HEADERS, w.DATA, w.DATA, w.PING],
  );
  assert.deepEqual([frames[3]?.flags, frames[3]?.payload], [w.ACK, payload]);

  assert.deepEqual(driven.send(ping), []);
  assert.deepEqual([driven.tick(500).length, driven.tick(1000).length], [1, 0]);
  assert.deepEqual([driven.send(ping, ping, ping).length, driven.tick(1500).length], [2, 1]);
});

const repeated = (bytes: Buffer) => () => Buffer.alloc(1000 * bytes.length, bytes);
const perStream =
  (...frames: Buffer[]) =>
  (round: number) =>
    onStreams(1000, 3 + 2000 * round, ...frames);

/** Each makes 1,000 of its kind. */
const FLOODS: Record<string, (round: number) => Buffer> = {
  "rapid resets": perStream(OPEN, w.reset(0)),
  "provoked resets": perStream(OPEN, w.grant(0, 0)),
  "malformed requests": perStream(frame(w.HEADERS, END_HEADERS, 0, [0x82])),
  "requests that are refused at once": perStream(
    frame(w.HEADERS, END_HEADERS, 0, [0x82, 0x84, 0x86]),
  ),
  settings: repeated(w.settings()),
  pings: repeated(w.ping()),
  "empty data": repeated(frame(w.DATA, 0, 1)),
  priorities: repeated(frame(w.PRIORITY, 0, 1, [0, 0, 0, 0, 1])),
  "windows of one byte": repeated(w.grant(1, 1)),
  GOAWAY: repeated(frame(w.GOAWAY, 0, 0, Buffer.alloc(8))),
  "unknown frames": repeated(frame(99, 0, 0)),
};

for (const [name, make] of Object.entries(FLOODS)) {
  test(`a flood of ${name} is slowed down to 5,000 a second after 20,000`, () => {
    const { session, served } = begun([w.INITIAL_WINDOW, 0]);
    served[0]?.exchange.write(Buffer.alloc(30_000));
    for (let round = 0; round < 21; round++) {
      session.receive(make(round), 0);
      session.onWritten(session.flush().length);
    }
    assert.ok(session.restMs >= 199 && session.restMs <= 201, `${session.restMs} ms`);
    session.receive(w.ping(), 210);
    assert.deepEqual([session.restMs, session.isBroken], [0, false]);
  });
}

test("header bombs reach no exchange, and are paid for by their size", () => {
  const driven = begun();
  const bomb = frame(w.HEADERS, END_HEADERS, 0, INDEXED, Buffer.alloc(16_000, 0x80 | 62));
  assert.deepEqual(codes(driven.send(onStreams(21, 3, bomb)), w.RESET), Array(21).fill(w.CALM));
  assert.deepEqual([driven.served.length, driven.session.restMs > 0], [1, true]);
});

test("a flood of settings that each touch all streams ends the connection", () => {
  const driven = begun();
  driven.send(onStreams(1600, 3, OPEN));
  const swing = w.settings([w.INITIAL_WINDOW, 0], [w.INITIAL_WINDOW, 1]);
  assert.deepEqual(codes(driven.send(times(410, () => swing)), w.GOAWAY), [w.CALM]);
});

test("a frame of 16 MB is rejected at its head", () => {
  assert.deepEqual(codes(begun().send([255, 255, 255, 0, 0, 0, 0, 0, 1]), w.GOAWAY), [
    w.FRAME_SIZE,
  ]);
});

test("the preface, a frame and a header block each have 30 s, however they trickle in", () => {
  const cases = [
    [new Driven(), w.PREFACE.subarray(0, 5), w.PREFACE.subarray(5)],
    [begun(), [0, 0, 9, 0, 0], [0, 0, 0, 1, 0]],
    [begun(), frame(w.HEADERS, 0, 3), frame(w.CONTINUATION, 0, 3)],
  ] as const;
  for (const [driven, first, second] of cases) {
    driven.send(first);
    assert.deepEqual(driven.tick(29_999), []);
    driven.send(second);
    assert.deepEqual(codes(driven.tick(30_000), w.GOAWAY), [w.PROTOCOL]);
    assert.ok(driven.session.isOver && driven.served.every(({ closes }) => closes === 1));
  }
});

test("a busy client whose chunks always end within a frame has no deadline", () => {
  const driven = begun();
  const [start, rest] = [w.ping().subarray(0, 4), w.ping().subarray(4)];
  driven.send(start);
  for (let now = 20_000; now < 100_000; now += 20_000) {
    assert.deepEqual(driven.tick(now), []);
    driven.send(rest, start);
  }
});

test("a client that is silent for two hours must answer a ping", () => {
  const driven = begun();
  assert.deepEqual(driven.tick(7_199_999), []);
  const [ping] = driven.tick(7_200_000);
  driven.send(frame(w.PING, w.ACK, 0, ping?.payload ?? ""));
  assert.deepEqual(driven.tick(7_300_000), []);
  assert.equal(driven.tick(14_400_000)[0]?.type, w.PING);
  assert.deepEqual(driven.tick(14_419_999), []);
  driven.tick(14_420_000);
  assert.equal(driven.served[0]?.closes, 1);
});

test("a request that crosses GOAWAY is served, and a later one may be sent again", () => {
  const driven = begun();
  driven.session.close(0);
  assert.equal(driven.send(open(3))[0]?.payload.readUInt32BE(0), 2 ** 31 - 1);
  assert.equal(driven.tick(500)[0]?.payload.readUInt32BE(0), 3);
  assert.deepEqual(codes(driven.send(open(5)), w.RESET), [w.REFUSED]);
  for (const { exchange } of driven.served) {
    assert.equal(driven.session.isOver, false);
    exchange.end(0, "");
  }
  assert.equal(driven.session.isOver, true);
});

test("a socket that isn't read takes 256 KiB of data, which counts in the backlog", async () => {
  const backlog = new Backlog(1 << 20);
  await withWire(ownHttp2(backlog), async (wire) => {
    await wire.begin([w.INITIAL_WINDOW, 1 << 30]);
    await wire.send(w.grant(0, 1 << 30), open(1));
    wire.near.pause();
    wire.at(0).exchange.write(Buffer.alloc(2 << 20));
    await until("it is counted", () => backlog.bytes > 0);
    assert.ok(backlog.bytes < 280 << 10 && wire.at(0).exchange.heldBytes > 1 << 20);
    backlog.set({ evict() {} }, 1 << 20);
    assert.equal(wire.far.destroyed, true);
  });
});

test("a client that leaves 1 MiB of answers unread isn't read until it catches up", () =>
  withWire(ownHttp2(new Backlog()), async (wire) => {
    await wire.begin();
    await wire.send(times(1400, (id) => open(id)));
    wire.near.pause();
    for (const { exchange } of wire.served) exchange.end(2, "x".repeat(800));
    await until("it is paused", () => wire.far.isPaused());
    wire.near.resume();
    await wire.send(open(9999));
    assert.equal(wire.served.length, 1401);
  }));

test("a client that floods isn't read for a while, and keeps its connection", () =>
  withWire(ownHttp2(new Backlog()), async (wire) => {
    await wire.begin();
    const floodedAt = performance.now();
    wire.near.write(Buffer.alloc(20_500 * 9, frame(99, 0, 0)));
    wire.near.write(open(1));
    await eventually("it is served", () => wire.served.length === 1);
    assert.ok(performance.now() - floodedAt >= 90, "500 frames too many cost 100 ms");
  }));
