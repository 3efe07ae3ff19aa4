/** The lane for clients and operators: streams, long work, and clients that don't read. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { encodeValue } from "@holdfast/library";
import { type ClientHost, ClientService } from "@holdfast/member";
import { formatAddress, streamAt } from "@holdfast/node";
import { FRAME_HEADER_BYTES, writeFrame } from "@holdfast/replica";
import type { Address } from "../src/basics/address.ts";
import { callNode } from "../src/network/client-call.ts";
import { serveClient } from "../src/network/client-lane.ts";
import { encodeHandshake, HandshakeReader } from "../src/network/handshake.ts";
import { PLAIN_TCP } from "../src/network/transport.ts";
import { systemClock } from "../src/system/clock.ts";
import { useMockedTimers } from "./mock-timers.ts";

const REQUEST = { call: "any" };
/** The servers of these tests have no secret, whatever the environment says. */
const PLAIN = { secret: "none" };
const CHUNK = new Uint8Array(256 << 10).fill(7);

/** A member that answers each request with `operate`. Timers only move when the test says so. */
async function serve(
  t: TestContext,
  operate: ClientHost["operate"],
): Promise<Address & { readonly sockets: readonly Socket[] }> {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  useMockedTimers(t);
  const host = {
    clusterId: 1,
    members: [],
    isLed: true,
    leader: undefined,
    cluster: undefined,
    operate,
  };
  const service = new ClientService(host, systemClock());
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on("error", () => {}));
    socket.once("data", (first: Buffer) => {
      const read = new HandshakeReader().push(first);
      assert.ok(read !== undefined);
      serveClient(socket, read.rest, { serve: (line) => service.serve(line, true) });
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    service.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { host: "127.0.0.1", port: (server.address() as AddressInfo).port, sockets };
}

/** Sends requests, and doesn't read. */
function deaf(t: TestContext, { host, port }: Address, requests: number): Socket {
  const socket = connect({ host, port }).on("error", () => {});
  t.after(() => socket.destroy());
  const send = (...packet: readonly unknown[]): void => {
    const payload = encodeValue(packet, { root: "packet", refusal: "", remedy: "" });
    const frame = new Uint8Array(FRAME_HEADER_BYTES + payload.length);
    writeFrame(frame, 0, payload);
    socket.write(frame);
  };
  socket.write(encodeHandshake({ lane: "client", body: new Uint8Array(0) }));
  send(0, "hello", 1, 1);
  for (let nth = 1; nth <= requests; nth++) send(nth, "operate", REQUEST);
  return socket;
}

/** The number of bytes in a stream. */
async function lengthOf(chunks: AsyncIterable<Uint8Array>): Promise<number> {
  let bytes = 0;
  for await (const chunk of chunks) bytes += chunk.length;
  return bytes;
}

test("a client that takes no more of a stream costs a few chunks of memory", async (t) => {
  let chunks = 0;
  let hasEnded = false;
  async function* endless(): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        chunks++;
        yield CHUNK;
      }
    } finally {
      hasEnded = true;
    }
  }
  const at = await serve(t, async () => endless());

  const stream = streamAt(formatAddress(at), REQUEST, PLAIN);
  for (let taken = 0; taken < 20; taken++) await stream.next();
  for (let turns = 0; turns < 1000; turns++) await turn();
  assert.ok(chunks <= 30, `${chunks} chunks were read`);

  await stream.return();
  while (!hasEnded) await turn();
});

test("a member takes no more calls from a client that doesn't read the answers", async (t) => {
  let answers = 0;
  const at = await serve(t, async () => {
    answers++;
    return CHUNK;
  });
  deaf(t, at, 100_000);
  let before = -1;
  while (answers === 0 || before !== answers) {
    before = answers;
    for (let turns = 0; turns < 1000; turns++) await turn();
  }
  const [socket] = at.sockets;
  assert.ok(socket !== undefined && socket.bytesRead < 1 << 20, `${socket?.bytesRead} bytes read`);
});

test("answers that wait for a slow client leave no listeners at its connection", async (t) => {
  let answers = 0;
  const at = await serve(t, async () => {
    answers++;
    return CHUNK;
  });
  const client = deaf(t, at, 500);
  const listeners = (): number => {
    const [socket] = at.sockets;
    return Math.max(socket?.listenerCount("close") ?? 0, socket?.listenerCount("drain") ?? 0);
  };
  while (answers < 20) await turn();
  const before = listeners();
  client.resume();
  while (answers < 500) {
    await turn();
    // Node warns of a leak from 11 on.
    assert.ok(listeners() <= 10, `${listeners()} listeners`);
  }
  assert.ok(listeners() <= before);
});

test("a member that works on an answer for minutes is alive, and the client waits", async (t) => {
  for (const isStream of [false, true]) {
    await t.test(isStream ? "a stream" : "a value", async (t) => {
      let finish: (value: unknown) => void = () => {};
      const at = await serve(t, () => new Promise((resolve) => (finish = resolve)));
      const asked = isStream
        ? lengthOf(streamAt(formatAddress(at), REQUEST, PLAIN))
        : callNode(PLAIN_TCP, formatAddress(at), REQUEST);
      const written = (): number => at.sockets[0]?.bytesWritten ?? 0;
      while (written() === 0) await turn();
      for (let passed = 0; passed < 180; passed += 5) {
        const before = written();
        t.mock.timers.tick(5000);
        while (written() === before) await turn();
      }
      finish(isStream ? Readable.from([CHUNK, CHUNK]) : "done");
      assert.deepEqual(await asked, isStream ? 2 * CHUNK.length : "done");
    });
  }
});

test("CALL_REFUSED, NOT_REACHED: a stream that fails or is cut never looks complete", async (t) => {
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield CHUNK;
    throw new Error("the disk is gone");
  }
  async function* cut(): AsyncGenerator<Uint8Array> {
    yield CHUNK;
    for (const socket of at.sockets) socket.destroy();
    await new Promise(() => {});
  }
  let stream = failing;
  const at = await serve(t, async () => stream());
  const refused = { code: "CALL_REFUSED", message: "the disk is gone" };
  await assert.rejects(lengthOf(streamAt(formatAddress(at), REQUEST, PLAIN)), refused);
  stream = cut;
  await assert.rejects(lengthOf(streamAt(formatAddress(at), REQUEST, PLAIN)), {
    code: "NOT_REACHED",
  });
});
