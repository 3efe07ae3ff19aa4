/** Bad input by gRPC fails its own call, takes bounded memory, and leaves nothing behind. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Stream, connect, constants } from "node:http2";
import { describe, test } from "node:test";
import { GrpcClient, PUT, RANGE, WATCH } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { framed } from "../src/grpc/messages.ts";
import type { ApiOptions } from "../src/open-api.ts";
import { Backlog } from "../src/rpc/backlog.ts";
import { fill, type Scene, withApi } from "./api-scene.ts";
import { FakeNode } from "./fake-node.ts";
import { join, word } from "./http2-wire.ts";
import { bytes } from "./text.ts";

const key = bytes("k");
const ALL = { kind: "range", key: bytes("\0"), rangeEnd: bytes("\0") } as const;
const A_PUT = framed(PUT[1].encode({ kind: "put", key }));
const BACKLOG_BYTES = 1 << 20;

interface Stranger extends Scene {
  readonly backlog: Backlog;
  readonly begin: (method: string, metadata?: object) => ClientHttp2Stream;
}

function create(watched: Uint8Array, watchId = 0) {
  const rest = { startRevision: 0, progressNotify: false, filters: [], prevKv: false };
  return { create: { key: watched, rangeEnd: new Uint8Array(0), watchId, ...rest } };
}

async function statusOf(stream: ClientHttp2Stream): Promise<string> {
  const [head] = await once(stream, "response");
  return `${head["grpc-status"]} ${head["grpc-message"]}`;
}

/** The stranger grants no window. Afterwards, another client is served and nothing is held. */
function withStranger(options: Partial<ApiOptions>, story: (scene: Stranger) => Promise<void>) {
  const backlog = new Backlog(BACKLOG_BYTES);
  return withApi(
    async (scene) => {
      const session = connect(scene.url, { settings: { initialWindowSize: 0 } });
      const head = { ":method": "POST", "content-type": "application/grpc" };
      const begin = (method: string, metadata = {}) =>
        session.request({ ":path": `/${method}`, ...head, ...metadata }).on("error", () => {});
      try {
        await story({ backlog, begin, ...scene });
        assert.ok(backlog.bytes <= BACKLOG_BYTES);
        await scene.grpc.call(PUT, { kind: "put", key: bytes("other") });
      } finally {
        session.destroy();
      }
      const { watchers } = scene.service.inspector;
      await eventually("nothing is left", () => backlog.bytes === 0 && watchers.size === 0);
    },
    { backlog, ...options },
  );
}

