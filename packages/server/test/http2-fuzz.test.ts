/**
 * Random and damaged frames against our engine, with a model of the windows. For a long run, set
 * `HOLDFAST_SEEDS=1000000`, and `HOLDFAST_SEED` for the first one.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Exchange } from "../src/grpc/engine.ts";
import { framed, Inbox } from "../src/grpc/messages.ts";
import { Served } from "./engine-scene.ts";
import * as w from "./http2-wire.ts";
import { Driven } from "./session-scene.ts";

const FIRST_SEED = Number(process.env["HOLDFAST_SEED"] ?? 1);
const SEEDS = Number(process.env["HOLDFAST_SEEDS"] ?? 1000);

/** Returns an integer below its argument. */
type Draw = (below: number) => number;

/** Bytes from the client, or something that the server does. */
type Step = Buffer | ((driven: Driven) => void);

const PATTERN = Buffer.alloc(400_000, "0123456789abc");
const START = w.join(w.PREFACE, w.settings([w.INITIAL_WINDOW, 20]));
const BLOCKS = [
  w.HEAD,
  w.HEAD,
  w.join([0x83, 0x86, 0x84, 0x5f], w.plain("application/grpc"), [0x40, 0x81, 0x1f, 0x81, 0x0f]),
  w.join([0x3f, 0x40], w.HEAD, w.literal("content-length", "3", 0x40)),
];

function seeded(seed: number): Draw {
  let state = Math.imul(seed, 0x9e37_79b1);
  return (below) => {
    state = (state + 0x6d2b_79f5) | 0;
    const mixed = Math.imul(state ^ (state >>> 15), 0x85eb_ca6b);
    return (Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >>> 8) % below;
  };
}

/** Writes the pattern, and sometimes acts within an event, as calls do. */
class Writer extends Served {
  written = 0;
  isEnded = false;
  isWaiting = false;

  write(length: number, isLast: boolean): void {
    if (this.isEnded) return;
    const bytes = PATTERN.subarray(this.written % 13, (this.written % 13) + length);
    this.written += length;
    this.isEnded = isLast;
    if (isLast) this.exchange.end(0, "", bytes);
    else if (!this.exchange.write(bytes)) this.isWaiting = true;
  }

  override onDrain(): void {
    super.onDrain();
    this.isWaiting = false;
    if (this.written % 3 === 0) this.write(7, this.written % 2 === 0);
  }

  override onData(bytes: Uint8Array): void {
    super.onData(bytes);
    if (bytes.length === 1) this.write(0, true);
    if (bytes.length === 2) this.exchange.reset();
  }
}

function drawSteps(draw: Draw): Step[] {
  let lastId = -1;
  const anyId = () => 1 + 2 * draw((lastId + 1) / 2);
  const size = () => (draw(300) === 0 ? draw(390_000) : draw(40));
  const amount = () =>
    [draw(30), draw(30), 500_000, 2 ** 31 - 1 - draw(70_000)][draw(draw(8) ? 3 : 4)] ?? 0;
  const act = (action: (writer: Writer) => void): Step => {
    const at = draw(8);
    return ({ served }) => served.length > 0 && action(served[at % served.length] as Writer);
  };
  const write = (length: number, isLast: boolean) => act((writer) => writer.write(length, isLast));
  const open = (): Step => {
    lastId += 2;
    const block = BLOCKS[draw(BLOCKS.length)] ?? w.HEAD;
    if (draw(4) > 0) return w.frame(w.HEADERS, w.END_HEADERS | draw(2), lastId, block);
    const cut = draw(block.length);
    const first = w.frame(w.HEADERS, w.PADDED | draw(2), lastId, [1], block.subarray(0, cut), [0]);
    return w.join(first, w.frame(w.CONTINUATION, w.END_HEADERS, lastId, block.subarray(cut)));
  };
  const common: (() => Step)[] = [
    open,
    () => w.frame(w.DATA, draw(2), anyId(), PATTERN.subarray(0, draw(9))),
    () => w.grant(anyId(), 1 + amount()),
    () => w.grant(0, 1 + amount()),
    () => w.settings([w.INITIAL_WINDOW, amount()]),
    () => write(size(), false),
    () => write(size(), draw(2) === 0),
  ];
  const rare: (() => Step)[] = [
    () => w.reset(anyId()),
    () => w.frame(w.HEADERS, w.END_HEADERS | w.END_STREAM, anyId(), [0xbe]),
    () =>
      w.frame(
        draw(11),
        draw(64),
        draw(4),
        Array.from({ length: draw(10) }, () => draw(256)),
      ),
    () => w.frame(w.PING, draw(2), 0, "shutdown"),
    () => w.settings([1 + draw(6), draw(2)]),
    () => act(({ exchange }) => exchange.reset()),
    () => act(({ exchange, written }) => exchange.setPaused(written % 2 === 0)),
    () => (driven) => driven.session.close(driven.now),
    () => (driven) => {
      driven.now += 15_000;
      driven.session.tick(driven.now);
    },
  ];
  const steps = [START, open()];
  for (let left = 2 + draw(20); left > 0; left--) {
    const choices = draw(6) === 0 ? rare : common;
    const step = choices[draw(choices.length)]?.() ?? open();
    if (typeof step !== "function" && draw(10) === 0) step[draw(step.length)] = draw(256);
    steps.push(step);
  }
  return steps;
}

