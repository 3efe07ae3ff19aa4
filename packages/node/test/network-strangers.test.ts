/**
 * Connections that are not from valid peers are closed and don't affect anything else
 * (fault:packet-damaged, fault:stranger).
 */

import assert from "node:assert/strict";
import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { decodePacket } from "@holdfast/library";
import { FRAME_HEADER_BYTES, writeFrame } from "@holdfast/replica";
import type { NetworkReport, RejectReason } from "holdfast/replica";
import { encodeHandshake, HandshakeReader } from "../src/network/handshake.ts";
import { deliver, isConnected, type Station, station, tcpWorld, until } from "./tcp-world.ts";

interface Stranger {
  readonly socket: Socket;
  readonly closed: Promise<Buffer>;
}

/** Connects, sends `bytes`, and collects the response until the connection is closed. */
function stranger(address: string, bytes: Uint8Array): Stranger {
  const [host, port] = address.split(":");
  const socket = connect({ host, port: Number(port) });
  const answer: Buffer[] = [];
  socket.on("data", (piece: Buffer) => answer.push(piece));
  socket.on("error", () => {});
  socket.write(bytes);
  const closed = new Promise<Buffer>((resolve) => {
    socket.on("close", () => resolve(Buffer.concat(answer)));
  });
  return { socket, closed };
}

/** A hello in the format of the test receivers. */
function helloOf({ from = 2, to = 1 } = {}): Buffer {
  return encodeHandshake({ lane: "snapshot", body: Uint8Array.of(from, to) });
}

function bodyOf(answer: Buffer): readonly number[] {
  return [...(new HandshakeReader().push(answer)?.handshake.body ?? [])];
}

function frame(text: string): Buffer {
  const bytes = Buffer.alloc(FRAME_HEADER_BYTES + text.length);
  writeFrame(bytes, 0, Buffer.from(text));
  return bytes;
}

function otherVersion(): Buffer {
  const hello = helloOf();
  hello.writeUInt8(1, 8);
  return hello;
}

/**
 * Runs `visit` with a connection to node 1 of two connected nodes, and checks that they are not
 * affected and that the reason is reported.
 */
async function visitNode(
  visit: (one: Station, address: string) => Promise<void>,
  expected: RejectReason | "bad-frame",
): Promise<void> {
  const world = await tcpWorld([1, 2, 3]);
  try {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    await until(() => isConnected(one, 2) && isConnected(two, 1), "both connected");
    await deliver(two, one, 1, "before");
    await visit(one, world.addressOf(1));
    await deliver(two, one, 1, "after");
    const foreign = one.arrivals.filter(({ from, text }) => from !== 2 && text !== "good");
    assert.deepEqual(foreign, []);
    assert.ok(isConnected(two, 1) && !two.unreachable.includes(1));
    const seen = one.reports.map((report) =>
      report.kind === "rejected" ? report.why : report.kind,
    );
    assert.ok(seen.includes(expected), `reports: ${seen}`);
  } finally {
    await world.close();
  }
}

const UNANSWERED: readonly (readonly [string, RejectReason, Uint8Array])[] = [
  ["an HTTP request", "not-a-peer", Buffer.from("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")],
  ["random bytes", "not-a-peer", Uint8Array.from({ length: 5000 }, (_, i) => i * i * 37 + 11)],
  ["zeros", "not-a-peer", new Uint8Array(100_000)],
  ["a hello with a damaged byte", "damaged", helloOf().fill(9, 16, 17)],
];

for (const [what, why, bytes] of UNANSWERED) {
  test(`TcpNetwork: ${what} gets no response, only a closed connection`, async () => {
    await visitNode(async (_, address) => {
      const answer = await stranger(address, bytes).closed;
      assert.equal(answer.length, 0);
    }, why);
  });
}

const ANSWERED: readonly (readonly [string, RejectReason, Uint8Array])[] = [
  ["a dialer that the receiver rejects", "other-node", helloOf({ to: 3 })],
  ["another version", "other-version", otherVersion()],
];

for (const [what, why, bytes] of ANSWERED) {
  test(`D12 TcpNetwork: ${what} gets a response with the reason and is closed`, async () => {
    await visitNode(async (_, address) => {
      const answer = await stranger(address, bytes).closed;
      assert.ok(new HandshakeReader().push(answer) !== undefined, "the response can be decoded");
    }, why);
  });
}

test("formats-5 TcpNetwork: a client of 0.10 is told the remedy, and is closed", async () => {
  const hello = encodeHandshake({ lane: "client", body: new Uint8Array(0) }).fill(0, 10, 12);
  hello.writeUInt32LE(crc32(hello.subarray(0, -4)), hello.length - 4);
  await visitNode(async (_, address) => {
    const { rest } = new HandshakeReader().push(await stranger(address, hello).closed) ?? {};
    const [, word, why] = decodePacket(rest?.subarray(FRAME_HEADER_BYTES) ?? assert.fail()) ?? [];
    assert.equal(word, "refused");
    assert.match(`${why}`, /runs Holdfast 0\.10 or earlier: upgrade it/);
  }, "old-release");
});

test("TcpNetwork: a connection without a complete hello is closed in time", async () => {
  await visitNode(async (_, address) => {
    const half = helloOf().subarray(0, 15);
    await Promise.all([stranger(address, Buffer.alloc(0)).closed, stranger(address, half).closed]);
  }, "too-slow");
});

