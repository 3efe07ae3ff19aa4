/** What every engine must do: requests in any form, flow control, and the end of each exchange. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { describe, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { eventually } from "@holdfast/testkit";
import { STREAMS_MAX } from "../src/grpc/engine.ts";
import { ENGINES, Served, until, type Wire, withWire } from "./engine-scene.ts";
import * as w from "./http2-wire.ts";

const { frame, open, join, literal, HEAD, END_HEADERS, END_STREAM } = w;
const GRPC = { ":method": "POST", ":path": "/a/b", "content-type": "application/grpc" };
const last = (id: number, text = "") => frame(w.DATA, END_STREAM, id, text);
const pattern = (length: number) => Buffer.alloc(length, "0123456789abc");

type Story = (wire: Wire) => Promise<void>;

const afterRejected = (fields: Buffer) =>
  join(open(1, fields, literal("a", "0", 0x40)), open(3, [0x40 | 62], w.plain("1")), last(3, "xy"));

/** Each gives one request with the field `a: 1` and the body `xy`. */
const FORMS: Record<string, Buffer> = {
  "unknown frames, flags and settings": join(
    frame(99, 255, 0, "?"),
    w.settings([99, 1]),
    open(1, literal("a", "1")),
    frame(99, 0, 1),
    frame(w.DATA, END_STREAM | 0x40, 1, "xy"),
  ),
  "the reserved bit": join(open(2 ** 31 + 1, literal("a", "1")), last(2 ** 31 + 1, "xy")),
  "padding and priorities": join(
    frame(w.PRIORITY, 0, 9, [0, 0, 0, 0, 7]),
    frame(
      w.HEADERS,
      END_HEADERS | w.PADDED | w.HAS_PRIORITY,
      1,
      [2, 0, 0, 0, 0, 7],
      HEAD,
      literal("a", "1"),
      [0, 0],
    ),
    frame(w.DATA, w.PADDED, 1, [0], "x"),
    frame(w.DATA, w.PADDED, 1, [1, 0]),
    frame(w.DATA, w.PADDED | END_STREAM, 1, [255], "y", Buffer.alloc(255)),
  ),
  "a block in 8 frames": join(
    frame(w.HEADERS, 0, 1, HEAD),
    ...[[0], [1], [], [97], [1], [49]].map((part) => frame(w.CONTINUATION, 0, 1, part)),
    frame(w.CONTINUATION, END_HEADERS, 1),
    last(1, "xy"),
  ),
  trailers: join(
    open(1, literal("a", "1"), literal("te", "trailers"), literal("content-length", "2")),
    frame(w.DATA, 0, 1, "xy"),
    frame(w.HEADERS, END_HEADERS | END_STREAM, 1, literal("b", "2")),
  ),
  "a field that is never indexed, and one twice": join(
    open(1, literal("a", "1", 0x10), literal("a", "2")),
    last(1, "xy"),
  ),
  "Huffman codes": join(open(1, [0, 0x81, 0x1f, 0x81, 0x0f]), last(1, "xy")),
  "two table sizes": join(
    frame(w.HEADERS, END_HEADERS, 1, [0x20], w.integer(0x20, 5, 4096), HEAD, literal("a", "1")),
    last(1, "xy"),
  ),
  "a name from the table of a request with too many fields": afterRejected(
    w.times(300, () => literal("b", "")),
  ),
};

/** Some builds of `node:http2` end the connection at a malformed request. */
const FORMS_OF_OWN: Record<string, Buffer> = {
  "a name from the table of a malformed request": afterRejected(literal("Wrong", "")),
};

