/** What every engine must reject (RFC 9113, RFC 7541): bytes in, the error out. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Engine } from "../src/grpc/engine.ts";
import { ENGINES, until, type Wire, withWire } from "./engine-scene.ts";
import * as w from "./http2-wire.ts";

const { frame, open, join, literal, HEAD, END_HEADERS, END_STREAM, PROTOCOL, FRAME_SIZE } = w;
const FIELDS = w.fieldsFor();
const headed = (...parts: w.Bytes[]) => frame(w.HEADERS, END_HEADERS, 1, ...parts);
const begun = frame(w.HEADERS, 0, 1, HEAD);
const whole = frame(w.HEADERS, END_HEADERS | END_STREAM, 1, HEAD);
const without = (name: string) => w.block(FIELDS.filter(([one]) => one !== name));

/** A script, and the codes that the standard allows for it. */
type Cases = Record<string, readonly [Buffer, ...number[]]>;

const OF_CONNECTION: Cases = {
  "a frame that is too long": [
    join(open(1), frame(w.DATA, 0, 1, Buffer.alloc(16_385))),
    FRAME_SIZE,
  ],
  "padding as long as its frame": [join(open(1), frame(w.DATA, w.PADDED, 1, [3, 0, 0])), PROTOCOL],
  "padding beyond a header block": [
    frame(w.HEADERS, END_HEADERS | w.PADDED, 1, [200], HEAD),
    PROTOCOL,
  ],
  "a priority that is cut short": [
    frame(w.HEADERS, END_HEADERS | w.HAS_PRIORITY, 1, [0]),
    FRAME_SIZE,
  ],
  "a block that a ping interrupts": [join(begun, w.ping()), PROTOCOL],
  "a block that an unknown frame interrupts": [join(begun, frame(99, 0, 1)), PROTOCOL],
  "a block that goes on in another stream": [
    join(begun, frame(w.CONTINUATION, END_HEADERS, 3)),
    PROTOCOL,
  ],
  "a continuation of nothing": [frame(w.CONTINUATION, END_HEADERS, 1, HEAD), PROTOCOL],
  "a block that never ends": [
    join(
      begun,
      w.times(100, () => frame(w.CONTINUATION, 0, 1)),
    ),
    w.CALM,
    w.INTERNAL,
  ],
  "index 0": [open(1, [0x80]), w.COMPRESSION],
  "an index beyond the table": [open(1, [0x80 | 62]), w.COMPRESSION],
  "an integer that overflows": [open(1, [255, 255, 255, 255, 255, 255, 255, 1]), w.COMPRESSION],
  "a string beyond its block": [open(1, [0, 1, 97, 5, 97]), w.COMPRESSION],
  "Huffman padding of zeros": [open(1, [0, 1, 97, 0x81, 0x18]), w.COMPRESSION],
  "Huffman padding of a whole byte": [open(1, [0, 1, 97, 0x82, 0x1f, 0xff]), w.COMPRESSION],
  "Huffman's end symbol": [open(1, [0, 1, 97, 0x84, 255, 255, 255, 255]), w.COMPRESSION],
  "a table size after a field": [open(1, [0x20]), w.COMPRESSION],
  "a table size above the setting": [headed(w.integer(0x20, 5, 4097), HEAD), w.COMPRESSION],
  "an evicted entry": [
    open(1, literal("a", "1".repeat(3000), 0x40), literal("b", "2".repeat(3000), 0x40), [
      0x80 | 63,
    ]),
    w.COMPRESSION,
  ],
  "an entry after one that is larger than the table": [
    open(1, literal("a", "1", 0x40), literal("b", "2".repeat(4100), 0x40), [0x80 | 62]),
    w.COMPRESSION,
  ],
  "data on stream 0": [frame(w.DATA, 0, 0, "a"), PROTOCOL],
  "data on an idle stream": [frame(w.DATA, 0, 1, "a"), PROTOCOL],
  "headers on stream 0": [open(0), PROTOCOL],
  "an even id": [open(2), PROTOCOL],
  "a reset of an idle stream": [w.reset(1), PROTOCOL],
  "a reset of the wrong length": [join(open(1), frame(w.RESET, 0, 1, [0])), FRAME_SIZE],
  "a priority of stream 0": [frame(w.PRIORITY, 0, 0, [0, 0, 0, 1, 0]), PROTOCOL],
  "a priority of the wrong length": [frame(w.PRIORITY, 0, 1, [0]), FRAME_SIZE],
  "a window for an idle stream": [w.grant(1, 1), PROTOCOL],
  "an increment of 0": [w.grant(0, 0), PROTOCOL],
  "an increment of the wrong length": [frame(w.WINDOW, 0, 0, [1]), FRAME_SIZE],
  "a window above 2^31 - 1": [w.grant(0, 2 ** 31 - 1), w.FLOW_CONTROL],
  "settings of the wrong length": [frame(w.SETTINGS, 0, 0, [0]), FRAME_SIZE],
  "settings in an acknowledgment": [frame(w.SETTINGS, w.ACK, 0, Buffer.alloc(6)), FRAME_SIZE],
  "settings of a stream": [frame(w.SETTINGS, 0, 1), PROTOCOL],
  "33 settings": [frame(w.SETTINGS, 0, 0, Buffer.alloc(33 * 6, 9)), w.CALM],
  "a push setting of 2": [w.settings([w.ENABLE_PUSH, 2]), PROTOCOL],
  "an initial window of 2^31": [w.settings([w.INITIAL_WINDOW, 2 ** 31]), w.FLOW_CONTROL],
  "a frame size below 2^14": [w.settings([w.FRAME_MAX, 16_383]), PROTOCOL],
  "a frame size of 2^24": [w.settings([w.FRAME_MAX, 2 ** 24]), PROTOCOL],
  "a ping of the wrong length": [w.ping("1"), FRAME_SIZE],
  "a ping of a stream": [frame(w.PING, 0, 1, "12345678"), PROTOCOL],
  "GOAWAY of a stream": [frame(w.GOAWAY, 0, 1, Buffer.alloc(8)), PROTOCOL],
  "a push": [join(open(1), frame(w.PUSH, END_HEADERS, 1, w.word(2), HEAD)), PROTOCOL],
};

