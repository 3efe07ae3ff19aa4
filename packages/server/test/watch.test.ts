/** Watches over HTTP: nothing is lost, and neither clients nor servers leave anything behind. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { test } from "node:test";
import type { StorePage } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { fill, type Scene, withApi } from "./api-scene.ts";
import { LineReader } from "./line-reader.ts";
import { base64, bytes } from "./text.ts";

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
const ALL_JSON = { key: base64("\0"), range_end: base64("\0") };

interface Line {
  readonly result: {
    readonly header: { readonly revision: string };
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly events?: readonly {
      readonly type?: string;
      readonly kv: { readonly key: string; readonly mod_revision: string; readonly value?: string };
    }[];
  };
}

async function watch({ url }: Scene, fields: object): Promise<LineReader> {
  const reader = await LineReader.open(`${url}/v3/watch`, { create_request: fields });
  const [first] = (await reader.take(1)) as Line[];
  assert.equal(first?.result.created, true);
  return reader;
}

async function nextLine(reader: LineReader): Promise<Line["result"]> {
  const [line] = (await reader.take(1)) as Line[];
  assert.ok(line);
  return line.result;
}

test("a watch reports each change once, from any revision on", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 5000, bytes("old"));
    const reader = await watch(scene, { ...ALL_JSON, start_revision: 1001 });
    fill(node, 2000, bytes("new"));
    const seen: number[] = [];
    while (seen.at(-1) !== 7001) {
      const { events = [], header } = await nextLine(reader);
      seen.push(...events.map(({ kv }) => Number(kv.mod_revision)));
      // etcd3 for Node resumes after the header's revision, which must not be ahead of the events.
      assert.equal(Number(header.revision), seen.at(-1));
    }
    assert.deepEqual(
      seen,
      Array.from({ length: 6001 }, (_, at) => 1001 + at),
    );
    reader.leave();
  });
});

test("the changes of one revision are in one message, however many they are", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 10_000, new Uint8Array(200));
    const reader = await watch(scene, { ...ALL_JSON, prev_kv: true });
    node.apply({ kind: "delete-range", ...ALL });
    const { events = [], header } = await nextLine(reader);
    assert.equal(events.length, 10_000);
    assert.equal(header.revision, "10002");
    assert.ok(events.every(({ type, kv }) => type === "DELETE" && kv.mod_revision === "10002"));
    reader.leave();
  });
});

test("a client that reads nothing takes hardly any memory, and misses nothing", async () => {
  await withApi(async (scene) => {
    const { node, url } = scene;
    const asked = request(`${url}/v3/watch`, { method: "POST", agent: false });
    asked.end(JSON.stringify({ create_request: { key: base64("k") } }));
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    // With a buffer for each put, the result would depend on when V8 collects them.
    const value = new Uint8Array(1 << 20);
    const before = process.memoryUsage().arrayBuffers;
    for (let at = 0; at < 60; at++) {
      node.apply({ kind: "put", key: bytes("k"), value: value.fill(at) });
    }
    const added = process.memoryUsage().arrayBuffers - before;
    // The history is in the store anyway.
    assert.ok(added < 90e6, `${added} bytes are held`);
    let text = "";
    for await (const chunk of response as AsyncIterable<Buffer>) {
      // Without most of the values.
      text += chunk.toString("latin1").replaceAll(/\w{100,}/g, "");
      if (text.includes('"mod_revision":"61"') && text.endsWith("\n")) break;
    }
    const revisions = [...text.matchAll(/"mod_revision":"(\d+)"/g)].map(([, each]) => Number(each));
    assert.deepEqual(
      revisions,
      Array.from({ length: 60 }, (_, at) => at + 2),
    );
  });
});

test("a watch whose history is compacted says so, and ends", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 10, bytes("x"));
    node.apply({ kind: "compact", revision: 8 });
    const reader = await watch(scene, { ...ALL_JSON, start_revision: 3 });
    const { canceled, compact_revision: compacted } = await nextLine(reader);
    assert.deepEqual([canceled, compacted], [true, "8"]);
    await eventually("the end", () => reader.isClosed);
  });
});

test("a quiet watch with progress_notify says up to where nothing is missing", async () => {
  await withApi(
    async (scene) => {
      const reader = await watch(scene, { key: base64("k"), progress_notify: true });
      for (const revision of ["2", "3"]) {
        scene.node.apply({ kind: "put", key: bytes("other"), value: bytes("") });
        let line = await nextLine(reader);
        while (line.header.revision < revision) line = await nextLine(reader);
        assert.deepEqual([line.header.revision, line.events], [revision, undefined]);
      }
      reader.leave();
    },
    { progressMs: 10 },
  );
});

test("a client that leaves frees its watch, and a server that closes ends all", async () => {
  await withApi(async (scene) => {
    const { api, service } = scene;
    const [one, other] = [await watch(scene, ALL_JSON), await watch(scene, ALL_JSON)];
    assert.equal(service.inspector.watchers.size, 2);
    one.leave();
    await eventually("one is left", () => service.inspector.watchers.size === 1);
    assert.equal(other.isClosed, false);
    await api.close(100);
    await eventually("the end", () => other.isClosed && service.inspector.watchers.size === 0);
    assert.match(JSON.stringify(other.lines), /^\[\{"error":.*server stopped/);
  });
});

test("watches can't take all connections", async () => {
  await withApi(
    async (scene) => {
      const { url, post } = scene;
      const readers = [await watch(scene, ALL_JSON), await watch(scene, ALL_JSON)];
      const refused = await post("/v3/watch", { create_request: ALL_JSON });
      assert.equal(refused.status, 429);
      assert.equal((await fetch(`${url}/status`)).status, 200);
      for (const reader of readers) reader.leave();
      await eventually("a place is free", () => scene.service.inspector.watchers.size === 0);
      (await watch(scene, ALL_JSON)).leave();
    },
    { connectionsMax: 4 },
  );
});

test("GET /store shows leases with their keys, and watches", async () => {
  await withApi(async (scene) => {
    const { node, url } = scene;
    node.apply({ kind: "lease-grant", id: 0xabcn, ttl: 60 });
    node.apply({ kind: "lease-grant", id: -2n, ttl: 30 });
    for (let at = 0; at < 12; at++) {
      node.apply({ kind: "put", key: bytes(`lock/${String(at).padStart(2, "0")}`), lease: 0xabcn });
    }
    const reader = await watch(scene, { ...ALL_JSON, start_revision: 1 });
    await nextLine(reader);
    const page = (await (await fetch(`${url}/store`)).json()) as StorePage;
    const { leases, watchers, historyBytes, locks, maps, schedules, machines, ...counts } = page;
    assert.deepEqual([locks?.count, maps?.count, schedules?.count, machines?.length], [0, 0, 0, 1]);
    assert.deepEqual(counts, {
      revision: 13,
      compactedRevision: -1,
      leaseCount: 2,
      jobLeaseCount: 0,
      problems: [],
      watcherCount: 1,
    });
    assert.ok(historyBytes > 0);
    assert.deepEqual(
      leases.map(({ id, ttlSeconds, keyCount, keys }) => [id, ttlSeconds, keyCount, keys.length]),
      [
        ["-000000000000002", 30, 0, 0],
        ["0000000000000abc", 60, 12, 10],
      ],
    );
    assert.deepEqual(leases[1]?.keys[1], { key: base64("lock/01"), createRevision: 3 });
    const { client, ...watcher } = watchers[0] ?? assert.fail();
    assert.deepEqual(watcher, { key: "AA==", rangeEnd: "AA==", events: 12, behind: 0 });
    assert.match(client, /^127\.0\.0\.1:\d+$/);
    reader.leave();
  });
});