const STORIES: Record<string, Story> = {
  async "acknowledges settings, and announces its limit of streams"(wire) {
    await wire.begin();
    await wire.send(w.settings());
    const [first] = wire.frames;
    assert.deepEqual([first?.type, first?.flags], [w.SETTINGS, 0]);
    assert.ok(first?.payload.includes(join([0, 3], w.word(STREAMS_MAX))));
    assert.equal(wire.of(w.SETTINGS).filter(({ flags }) => flags === w.ACK).length, 2);
  },

  async "reads a connection that arrives byte by byte"(wire) {
    wire.listen();
    for (const byte of join(w.PREFACE, w.settings(), open(1), last(1, "xy"))) {
      wire.near.write(Buffer.of(byte));
      await nextTurn();
    }
    await wire.send();
    assert.deepEqual([wire.at(0).body.toString(), wire.at(0).ends], ["xy", 1]);
  },

  async "answers before the request has ended, and ignores its late frames"(wire) {
    await wire.begin();
    await wire.send(open(1), frame(w.DATA, 0, 1, pattern(16_384)));
    assert.equal(wire.at(0).body.length, 16_384);
    wire.at(0).exchange.end(0, "", join("a"));
    await until("the reset", () => wire.of(w.RESET, 1).length > 0);
    const types = wire.frames
      .filter(({ id, type }) => id === 1 && type !== w.WINDOW)
      .map(({ type }) => type);
    assert.deepEqual([...new Set(types), types.at(-2)], [w.HEADERS, w.DATA, w.RESET, w.HEADERS]);
    assert.deepEqual(wire.of(w.RESET).map(w.codeOf), [0]);
    const trailers = frame(w.HEADERS, END_HEADERS | END_STREAM, 1, literal("a", "1", 0x40));
    await wire.send(
      frame(w.DATA, 0, 1, "x"),
      w.grant(1, 5),
      trailers,
      w.reset(1),
      open(3, [0x80 | 62]),
    );
    assert.deepEqual([wire.failure, wire.at(1).exchange.metadata("a")], [undefined, "1"]);
  },

  async "sends no more than a stream's window, however that changes"(wire) {
    await wire.begin([w.INITIAL_WINDOW, 0]);
    await wire.send(open(1), last(1));
    const { exchange } = wire.at(0);
    assert.equal(exchange.write(pattern(70_000)), false);
    const steps = [
      [w.ping(), 0],
      [w.grant(1, 1), 1],
      [w.settings([w.INITIAL_WINDOW, 10]), 11],
      [join(w.settings([w.INITIAL_WINDOW, 5]), w.grant(1, 5)), 11],
      [w.grant(1, 2), 13],
      [w.grant(1, 100_000), 65_535],
    ] as const;
    for (const [script, sent] of steps) {
      await wire.send(script);
      assert.deepEqual([wire.body(1).length, wire.at(0).drains], [sent, 0]);
      assert.ok(exchange.heldBytes >= 70_000 - sent);
    }
    await wire.send(w.grant(0, 100_000));
    await until("it drains", () => wire.at(0).drains === 1);
    assert.deepEqual([wire.body(1), exchange.heldBytes], [pattern(70_000), 0]);
    assert.ok(wire.of(w.DATA).every(({ payload }) => payload.length <= 16_384));
  },

  async "counts a short write as held until it is sent"(wire) {
    await wire.begin([w.INITIAL_WINDOW, 0]);
    await wire.send(open(1), open(3, literal("a", "1".repeat(10_000))));
    wire.at(0).exchange.write(pattern(10));
    assert.equal(wire.at(0).exchange.heldBytes, 10);
    assert.ok(wire.at(1).exchange.heldBytes > 8000, "and large metadata, too");
    await wire.send(w.grant(1, 10));
    await until("it drains", () => wire.at(0).drains === 1);
  },

  async "shares the connection's window, also with a stalled stream on it"(wire) {
    await wire.begin([w.INITIAL_WINDOW, 0]);
    await wire.send(open(1), open(3), open(5));
    for (const { exchange } of wire.served) exchange.end(0, "", pattern(200_000));
    await wire.send(w.grant(3, 300_000), w.grant(5, 300_000), w.grant(0, 100_000));
    assert.equal(wire.body(3).length + wire.body(5).length, 165_535);
    assert.ok(Math.min(wire.body(3).length, wire.body(5).length) > 40_000);
    await wire.send(w.grant(0, 300_000));
    await until("both end", () => wire.hasEnded(3) && wire.hasEnded(5));
  },

  async "lets a short response pass a long one on a slow link"(wire) {
    await wire.begin([w.INITIAL_WINDOW, 2 ** 30]);
    await wire.send(open(1), last(1), open(3), last(3));
    wire.at(0).exchange.end(0, "", pattern(1 << 20));
    await until("the window is used up", () => wire.body(1).length === 65_535);
    wire.at(1).exchange.end(0, "", join("renewed"));
    while (!wire.hasEnded(3)) {
      assert.ok(wire.body(1).length < 200_000, "it waits for the long response");
      await wire.send(w.grant(0, 32_768));
    }
    await wire.send(w.grant(0, 1 << 20));
    await until("the long one ends", () => wire.hasEnded(1));
    assert.ok(wire.body(1).equals(pattern(1 << 20)));
  },

  async "needs few turns of the event loop for a response that fits the window"(wire) {
    await wire.begin([w.INITIAL_WINDOW, 2 ** 30]);
    await wire.send(w.grant(0, 8 << 20), open(1), last(1));
    wire.at(0).exchange.end(0, "", pattern(4 << 20));
    let turns = 0;
    await until("it ends", () => ++turns > 0 && wire.hasEnded(1));
    assert.ok(turns < 32, `${turns} turns`);
  },

  async "grants a paused stream no window"(wire) {
    const request = wire.client.request(GRPC);
    request.on("error", () => {});
    await until("it begins", () => wire.served.length === 1);
    wire.at(0).exchange.setPaused(true);
    request.end(pattern(3 << 20));
    await until("the window is used up", () => request.bufferSize > 0);
    for (let round = 0; round < 40; round++) await new Promise((done) => wire.client.ping(done));
    assert.ok(wire.at(0).body.length <= 1 << 20);
    wire.at(0).exchange.setPaused(false);
    await until("all arrives", () => wire.at(0).ends === 1);
    assert.ok(wire.at(0).body.equals(pattern(3 << 20)));
  },

  async "sends 2 MB and a status to a client without a header table"(wire) {
    await once(wire.client, "connect");
    await new Promise((done) => wire.client.settings({ headerTableSize: 0 }, done));
    const request = wire.client.request(GRPC).end();
    await until("it arrives", () => wire.served[0]?.ends);
    wire.at(0).exchange.write(pattern(2 << 20));
    wire.at(0).exchange.end(14, `é 100%\n${"x".repeat(20_000)}`, join("!"));
    const [[head], [trailers], chunks] = await Promise.all([
      once(request, "response"),
      once(request, "trailers"),
      request.toArray(),
    ]);
    assert.deepEqual([head[":status"], head["content-type"]], [200, "application/grpc"]);
    assert.equal(trailers["grpc-status"], "14");
    assert.match(trailers["grpc-message"], /^%C3%A9 100%25%0Ax{700,800}$/);
    assert.ok(Buffer.concat(chunks).equals(join(pattern(2 << 20), "!")));
  },

  async "reads what Node's encoder makes of every byte, while its table overflows"(wire) {
    const values = Array.from({ length: 256 }, (_, byte) => byte)
      .filter((byte) => byte === 9 || (byte >= 32 && byte !== 127))
      .map((byte) => `${"e".repeat(40)}${String.fromCharCode(byte)}e`);
    const all = [...values, ...values.toReversed()];
    for (const a of all) wire.client.request({ ...GRPC, a }).on("error", () => {});
    await until("all arrive", () => wire.served.length === all.length);
    assert.deepEqual(
      wire.served.map(({ exchange }) => exchange.metadata("a")),
      all,
    );
  },

  async "sends a status alone in one frame, and lets other requests have any response"(wire) {
    const answers = [GRPC, { ...GRPC, ":method": "PUT" }, { ":path": "/health" }].map((head) =>
      once(wire.client.request(head), "response"),
    );
    await until("it arrives", () => wire.served.length > 2);
    wire.at(0).exchange.end(5, "no");
    for (const { exchange } of wire.served.slice(1)) exchange.respond(418, []);
    assert.deepEqual(
      (await Promise.all(answers)).map(([head, flags]) => [
        head[":status"],
        head["grpc-status"],
        flags & END_STREAM,
      ]),
      [
        [200, "5", 1],
        [418, undefined, 0],
        [418, undefined, 0],
      ],
    );
    assert.deepEqual(
      wire.served.map(({ exchange }) => exchange.isGrpc),
      [true, false, false],
    );
  },

  async "takes no other protocol for gRPC whose content type begins alike"(wire) {
    const endings = ["+proto", "; charset=utf-8", "-web", "-web+proto", "x"];
    for (const ending of endings) {
      const head = { ...GRPC, "content-type": `application/grpc${ending}` };
      wire.client.request(head).on("error", () => {});
    }
    await until("all arrive", () => wire.served.length === endings.length);
    assert.deepEqual(
      wire.served.map(({ exchange }) => exchange.isGrpc),
      [true, true, false, false, false],
    );
  },

  async "finishes its exchanges when it closes"(wire) {
    await wire.begin();
    await wire.send(open(1));
    wire.connection.close();
    await wire.send();
    const pings = wire.of(w.PING).filter(({ flags }) => flags === 0);
    await wire.send(...pings.map(({ payload }) => frame(w.PING, w.ACK, 0, payload)), last(1));
    assert.deepEqual(wire.of(w.GOAWAY).at(-1)?.payload.subarray(0, 8), join(w.word(1), w.word(0)));
    await wire.send(open(3));
    wire.at(0).exchange.end(0, "", join("a"));
    await until("it closes", () => wire.isClosed);
    assert.deepEqual([wire.hasEnded(1), wire.served.length], [true, 1]);
  },
};