/** With our own engine, the connection lives on. */
const OF_REQUEST: Cases = {
  "an upper-case name": [open(1, literal("Name", "1")), PROTOCOL],
  "a field of HTTP/1": [open(1, literal("connection", "close")), PROTOCOL],
  "te other than trailers": [open(1, literal("te", "gzip")), PROTOCOL],
  "a pseudo-header twice": [headed(literal(":path", "/c"), HEAD), PROTOCOL],
  "a late pseudo-header": [headed(without(":path"), literal(":path", "/c")), PROTOCOL],
  "an unknown pseudo-header": [headed(literal(":status", "200"), HEAD), PROTOCOL],
  "no method": [headed(without(":method")), PROTOCOL],
  "no scheme": [headed(without(":scheme")), PROTOCOL],
  "no path": [headed(without(":path")), PROTOCOL],
  "an empty path": [headed(w.block(w.fieldsFor(""))), PROTOCOL],
  "too many fields": [
    open(
      1,
      w.times(300, () => literal("a", "")),
    ),
    w.CALM,
  ],
  "fields that are too large": [
    open(
      1,
      literal("a", "1".repeat(4000), 0x40),
      w.times(10, () => [0x80 | 62]),
    ),
    w.CALM,
  ],
};

/** An engine may end the connection instead. */
const OF_STREAM: Cases = {
  "less data than content-length": [
    join(open(1, literal("content-length", "2")), frame(w.DATA, END_STREAM, 1, "a")),
    PROTOCOL,
  ],
  "more data than content-length": [
    join(open(1, literal("content-length", "1")), frame(w.DATA, 0, 1, "ab")),
    PROTOCOL,
  ],
  "trailers that don't end the stream": [join(open(1), headed(literal("a", "1"))), PROTOCOL],
  "a pseudo-header in trailers": [join(open(1), whole), PROTOCOL],
  "data after the end": [join(whole, frame(w.DATA, 0, 1, "a")), w.STREAM_CLOSED],
  "headers after the end": [join(whole, whole), w.STREAM_CLOSED],
  "an increment of 0 for a stream": [join(open(1), w.grant(1, 0)), PROTOCOL],
  "a stream's window above 2^31 - 1": [join(open(1), w.grant(1, 2 ** 31 - 1)), w.FLOW_CONTROL],
  "a setting that lifts a window above 2^31 - 1": [
    join(open(1), w.grant(1, 1), w.settings([w.INITIAL_WINDOW, 2 ** 31 - 1])),
    w.FLOW_CONTROL,
  ],
};