test("TcpNetwork: handshakesMax limits the connections without a hello", async () => {
  const world = await tcpWorld([1, 2]);
  try {
    await station(world, 1, { handshakesMax: 5, handshakeMs: 60_000 });
    const idlers = Array.from({ length: 9 }, () => stranger(world.addressOf(1), Buffer.alloc(0)));
    const closed = (): number => idlers.filter(({ socket }) => socket.closed).length;
    await until(() => closed() === 4, "four closed");
    await sleep(50);
    assert.equal(closed(), 4, "the others stay open");
    for (const { socket } of idlers) socket.destroy();
  } finally {
    await world.close();
  }
});

/** Simulates another machine. Only Linux listens on all of 127.0.0.0/8. */
const OTHER_MACHINE = process.platform === "linux" ? "127.0.0.2" : "127.0.0.1";
/** More than the 64 connections allowed without a finished handshake. */
const CROWD = 100;

/** Silent connections that reconnect as soon as they are rejected. */
class Crowd implements Disposable {
  readonly #sockets = new Set<Socket>();
  #isOver = false;

  constructor(to: string, from: string) {
    const [host, port] = to.split(":");
    for (let i = 0; i < CROWD; i++) this.#join({ host, port: Number(port), localAddress: from });
  }

  #join(where: TcpNetConnectOpts): void {
    const socket = connect(where);
    this.#sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#sockets.delete(socket);
      if (!this.#isOver) this.#join(where);
    });
  }

  [Symbol.dispose](): void {
    this.#isOver = true;
    for (const socket of this.#sockets) socket.destroy();
  }
}

for (const [where, from] of Object.entries({
  "another machine": OTHER_MACHINE,
  "the same machine": "127.0.0.1",
})) {
  test(`TcpNetwork: many silent connections from ${where} don't block a node`, async () => {
    const world = await tcpWorld([1, 2]);
    try {
      // Timeouts alone would not free a slot.
      const one = await station(world, 1, { handshakeMs: 600_000 });
      using _crowd = new Crowd(world.addressOf(1), from);
      await until(() => one.reports.some(isTooMany), "all slots are in use");
      for (const text of ["first start", "restart"]) {
        const two = await station(world, 2);
        await until(() => isConnected(two, 1), text);
        await deliver(two, one, 1, text);
        await two.network.close();
      }
    } finally {
      await world.close();
    }
  });
}

function isTooMany(report: NetworkReport): boolean {
  return report.kind === "rejected" && report.why === "too-many";
}

test("TcpNetwork: many connections from elsewhere don't displace a node with a slow hello", async (t) => {
  if (OTHER_MACHINE === "127.0.0.1") return t.skip("needs two addresses");
  const world = await tcpWorld([1, 2]);
  try {
    const one = await station(world, 1, { handshakeMs: 60_000 });
    const slow = stranger(world.addressOf(1), helloOf().subarray(0, 10));
    using _crowd = new Crowd(world.addressOf(1), OTHER_MACHINE);
    await until(() => one.reports.some(isTooMany), "all slots are in use");
    slow.socket.write(helloOf().subarray(10));
    slow.socket.write(frame("slow"));
    await until(() => one.arrivals.some(({ text }) => text === "slow"), "its packet");
    slow.socket.destroy();
  } finally {
    await world.close();
  }
});

/** Node 3 is a member but not running. A stranger uses its id and sends invalid frames. */
const BAD_STREAMS: readonly (readonly [string, Uint8Array])[] = [
  ["a frame with a wrong checksum", frame("damaged").fill(0, 18)],
  // A header of only ones has a valid checksum.
  ["a frame of 4 GiB", Buffer.alloc(FRAME_HEADER_BYTES, 0xff)],
  ["a length with a wrong checksum", Buffer.alloc(FRAME_HEADER_BYTES)],
  ["a valid frame followed by garbage", Buffer.concat([frame("good"), Buffer.alloc(64, 0xee)])],
];

for (const [what, bytes] of BAD_STREAMS) {
  test(`TcpNetwork: ${what} closes only that connection`, async () => {
    await visitNode(async (one, address) => {
      const hello = helloOf({ from: 3 });
      const answer = await stranger(address, Buffer.concat([hello, bytes])).closed;
      assert.deepEqual(bodyOf(answer), [1, 1], "accepted by member 1");
      await until(() => one.reports.some(({ kind }) => kind === "bad-frame"), "the report");
    }, "bad-frame");
  });
}

test("TcpNetwork: a frame truncated by the end of the connection is not delivered", async () => {
  const world = await tcpWorld([1, 2]);
  try {
    const one = await station(world, 1);
    const cut = Buffer.concat([helloOf(), frame("whole"), frame("cut off").subarray(0, 18)]);
    const visitor = stranger(world.addressOf(1), cut);
    await until(() => one.arrivals.length > 0, "the whole frame");
    visitor.socket.end();
    await visitor.closed;
    assert.deepEqual(one.arrivals, [{ from: 2, lane: "snapshot", text: "whole" }]);
  } finally {
    await world.close();
  }
});

test("TcpNetwork: a hundred rejected connections cause one report per second", async () => {
  const world = await tcpWorld([1, 2]);
  try {
    const one = await station(world, 1);
    const begun = performance.now();
    const visits = Array.from({ length: 100 }, () => {
      return stranger(world.addressOf(1), Buffer.from("hello?")).closed;
    });
    await Promise.all(visits);
    const reported = one.reports.filter(({ kind }) => kind === "rejected");
    const seconds = (performance.now() - begun) / 1000;
    assert.ok(reported.length > 0 && reported.length <= 4 + seconds, `${reported.length} reports`);
  } finally {
    await world.close();
  }
});