/** What the client has granted, and what it has got. */
class Model {
  readonly streams = new Map<number, { granted: number; got: number; isOver: boolean }>();
  initial = 65_535;
  window = 65_535;
  hasFailed = false;
  #unread: Buffer = Buffer.alloc(0);

  stream(id: number) {
    const stream = this.streams.get(id) ?? { granted: 0, got: 0, isOver: false };
    this.streams.set(id, stream);
    return stream;
  }

  windowOf(id: number): number {
    const { granted, got } = this.stream(id);
    return Math.min(this.window, this.initial + granted - got);
  }

  sent(bytes: Buffer): void {
    const { frames, rest } = w.parse(this.#unread.length > 0 ? w.join(this.#unread, bytes) : bytes);
    this.#unread = rest;
    for (const { type, id, payload } of frames) {
      if (type === w.WINDOW && payload.length === 4) {
        const increment = payload.readUInt32BE(0) % 2 ** 31;
        if (id % 2 ** 31 === 0) this.window += increment;
        else this.stream(id % 2 ** 31).granted += increment;
      }
      for (let at = 0; type === w.SETTINGS && at + 6 <= payload.length; at += 6) {
        if (payload.readUInt16BE(at) === w.INITIAL_WINDOW)
          this.initial = payload.readUInt32BE(at + 2);
      }
    }
  }

  got(frame: w.Frame): void {
    const { type, flags, id, payload } = frame;
    assert.ok(!this.hasFailed && payload.length <= 16_384);
    if (type === w.GOAWAY) {
      assert.notEqual(w.codeOf(frame), w.INTERNAL, `${payload}`);
      this.hasFailed = w.codeOf(frame) !== 0;
    }
    if (id === 0) return;
    const stream = this.stream(id);
    assert.ok(!stream.isOver || type === w.RESET, "a frame follows the end");
    stream.isOver = type === w.RESET || (type === w.HEADERS && (flags & w.END_STREAM) !== 0);
    if (type !== w.DATA) return;
    assert.ok(payload.length <= this.windowOf(id), "more is sent than granted");
    assert.equal(
      PATTERN.compare(
        payload,
        0,
        payload.length,
        stream.got % 13,
        (stream.got % 13) + payload.length,
      ),
      0,
    );
    stream.got += payload.length;
    this.window -= payload.length;
  }
}

const idOf = (exchange: Exchange) => (exchange as Exchange & { id: number }).id;

/** Returns all that both ends have seen. With `cut`, the bytes arrive in random chunks. */
function play(steps: readonly Step[], model?: Model, cut?: Draw): string {
  const driven = new Driven((exchange) => new Writer(exchange));
  let seen = "";
  for (const step of steps) {
    if (typeof step === "function") step(driven);
    else {
      model?.sent(step === START ? step.subarray(w.PREFACE.length) : step);
      for (let at = 0, end = 0; at < step.length; at = end) {
        end = cut === undefined ? step.length : at + 1 + cut(step.length);
        driven.session.receive(step.subarray(at, end), driven.now);
      }
    }
    for (const frame of driven.read()) {
      model?.got(frame);
      seen += `${frame.type} ${frame.flags} ${frame.id} ${frame.payload.length},`;
    }
    if (driven.session.isOver) break;
  }
  const writers = driven.served as Writer[];
  for (const { exchange, written, closes, isWaiting, isEnded } of writers) {
    if (model === undefined || closes > 0) continue;
    const { got, isOver } = model.stream(idOf(exchange));
    assert.ok(!isOver && exchange.heldBytes === written - got, "an exchange has leaked");
    if (got < written)
      assert.ok(model.windowOf(idOf(exchange)) <= 0, "it stalls with open windows");
    else assert.ok(!isWaiting && !isEnded, "an event is missing");
  }
  driven.session.destroy();
  driven.read();
  for (const { exchange, closes, ends, drains, body } of writers) {
    assert.ok(closes === 1 && exchange.heldBytes === 0, "an exchange outlives its connection");
    seen += `${exchange.path} ${ends} ${drains} ${body},`;
  }
  return seen;
}

test("any frames, cut anywhere, get the same answer within the windows, and leak nothing", () => {
  let failed = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      const draw = seeded(seed);
      const steps = drawSteps(draw);
      const model = new Model();
      assert.equal(play(steps, model), play(steps, undefined, draw));
      if (model.hasFailed) failed++;
    } catch (cause) {
      throw new Error(`Seed ${seed}: ${cause}`, { cause });
    }
  }
  assert.ok(
    SEEDS < 100 || (failed > SEEDS / 5 && failed < (SEEDS * 4) / 5),
    `${failed} have failed`,
  );
});

test("messages of gRPC may be cut anywhere", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const draw = seeded(seed);
    const sent = Array.from({ length: 5 }, () =>
      PATTERN.subarray(draw(13), 12 + draw(draw(2) ? 3 : 300)),
    );
    const bytes = w.join(...sent.map((message) => framed(message)));
    const inbox = new Inbox(1000);
    const taken: Uint8Array[] = [];
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + 1 + draw(draw(2) ? 4 : 200);
      inbox.add(bytes.subarray(at, end));
      while (inbox.hasMessage && (end >= bytes.length || draw(2))) taken.push(inbox.take());
    }
    assert.deepEqual(
      [taken.map((one) => Buffer.from(one)), inbox.bytes],
      [sent, 0],
      `seed ${seed}`,
    );
  }
});
