/** Many watches on one stream of gRPC: their order, progress, and when the stream ends. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WATCH_RESPONSE, type WatchCreateRequest, type WatchResponse } from "@holdfast/kv";
import { NotCommittedError } from "@holdfast/replica";
import { GrpcClient, WATCH } from "@holdfast/server";
import { eventually, postText, RawClient } from "@holdfast/testkit";
import { Backlog } from "../src/rpc/backlog.ts";
import { fill, type Scene, withApi } from "./api-scene.ts";
import { base64, bytes } from "./text.ts";

const NONE = new Uint8Array(0);
const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
const key = bytes("k");

function create(fields: Partial<WatchCreateRequest>) {
  const rest = { startRevision: 0, progressNotify: false, filters: [], prevKv: false, watchId: 0 };
  return { create: { key, rangeEnd: NONE, ...rest, ...fields } };
}

function open({ grpc }: Scene, metadata = {}) {
  const stream = grpc.open(WATCH, metadata);
  const next = async (): Promise<WatchResponse> => (await stream.next()) ?? assert.fail("it ended");
  const ask = (asked: Parameters<typeof stream.send>[0]) => {
    stream.send(asked);
    return next();
  };
  return { stream, next, ask };
}

test("watches get ids in the order of their requests, and nothing follows a cancellation", async () => {
  await withApi(async (scene) => {
    const { stream, next, ask } = open(scene);
    const empty = { key: bytes("b"), rangeEnd: bytes("a") };
    for (const fields of [{ watchId: 1 }, {}, {}, { watchId: 1 }, empty])
      stream.send(create(fields));
    const answers: WatchResponse[] = [];
    for (let at = 0; at < 5; at++) answers.push(await next());
    assert.deepEqual(
      answers.map(({ watchId, created, cancelReason }) => [watchId, created, cancelReason]),
      [
        [1, true, ""],
        [0, true, ""],
        [2, true, ""],
        [-1, true, "mvcc: duplicate watch ID provided on the WatchStream"],
        [-1, true, "mvcc: watcher range is empty"],
      ],
    );
    stream.send({ cancel: { watchId: 77 } });
    for (const watchId of [0, 1]) assert.equal((await ask({ cancel: { watchId } })).canceled, true);
    scene.node.apply({ kind: "put", key });
    assert.equal((await next()).watchId, 2);
    assert.equal((await ask({ progress: {} })).watchId, -1);
    assert.equal((await ask(create({ watchId: 2n ** 53n + 1n }))).watchId, 2n ** 53n + 1n);
    stream.cancel();
    await eventually("no watch is left", () => scene.service.inspector.watchers.size === 0);
  });
});

test("an event is encoded once for all watchers, and once more with its previous value", async (t) => {
  await withApi(async (scene) => {
    const { node } = scene;
    const [small, large] = [bytes("small"), new Uint8Array(5000).fill(7)];
    const puts = [large, small, large, small].map(
      (value, at) => ({ kind: "put", key: bytes(`k${at}`), value }) as const,
    );
    node.apply({ kind: "txn", success: puts });
    const forms: Partial<WatchCreateRequest>[] = [
      ALL,
      { ...ALL, prevKv: true },
      { ...ALL, filters: ["nodelete"], fragment: true },
      { key: bytes("k1") },
      ALL,
    ];
    const streams = [open(scene), open(scene), open(scene)];
    for (const { ask } of streams) for (const form of forms) await ask(create(form));
    const encode = t.mock.method(WATCH_RESPONSE, "encode");
    node.apply({ kind: "txn", success: puts });
    for (const { next } of streams) {
      const missing = new Set(forms.keys());
      while (missing.size > 0) {
        const { watchId, header, events = [] } = await next();
        assert.ok(missing.delete(Number(watchId)));
        const expected = puts
          .filter((_put, at) => watchId !== 3 || at === 1)
          .map(({ value }) => [value.join(), watchId === 1 ? value.join() : undefined]);
        const got = events.map(({ kv, prevKv }) => [kv?.value.join(), prevKv?.value.join()]);
        assert.deepEqual([header?.revision, got], [3, expected]);
      }
    }
    const encoded = encode.mock.calls.flatMap((call) => call.arguments[0].events ?? []);
    assert.equal(encoded.length, 2 * puts.length);
  });
});

test("an id that the client chooses doesn't use up those that the server gives", async () => {
  await withApi(async (scene) => {
    const { ask } = open(scene);
    for (const watchId of [0, 1, 2]) await ask(create({ watchId }));
    await ask({ cancel: { watchId: 1 } });
    assert.equal((await ask(create({}))).watchId, 1);
  });
});

test("progress is reported after all events up to its revision, of every watch", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 1500, new Uint8Array(100));
    const { stream, next } = open(scene);
    for (const startRevision of [2, 700]) stream.send(create({ ...ALL, startRevision }));
    stream.send({ progress: {} });
    const last = [1, 699];
    for (;;) {
      const { watchId = 0, events = [], header } = await next();
      if (watchId === -1) {
        assert.deepEqual(last, [header?.revision, header?.revision]);
        assert.ok((header?.revision ?? 0) >= 1501);
        return;
      }
      for (const { kv } of events)
        assert.equal(kv?.modRevision, ++(last[Number(watchId)] as number));
      node.apply({ kind: "put", key });
    }
  });
});

test("there is no progress before the start of a watch", async () => {
  await withApi(
    async (scene) => {
      const { stream, ask, next } = open(scene);
      await ask(create({ startRevision: 4, progressNotify: true }));
      stream.send({ progress: {} });
      // Its notice shows that one was due for the first watch, too.
      await ask(create({ progressNotify: true }));
      assert.equal((await next()).watchId, 1);
      fill(scene.node, 2, NONE);
      let notice = await next();
      while (notice.watchId === 1) notice = await next();
      assert.deepEqual([notice.watchId, notice.header?.revision], [0, 3]);
    },
    { progressMs: 10 },
  );
});

test("a large revision is one message, or fragments for a client that asks for them", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 400, new Uint8Array(10_000));
    const [whole, parts] = [open(scene), open(scene)];
    await whole.ask(create({ ...ALL, prevKv: true }));
    await parts.ask(create({ ...ALL, prevKv: true, fragment: true }));
    node.apply({ kind: "delete-range", ...ALL });
    node.apply({ kind: "put", key });
    const { events = [], header } = await whole.next();
    assert.deepEqual([events.length, header?.revision], [400, 402]);
    assert.ok(events.every(({ prevKv }) => prevKv?.value.length === 10_000));
    const fragments = [await parts.next(), await parts.next(), await parts.next()];
    assert.deepEqual(
      fragments.map(({ fragment }) => fragment),
      [true, true, false],
    );
    assert.deepEqual(
      fragments.flatMap((one) => one.events),
      events,
    );
    for (const { next } of [whole, parts])
      assert.equal((await next()).events?.[0]?.kv?.modRevision, 403);
  });
});

test("a large revision keeps its previous values if it is compacted before it is sent", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 20, new Uint8Array(100_000));
    const { ask, next } = open(scene);
    await ask(create({ ...ALL, prevKv: true }));
    node.apply({ kind: "delete-range", ...ALL });
    node.apply({ kind: "compact", revision: 22 });
    const { events = [] } = await next();
    assert.equal(events.filter(({ prevKv }) => prevKv?.value.length === 100_000).length, 20);
  });
});

test("requests that have arrived together don't each wait for a round of events", async () => {
  await withApi(async (scene) => {
    const { stream, ask, next } = open(scene);
    await ask(create({}));
    const { turns } = scene.service.store;
    let isWriting = true;
    const writing = (async () => {
      while (isWriting) await turns.run(() => scene.node.apply({ kind: "put", key }));
    })();
    for (let at = 0; at < 100; at++) stream.send(create({ key: bytes("quiet") }));
    const revisions = new Set<number | undefined>();
    for (let created = 0; created < 100; ) {
      const response = await next();
      if (response.created !== true) continue;
      created++;
      revisions.add(response.header?.revision);
    }
    isWriting = false;
    await writing;
    assert.ok(revisions.size < 50, `${revisions.size} rounds`);
  });
});

test("the gateway sends each message as one chunk", async () => {
  await withApi(async ({ api, node }) => {
    node.apply({ kind: "put", key, value: new Uint8Array(200_000) });
    const client = new RawClient(api.address.port);
    client.write(
      postText("/v3/watch", { create_request: { key: base64("k"), start_revision: 2 } }),
    );
    await client.receives(/"events".*\n\r\n/s);
    const [, size = "", line = ""] = /\r\n(\w+)\r\n(.*"events".*\n)/.exec(client.received) ?? [];
    assert.equal(Number.parseInt(size, 16), line.length);
    assert.equal(JSON.parse(line).result.events.length, 1);
    client.leave();
  });
});

test("streams that demand a leader end without one, and all end on a removed member", async () => {
  await withApi(async (scene) => {
    const { node, url } = scene;
    const noLeader = { status: 14, message: "etcdserver: no leader" };
    const [demanding, patient] = [open(scene, { hasleader: "true" }), open(scene)];
    for (const { ask } of [demanding, patient]) await ask(create({}));
    const overHttp = () =>
      fetch(`${url}/v3/watch`, {
        method: "POST",
        headers: { "Grpc-Metadata-Hasleader": "true" },
        body: '{"create_request":{}}',
      });
    const early = await overHttp();
    node.standing.hasLeader = false;
    await assert.rejects(demanding.next(), noLeader);
    assert.match(await early.text(), /\{"error":\{"grpc_code":14,.*no leader/);
    await assert.rejects(open(scene, { hasleader: "true" }).ask(create({})), noLeader);
    assert.equal((await overHttp()).status, 503);
    assert.equal((await patient.ask({ progress: {} })).watchId, -1);
    node.standing.isOutside = true;
    await assert.rejects(patient.next(), { status: 14, message: /isn't a member/ });
  });
});

test("a watch that demands a leader and arrives during an election waits for its end", async () => {
  await withApi(async (scene) => {
    const { standing } = scene.node;
    standing.electionTimeoutMs = 10_000;
    const hasArrived = new Promise((resolve) => {
      const get = () => {
        resolve(undefined);
        return false;
      };
      Object.defineProperty(standing, "hasLeader", { get });
    });
    const response = open(scene, { hasleader: "true" }).ask(create({}));
    await hasArrived;
    Object.defineProperty(standing, "hasLeader", { value: true });
    assert.equal((await response).created, true);
  });
});

test("a member that is catching up serves a watch only after that", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    node.peekFailure = new NotCommittedError("no-leader", "?");
    let caughtUp = () => {};
    node.gate = new Promise((resolve) => {
      caughtUp = resolve;
    });
    const created = open(scene).ask(create({}));
    await eventually("it waits", () => node.reads === 1);
    node.apply({ kind: "put", key });
    caughtUp();
    assert.equal((await created).header?.revision, 2);
  });
});

test("a server that closes sends its watchers elsewhere", async () => {
  await withApi(async (scene) => {
    const { ask, next } = open(scene);
    await ask(create({}));
    const ended = assert.rejects(next(), { status: 14, message: "etcdserver: server stopped" });
    await Promise.all([scene.api.close(10_000), ended]);
  });
});

test("watchers that don't read lose their streams at the limit of memory, and others go on", async () => {
  await withApi(
    async (scene) => {
      const { node, service } = scene;
      const client = new GrpcClient(scene.url, { settings: { initialWindowSize: 1000 } });
      for (let at = 0; at < 20; at++) client.open(WATCH).send(create({}));
      await eventually("all watch", () => service.inspector.watchers.size === 20);
      node.apply({ kind: "put", key, value: new Uint8Array(300_000) });
      // Each holds the event and its encoding.
      await eventually("most are gone", () => service.inspector.watchers.size === 3);
      const { ask, next } = open(scene);
      await ask(create({ startRevision: 2 }));
      assert.equal((await next()).events?.[0]?.kv?.value.length, 300_000);
      client.close();
    },
    { backlog: new Backlog(2_000_000) },
  );
});