describe('the engine "own" rejects', () => {
  const engine = ENGINES.own();

  for (const [what, [script, ...codes]] of Object.entries(OF_CONNECTION)) {
    test(`${what}, with the connection`, () =>
      withWire(engine, async (wire) => {
        await wire.begin();
        wire.near.write(script);
        await until("GOAWAY", () => wire.failure);
        assert.ok(codes.includes(wire.failure ?? 0), `code ${wire.failure}`);
      }));
  }

  for (const [what, [script, code]] of Object.entries(OF_REQUEST)) {
    test(`${what}, and serves the next request`, () =>
      withWire(engine, async (wire) => {
        await wire.begin();
        await wire.send(script, open(3));
        assert.equal(wire.of(w.RESET, 1).map(w.codeOf)[0], code);
        assert.deepEqual([wire.failure, wire.served.length], [undefined, 1]);
      }));
  }

  for (const [what, [script, code]] of Object.entries(OF_STREAM)) {
    test(what, () =>
      withWire(engine, async (wire) => {
        await wire.begin();
        await wire.send(script);
        assert.equal(wire.of(w.RESET, 1).map(w.codeOf)[0] ?? wire.failure, code);
      }),
    );
  }

  test("a wrong preface, and a first frame other than settings", () => rejectsWrongStarts(engine));
});

/**
 * Each build of `node:http2` has its own choice of code, and of ending the stream or the whole
 * connection. Users depend on less: the client learns of its error, the bad request isn't carried
 * out, and other clients are served.
 */
describe('the engine "node" rejects', () => {
  const engine = ENGINES.node();
  const hasFailed = (wire: Wire) => wire.failure !== undefined || wire.isClosed;

  /** `check` gets the connection of the bad client, while that of another one is open. */
  const besideAnother = (script: Buffer, check: (wire: Wire) => Promise<void>) =>
    withWire(engine, async (other) => {
      await other.begin();
      await withWire(engine, async (wire) => {
        await wire.begin();
        await wire.send(script);
        await check(wire);
      });
      await answersRequest(other, 1);
    });

  async function endsStreamOrConnection(wire: Wire): Promise<void> {
    await until("the client is told", () => hasFailed(wire) || wire.of(w.RESET, 1).length > 0);
    if (!hasFailed(wire)) await answersRequest(wire, 3);
  }

  for (const [what, [script]] of Object.entries(OF_CONNECTION)) {
    test(`${what}, with the connection`, () =>
      besideAnother(script, async (wire) => {
        // RFC 9113 has deprecated priorities, and newer builds skip these frames unread.
        const isSkipped = w.parse(script).frames[0]?.type === w.PRIORITY && !hasFailed(wire);
        if (isSkipped) return await answersRequest(wire, 1);
        await until("the connection ends", () => hasFailed(wire));
        assert.ok(wire.served.every(({ ends }) => ends === 0));
      }));
  }

  for (const [what, [script, code]] of Object.entries(OF_REQUEST)) {
    test(`${what}, and never serves that request`, () =>
      besideAnother(script, async (wire) => {
        assert.equal(wire.served.length, 0);
        await endsStreamOrConnection(wire);
        // A correct client can exceed a limit, and its other calls must go on.
        if (code === w.CALM) assert.ok(!hasFailed(wire));
      }));
  }

  for (const [what, [script, code]] of Object.entries(OF_STREAM)) {
    test(what, () =>
      besideAnother(script, async (wire) => {
        await endsStreamOrConnection(wire);
        // With STREAM_CLOSED, the request was complete before the error.
        if (code !== w.STREAM_CLOSED) assert.equal(wire.at(0).ends, 0);
      }),
    );
  }

  test("a wrong preface, and a first frame other than settings", () => rejectsWrongStarts(engine));
});

async function answersRequest(wire: Wire, id: number): Promise<void> {
  const before = wire.served.length;
  await wire.send(frame(w.HEADERS, END_HEADERS | END_STREAM, id, HEAD));
  wire.at(before).exchange.end(0, "", join("answer"));
  await until("the answer", () => wire.hasEnded(id));
  assert.equal(wire.body(id).toString(), "answer");
}

async function rejectsWrongStarts(engine: Engine): Promise<void> {
  for (const start of [join("PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n", w.settings()), w.PREFACE]) {
    await withWire(engine, async (wire) => {
      wire.listen().near.write(join(start, open(1)));
      await until("it fails", () => wire.isClosed || wire.failure);
      assert.equal(wire.served.length, 0);
    });
  }
}