for (const options of [{ http2: "node" }, { http2: "own" }] as const) {
  describe(`gRPC on the engine "${options.http2}"`, () => {
    test("a malformed request gets a status that says why", () =>
      withStranger(options, async ({ begin, node }) => {
        const cases = [
          ["no.Such/Method", A_PUT, /^12 unknown method \/no.Such/],
          [PUT[0], join(), /^13 .*ends before its message/],
          [PUT[0], A_PUT.subarray(0, 6), /^13 .*ends before its message/],
          [PUT[0], join(A_PUT, A_PUT), /^12 .*only one request/],
          [PUT[0], join([1], word(0)), /^13 .*needs the metadata grpc-encoding/],
          [PUT[0], join([2], word(0)), /^13 .*flag can't be 2/],
          [PUT[0], join([0], word(2 ** 32 - 1)), /^8 .*larger than max/],
          [PUT[0], framed(join([255])), /^13 .*unmarshalling/],
          [WATCH[0], framed(join([255])), /^13 .*unmarshalling/],
          [WATCH[0], join([0], word(2 ** 30)), /^8 .*larger than max/],
          [WATCH[0], join([0, 0]), /^13 .*ends before its message/],
        ] as const;
        for (const [method, body, status] of cases) {
          assert.match(await statusOf(begin(method).end(body)), status);
        }
        assert.equal(node.proposals, 0);
      }));

    test("a request that never ends has a deadline", () =>
      withStranger({ ...options, stallMs: 2000 }, async ({ begin }) => {
        const own = statusOf(begin(PUT[0], { "grpc-timeout": "1m" }));
        assert.match(await own, /^4 context deadline exceeded/);
        assert.match(await statusOf(begin(PUT[0])), /^4 .*hasn't arrived in time/);
      }));

    test("the oldest half-open calls make way for new ones, even if they have sent nothing", () =>
      withStranger(options, async ({ begin }) => {
        const oldest = statusOf(begin(PUT[0]));
        for (let at = 0; at < 160; at++) begin(PUT[0]);
        assert.match(await oldest, /^8 too many large requests/);
      }));

    test("so do calls whose short answers aren't read, but not a quiet watch", () =>
      withStranger(options, async ({ begin, grpc, node }) => {
        const watch = grpc.open(WATCH);
        watch.send(create(key));
        await watch.next();
        const request = framed(RANGE[1].encode(ALL));
        let closed = 0;
        for (let at = 0; at < 160; at++)
          begin(RANGE[0])
            .end(request)
            .on("close", () => closed++);
        await eventually("some are ended", () => closed > 0);
        node.apply({ kind: "put", key });
        assert.equal((await watch.next())?.events?.length, 1);
        watch.cancel();
      }));

    test("a long range that isn't read counts with all that it holds", () =>
      withStranger(options, async ({ begin, node, backlog }) => {
        fill(node, 60, new Uint8Array(10_000));
        const sorted = framed(RANGE[1].encode({ ...ALL, sortOrder: "descend" }));
        const first = begin(RANGE[0]).end(sorted);
        await eventually("it is counted", () => backlog.bytes > 600_000);
        begin(RANGE[0]).end(sorted);
        await eventually("the first is reset", () => first.closed);
      }));

    test("requests that a stalled watch stream doesn't get to are counted", () =>
      withStranger(options, async ({ begin, backlog, service, node }) => {
        // A stream stalls at its high-water mark, which is 64 KiB from Node 22 on.
        node.apply({ kind: "put", key, value: new Uint8Array(70_000) });
        const stream = begin(WATCH[0]);
        stream.write(
          framed(WATCH[1].encode({ create: { ...create(key).create, startRevision: 2 } })),
        );
        await eventually(
          "it stalls",
          () => service.inspector.watchers.size === 1 && backlog.bytes > 0,
        );
        stream.write(framed(WATCH[1].encode(create(new Uint8Array(500_000)))));
        await eventually("it is counted", () => backlog.bytes > 500_000 && stream.bufferSize === 0);
        await new Promise((done) => stream.session?.ping(done));
        assert.ok(backlog.bytes > 500_000);
      }));

    test("large requests in flight are limited, also once they are canceled", () =>
      withStranger(options, async ({ begin, node, grpc }) => {
        let open = () => {};
        node.gate = new Promise((resolve) => {
          open = resolve;
        });
        const large = { kind: "range", key: new Uint8Array(800_000) } as const;
        for (const count of [1, 2]) {
          const stream = begin(RANGE[0]).end(framed(RANGE[1].encode(large)));
          await eventually("it runs", () => node.reads === count);
          await once(stream.destroy(), "close");
        }
        await assert.rejects(grpc.call(RANGE, large), {
          status: 8,
          message: "etcdserver: too many requests",
        });
        const small = grpc.call(RANGE, ALL);
        await eventually("a small one runs", () => node.reads === 3);
        open();
        await small;
        await grpc.call(RANGE, large);
      }));
  });
}

test("a range that is broken off to make space gets the code for exhausted resources", () =>
  withStranger({}, async ({ begin, node }) => {
    fill(node, 6, new Uint8Array(100_000));
    const descending = framed(RANGE[1].encode({ ...ALL, sortOrder: "descend" }));
    const streams = [1, 2, 3].map(() => begin(RANGE[0]).end(descending));

    await eventually("one is broken off", () => streams.some(({ closed }) => closed));

    assert.equal(
      streams.find(({ closed }) => closed)?.rstCode,
      constants.NGHTTP2_ENHANCE_YOUR_CALM,
    );
  }));

test("the long keys of watches are limited, and short ones still pass", async () => {
  await withApi(async ({ url }) => {
    const client = new GrpcClient(url);
    const stream = client.open(WATCH);
    const reasonFor = async (length: number, id: number) => {
      stream.send(create(new Uint8Array(length), id));
      return (await stream.next())?.cancelReason;
    };
    for (let id = 1; id <= 16; id++) assert.equal(await reasonFor(2 ** 21 - 32, id), "");
    assert.match((await reasonFor(1000, 17)) ?? "", /too many watches with long keys/);
    assert.equal(await reasonFor(512, 17), "");
    stream.send({ cancel: { watchId: 1 } });
    await stream.next();
    assert.equal(await reasonFor(1000, 18), "");
    client.close();
  });
});

test("many ranges of large values aren't all copied in one turn", async () => {
  const node = new FakeNode();
  const { store } = node.serve();
  node.apply({ kind: "put", key, value: new Uint8Array(1 << 20) });
  let answered = 0;
  const inFirstTurn = new Promise((resolve) => setImmediate(() => resolve(answered)));
  const read = async () => {
    const { count } = await store.reads.stream({ key }, store.contextOf({}), { bytesMax: 2 << 20 });
    answered += count;
  };
  await Promise.all(Array.from({ length: 12 }, read));
  assert.deepEqual([await inFirstTurn, answered], [8, 12]);
});
