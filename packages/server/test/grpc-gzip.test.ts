/** Compressed requests of gRPC. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { connect } from "node:http2";
import { describe, test } from "node:test";
import { gzipSync } from "node:zlib";
import { systemClock } from "@holdfast/node";
import { KEEP_ALIVE, PUT, RANGE } from "../src/etcd/remotes.ts";
import { Inflater } from "../src/grpc/inflater.ts";
import { framed, Inbox } from "../src/grpc/messages.ts";
import { Call } from "../src/rpc/call.ts";
import { withApi } from "./api-scene.ts";
import { bytes } from "./text.ts";

const key = bytes("k");
const A_PUT = PUT[1].encode({ kind: "put", key });

for (const http2 of ["node", "own"] as const) {
  describe(`gzip on the engine "${http2}"`, () => {
    test("a put is carried out, whether its value is small, repetitive or random", () =>
      withApi(
        async ({ url, grpc }) => {
          const random = createHash("shake128", { outputLength: 300_000 }).digest();
          for (const value of [bytes("v"), new Uint8Array(1 << 20), new Uint8Array(random)]) {
            const put = packed(PUT[1].encode({ kind: "put", key, value }));
            const { status, accepted } = await call(url, PUT[0], put);
            assert.deepEqual([status, accepted], ["0", "identity,gzip"]);
            const { kvs } = await grpc.call(RANGE, { kind: "range", key });
            assert.equal(Buffer.compare(kvs[0]?.value ?? key, value), 0);
          }
        },
        { http2 },
      ));

    test("a stream keeps the order of large, small and plain messages", () =>
      withApi(
        async ({ url }) => {
          // Field 15, which is unknown, with 2 ** 20 bytes.
          const padding = Buffer.concat([Buffer.of(0x7a, 0x80, 0x80, 0x40), Buffer.alloc(1 << 20)]);
          const ids = [1, 2, 3, 4, 5, 6];
          const requests = ids.map((id) => {
            const request = Buffer.of(8, id);
            if (id % 3 === 0) return framed(request);
            return packed(id % 3 === 1 ? Buffer.concat([request, padding]) : request);
          });
          const { status, inbox } = await call(url, KEEP_ALIVE[0], Buffer.concat(requests));
          const answered = ids.map(() => Number(KEEP_ALIVE[2].decode(inbox.take())?.id));
          assert.deepEqual([status, answered], ["0", ids]);
        },
        { http2 },
      ));

    test("a message that is too large, damaged or in another encoding fails its call", () =>
      withApi(
        async ({ url, node }) => {
          // Its end is missing, which only shows if inflating goes on beyond the limit.
          const bomb = gzipSync(Buffer.alloc(8 << 20)).subarray(0, -8);
          const cases = [
            [flagged(bomb), "gzip", /^8 .*after decompression larger than max/],
            [flagged(A_PUT), "gzip", /^13 .*failed to decompress/],
            [flagged(gzipSync(A_PUT).subarray(0, -1)), "gzip", /^13 .*failed to decompress/],
            [packed(A_PUT), "snappy", /^12 .*snappy isn't supported/],
          ] as const;
          for (const method of [PUT[0], KEEP_ALIVE[0]]) {
            for (const [body, encoding, expected] of cases) {
              const { status, text, accepted } = await call(url, method, body, encoding);
              assert.match(`${status} ${text}`, expected);
              assert.equal(accepted, "identity,gzip");
            }
          }
          assert.equal(node.proposals, 0);
          assert.equal((await call(url, PUT[0], framed(A_PUT))).status, "0");
        },
        { http2 },
      ));
  });
}

test("a small message passes large ones, and a call that ends leaves their queue", async () => {
  const inflater = new Inflater(1 << 20);
  const order: string[] = [];
  const inflate = (size: number, name: string) => {
    const metadata = { metadata: (field: string) => (field === "grpc-encoding" ? "gzip" : "") };
    const one = new Call("protobuf", { address: "" }, metadata, systemClock());
    const done = inflater.inflate(gzipSync(Buffer.alloc(size)), one).then(
      () => order.push(name),
      () => order.push(`no ${name}`),
    );
    return { done, signal: one.signal };
  };
  const all = [
    inflate(1 << 20, "a"),
    inflate(1 << 20, "b"),
    inflate(1 << 20, "c"),
    inflate(9, "d"),
  ];
  all[1]?.signal.fire();
  await Promise.all(all.map(({ done }) => done));
  assert.deepEqual(order, ["d", "no b", "a", "c"]);
});

function packed(message: Uint8Array): Uint8Array {
  return flagged(gzipSync(message));
}

function flagged(message: Uint8Array): Uint8Array {
  return framed(message).fill(1, 0, 1);
}

async function call(url: string, method: string, body: Uint8Array, encoding = "gzip") {
  const session = connect(url);
  const stream = session.request({
    ":method": "POST",
    ":path": `/${method}`,
    "content-type": "application/grpc",
    "grpc-encoding": encoding,
  });
  const fields: Record<string, string> = {};
  for (const event of ["response", "trailers"]) stream.on(event, (it) => Object.assign(fields, it));
  const inbox = new Inbox(2 ** 31);
  stream.on("data", (chunk: Buffer) => inbox.add(chunk)).end(body);
  await new Promise((closed) => stream.on("close", closed));
  session.destroy();
  const { "grpc-status": status, "grpc-message": text, "grpc-accept-encoding": accepted } = fields;
  return { status, text, accepted, inbox };
}