/** Among them is what makes `node:http2` spin if a stream is closed and then destroyed. */
const STATES: Record<string, (wire: Wire) => unknown> = {
  open() {},
  paused: (wire) => wire.at(0).exchange.setPaused(true),
  stalled: (wire) => wire.at(0).exchange.write(pattern(100_000)),
  ending: (wire) => wire.at(0).exchange.end(0, "", pattern(100_000)),
  ended: (wire) => wire.at(0).exchange.end(0, "", pattern(10)),
  "paused and ending"(wire) {
    wire.at(0).exchange.setPaused(true);
    wire.at(0).exchange.end(0, "", pattern(100_000));
  },
  "ended on a socket that isn't read"(wire) {
    wire.near.pause();
    wire.at(0).exchange.end(0, "", pattern(60_000));
  },
};
const ENDINGS: Record<string, (wire: Wire) => unknown> = {
  canceled: (wire) => wire.near.write(w.reset(1)),
  "reset without an error": (wire) => wire.near.write(w.reset(1, 0)),
  "given a wrong window": (wire) => wire.near.write(w.grant(1, 0)),
  "reset by the server": (wire) => wire.at(0).exchange.reset(),
  "reset by both"(wire) {
    wire.near.write(w.reset(1));
    wire.at(0).exchange.reset();
  },
  disconnected: (wire) => wire.far.destroy(),
};

