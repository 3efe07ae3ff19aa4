/** Keys and leases by gRPC, with the codes and texts that clients of etcd look for. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { RANGE_RESPONSE } from "@holdfast/kv";
import { NotCommittedError, OutcomeUnknownError } from "@holdfast/replica";
import { KEEP_ALIVE, PUT, RANGE, TXN } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { framed, PREFIX_BYTES } from "../src/grpc/messages.ts";
import { fill, withApi } from "./api-scene.ts";
import { base64, bytes, text } from "./text.ts";

const ALL = { kind: "range", key: bytes("\0"), rangeEnd: bytes("\0") } as const;
const key = bytes("k");

test("gRPC and the gateway share a port and a store", async () => {
  await withApi(async ({ grpc, post }) => {
    const { header } = await grpc.call(PUT, { kind: "put", key, value: bytes("v") });
    assert.deepEqual(header, { clusterId: 5, memberId: 2, revision: 2, raftTerm: 4 });
    for (const prefix of ["/v3", "/v3beta"]) {
      // With a line break, as the program `base64` writes them.
      const { body } = await post(`${prefix}/kv/range`, { key: "a\r\nw==\n" });
      assert.equal((body as { kvs: { value: string }[] }).kvs[0]?.value, base64("v"));
    }
    await assert.rejects(grpc.call(RANGE, { ...ALL, revision: 9 }), {
      status: 11,
      message: "etcdserver: mvcc: required revision is a future revision",
    });
    await assert.rejects(grpc.call(["etcdserverpb.KV/RangeStream", RANGE[1], RANGE[2]], ALL), {
      status: 12,
    });
  });
});

test("a request goes into the log as it has arrived, unless it has unknown fields", async (t) => {
  await withApi(async ({ grpc, node }) => {
    const propose = t.mock.method(node, "propose");
    const logged = async (...request: number[]) => {
      await grpc.call([PUT[0], { encode: () => Uint8Array.from(request) }, PUT[2]], {});
      return [...(propose.mock.calls.at(-1)?.arguments[0] ?? [])].slice("_store_".length);
    };
    const [keyField, valueField] = [
      [0x0a, 1, 107],
      [0x12, 1, 118],
    ];
    assert.deepEqual(await logged(...valueField, ...keyField), [...valueField, ...keyField]);
    assert.deepEqual(await logged(...valueField, 0x78, 1, ...keyField), [
      ...keyField,
      ...valueField,
    ]);
  });
});

test("a long range arrives whole, also beyond the limit of the gateway", async () => {
  await withApi(
    async ({ node, grpc, service }) => {
      fill(node, 300, new Uint8Array(700));
      // Each size of a number and of a length, which must be known before they are encoded.
      for (const [at, id] of [1n, 2n ** 40n, 2n ** 63n - 1n, -5n].entries()) {
        node.apply({ kind: "lease-grant", id, ttl: 60 });
        const value = new Uint8Array([0, 127, 128, 70_000][at] ?? 0);
        node.apply({ kind: "put", key: bytes(`leased/${at}`), value, lease: id });
      }
      for (const request of [
        ALL,
        { ...ALL, limit: 200 },
        { ...ALL, sortOrder: "descend" as const },
      ]) {
        const { kvs, more, count } = await grpc.call(RANGE, request);
        assert.deepEqual({ kvs, more, count }, { ...service.store.local.range(request) });
      }
    },
    { jsonResponseBytesMax: 1000 },
  );
});

for (const http2 of ["own", "node"] as const) {
  test(`ranges that are sent together keep their bytes, with the engine ${http2}`, async () => {
    await withApi(
      async ({ node, service, grpc }) => {
        for (let nth = 0; nth < 4000; nth++) {
          const value = Buffer.alloc(nth < 1000 ? 2000 : 3, nth);
          node.apply({ kind: "put", key: bytes(`key/${10_000 + nth}`), value });
        }
        // Some parts find only deleted keys, and the last ones are too small to wait for a drain.
        node.apply({ kind: "delete-range", key: bytes("key/11000"), rangeEnd: bytes("key/13100") });
        const found = node.machine.store.range(ALL);
        assert.ok("kvs" in found);
        const header = service.headerAt(node.machine.store.revision);
        const wanted = Buffer.concat([
          RANGE_RESPONSE.encode({ kind: "range", header, kvs: [], more: false, count: 1900 }),
          RANGE_RESPONSE.encode({ kind: "range", kvs: found.kvs, more: false, count: 0 }),
        ]);
        const raw = { decode: (all: Uint8Array) => ({ all }) };

        const calls = Array.from({ length: 4 }, () => grpc.call([RANGE[0], RANGE[1], raw], ALL));

        for (const { all } of await Promise.all(calls)) assert.ok(wanted.equals(all));
      },
      { http2 },
    );
  });
}

test("a part of a range isn't overwritten while node:http2 still has to send it", async () => {
  await withApi(
    async ({ node, url }) => {
      const put = (nth: number) => node.apply({ kind: "put", key: bytes(`key/${10_000 + nth}`) });
      for (let nth = 0; nth < 5000; nth++) put(nth);
      const request = { ...ALL, minModRevision: node.machine.store.revision + 1 };
      for (let nth = 0; nth < 5000; nth += 20) put(nth);
      // The filter makes the parts so small that several of them wait for this window.
      const session = connect(url, { settings: { initialWindowSize: 50 } });
      await once(session, "localSettings");
      const headers = { ":method": "POST", ":path": `/${RANGE[0]}` };
      const stream = session.request({ ...headers, "content-type": "application/grpc" });

      stream.end(framed(RANGE[1].encode(request)));

      const body = await buffer(stream).finally(() => session.destroy());
      const { kvs } = RANGE_RESPONSE.decode(body, PREFIX_BYTES) ?? assert.fail("no message");
      const keys = Array.from({ length: 250 }, (_, nth) => `key/${10_000 + 20 * nth}`);
      assert.deepEqual(
        kvs.map((kv) => text(kv.key)),
        keys,
      );
    },
    { http2: "node" },
  );
});

test("a write of more than 1.5 MiB is refused with etcd's text, and fails alone", async () => {
  await withApi(async ({ grpc, post, node }) => {
    const put = (size: number) => grpc.call(PUT, { kind: "put", key, value: new Uint8Array(size) });
    const message = "etcdserver: request is too large";
    await assert.rejects(put(1_600_000), { status: 3, message });
    await assert.rejects(put(3_000_000), { status: 8, message: /larger than max/ });
    const value = Buffer.alloc(1_600_000).toString("base64");
    const { status, body } = await post("/v3/kv/put", { key: base64("k"), value });
    assert.deepEqual([status, body], [400, { error: message, message, code: 3 }]);
    assert.equal(node.proposals, 0);
    await put(1_500_000);
  });
});

test("a transaction that only reads writes no entry, and needs no leader if it is serializable", async () => {
  await withApi(async ({ grpc, node }) => {
    node.apply({ kind: "put", key, value: bytes("v") });
    const compare = [{ key, result: "equal", target: "version", operand: 1 } as const];
    const read = (serializable: boolean) =>
      grpc.call(TXN, {
        kind: "txn",
        compare,
        success: [{ kind: "txn", success: [{ kind: "range", key, serializable }] }],
      });
    const answer = await read(false);
    assert.equal(answer.succeeded, true);
    assert.deepEqual([node.proposals, node.reads], [0, 1]);
    node.failure = new NotCommittedError("no-leader", "?");
    assert.deepEqual(await read(true), answer);
    await assert.rejects(read(false), { status: 14, message: "etcdserver: no leader" });
  });
});

test("a write that times out has etcd's text, whether or not it may be applied", async () => {
  await withApi(
    async ({ grpc, node }) => {
      const timesOut = () =>
        assert.rejects(grpc.call(PUT, { kind: "put", key }), {
          status: 14,
          message: "etcdserver: request timed out",
        });
      node.failure = new OutcomeUnknownError("timeout", "?");
      await timesOut();
      node.failure = new NotCommittedError("superseded", "?");
      // On a slow machine, the time may be over after the first proposal.
      await eventually("one that was superseded is proposed again", async () => {
        const before = node.proposals;
        await timesOut();
        return node.proposals > before + 1;
      });
    },
    { requestTimeoutMs: 200 },
  );
});

test("renewals on one stream run side by side, and are answered in order", async () => {
  await withApi(async ({ grpc, node, url }) => {
    node.apply({ kind: "lease-grant", id: 2n, ttl: 60 });
    let open = () => {};
    node.gate = new Promise((resolve) => {
      open = resolve;
    });
    const stream = grpc.open(KEEP_ALIVE);
    for (const id of [1n, 2n, 3n]) stream.send({ kind: "lease-keep-alive", id });
    stream.end();
    await eventually("all are proposed", () => node.proposals === 3);
    open();
    const answers: string[] = [];
    for await (const { id, ttl } of stream) answers.push(`${id}: ${ttl}`);
    assert.deepEqual(answers, ["1: 0", "2: 60", "3: 0"]);

    const body = '{"ID":1, "x":"}\\"{"}\n{"ID":"2"}';
    const text = await (await fetch(`${url}/v3/lease/keepalive`, { method: "POST", body })).text();
    const lines = text.trim().split("\n");
    assert.deepEqual(
      lines.map((line) => JSON.parse(line).result.TTL),
      [undefined, "60"],
    );
  });
});