for (const [name, make] of Object.entries(ENGINES)) {
  describe(`the engine "${name}"`, () => {
    const engine = make();
    const forms = name === "own" ? { ...FORMS, ...FORMS_OF_OWN } : FORMS;

    for (const [what, script] of Object.entries(forms)) {
      test(`takes a request with ${what}`, () =>
        withWire(engine, async (wire) => {
          await wire.begin();
          await wire.send(script);
          const { exchange, body, ends } = wire.at(0);
          const seen = [
            exchange.path,
            exchange.metadata("a"),
            exchange.metadata("z"),
            `${body}`,
            ends,
          ];
          assert.deepEqual(seen, ["/a/b", "1", undefined, "xy", 1]);
          exchange.end(0, "", join("z"));
          await until(
            "the answer",
            () => wire.at(0).closes === 1 && wire.of(w.HEADERS).length === 2,
          );
        }));
    }

    for (const [what, story] of Object.entries(STORIES)) test(what, () => withWire(engine, story));

    test("closes a socket after an error, and keeps a quiet one", async () => {
      const hasty = make(20);
      const served: Served[] = [];
      let closed = 0;
      const server = createServer((socket) => {
        socket.on("error", () => {}).on("close", () => closed++);
        hasty(socket, (exchange) => served[served.push(new Served(exchange)) - 1] as Served);
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const { port } = server.address() as AddressInfo;
      const clients = [0, 1].map(() =>
        connect(port, "127.0.0.1")
          .on("error", () => {})
          .resume(),
      );
      try {
        for (const client of clients) client.write(join(w.PREFACE, w.settings(), open(1)));
        await eventually("both are served", () => served.length === 2);
        clients[1]?.end(w.ping("1"));
        await eventually("one is closed", () => closed > 0 && served.some(({ closes }) => closes));
        assert.deepEqual([closed, clients[0]?.readableEnded], [1, false]);
      } finally {
        for (const client of clients) client.destroy();
        server.close();
      }
    });

    for (const [state, enter] of Object.entries(STATES)) {
      test(`closes an exchange that is ${state}, however it ends`, async () => {
        for (const [ending, end] of Object.entries(ENDINGS)) {
          await withWire(engine, async (wire) => {
            await wire.begin();
            await wire.send(open(1));
            enter(wire);
            wire.near.write(frame(w.DATA, 0, 1, "x"));
            for (let turn = 0; turn < 4; turn++) await nextTurn();
            end(wire);
            wire.near.resume();
            await until(`it closes when ${ending}`, () => wire.at(0).closes === 1);
            const { exchange, ends } = wire.at(0);
            assert.deepEqual([exchange.write(join("a")), exchange.heldBytes, ends], [true, 0, 0]);
            exchange.end(0, "");
            exchange.reset();
          });
        }
      });
    }
  });
}
