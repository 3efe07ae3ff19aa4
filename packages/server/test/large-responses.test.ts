/** Large responses: consistency, memory, limits, and fairness to other requests. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientRequest, type IncomingMessage, request } from "node:http";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { test } from "node:test";
import { eventually, sleep } from "@holdfast/testkit";
import { systemHost } from "../src/system-host.ts";
import { fill, type Scene, withApi } from "./api-scene.ts";
import { base64, bytes } from "./text.ts";

const ALL = { key: base64("\0"), range_end: base64("\0") };

/** Requests all pairs and reads only the headers of the response. */
async function requestAll({
  url,
}: Scene): Promise<{ asked: ClientRequest; head: IncomingMessage }> {
  const asked = request(`${url}/v3/kv/range`, { method: "POST", agent: false });
  asked.end(JSON.stringify(ALL));
  const [head] = (await once(asked, "response")) as [IncomingMessage];
  // The connection is closed by the server or the test.
  head.on("error", () => {});
  return { asked, head };
}

async function textOf(head: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of head as AsyncIterable<Buffer>) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

test("a large response shows one revision, even if keys change while it is sent", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 50_000, new Uint8Array(200).fill(1));
    const { head } = await requestAll(scene);
    fill(node, 50_000, new Uint8Array(200).fill(2));
    const range = { key: bytes("key/1"), rangeEnd: bytes("key/3") };
    node.apply({ kind: "delete-range", ...range });
    fill(node, 60_000, new Uint8Array(0));

    const { header, kvs, count } = JSON.parse(await textOf(head)) as {
      header: { revision: string };
      kvs: { mod_revision: string; version: string }[];
      count: string;
    };
    assert.equal(header.revision, "50001");
    assert.equal(count, "50000");
    assert.equal(kvs.length, 50_000);
    assert.ok(kvs.every((pair, i) => pair.mod_revision === String(i + 2) && pair.version === "1"));
  });
});

const filled = (byte: number): Uint8Array => new Uint8Array(200).fill(byte);

function compactAll({ node }: Scene): void {
  const { store } = node.machine;
  node.apply({ kind: "compact", revision: store.revision });
  while (!store.clean(1_000_000));
}

test("a response outlasts a compaction, which frees its values once it is sent", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    const { store } = node.machine;
    fill(node, 50_000, filled(1));
    const { head } = await requestAll(scene);
    fill(node, 50_000, filled(2));
    compactAll(scene);
    const heldBytes = store.sizes.liveBytes;

    const { kvs } = JSON.parse(await textOf(head)) as { kvs: { value: string }[] };

    assert.equal(kvs.filter(({ value }) => value.startsWith("AQEB")).length, 50_000);
    await eventually("the old values are freed", () => store.sizes.liveBytes < 0.6 * heldBytes);
  });
});

test("a response that lags too far breaks off, and has nothing of a later revision", async () => {
  await withApi(async (scene) => {
    const { node } = scene;
    fill(node, 50_000, filled(1));
    const { head } = await requestAll(scene);
    fill(node, 50_000, filled(2));
    // This exceeds the 256 MB that the store keeps for readers.
    for (let round = 0; round < 260; round++) fill(node, 1, new Uint8Array(1e6));
    compactAll(scene);
    // These take the place of the first values.
    fill(node, 50_000, filled(3));

    const chunks: Buffer[] = [];
    const read = async (): Promise<void> => {
      for await (const chunk of head as AsyncIterable<Buffer>) chunks.push(chunk);
    };
    await assert.rejects(read(), { code: "ECONNRESET" });
    const text = Buffer.concat(chunks).toString();
    assert.match(text, /(AQEB){9}/);
    assert.doesNotMatch(text, /(AgIC){9}|(AwMD){9}/);
  });
});

test("clients that don't read their large responses take hardly any memory", async () => {
  await withApi(async (scene) => {
    fill(scene.node, 20, new Uint8Array(1 << 20));
    const used = (): number => process.memoryUsage().heapUsed + process.memoryUsage().external;
    const before = used();
    const readers = await Promise.all(Array.from({ length: 20 }, () => requestAll(scene)));
    // 20 answers of 28 MB.
    const added = used() - before;
    assert.ok(added < 100e6, `${added} bytes are held`);
    for (const { asked } of readers) asked.destroy();
  });
});

test("cache-11 the oldest response is broken off when all exceed their memory", async () => {
  await withApi(
    async (scene) => {
      // Each response holds three values, and is too long for the buffers of the system.
      fill(scene.node, 20, new Uint8Array(1 << 20));

      const [older, newer] = [await requestAll(scene), await requestAll(scene)];

      await assert.rejects(textOf(older.head), { code: "ECONNRESET" });
      assert.equal(JSON.parse(await textOf(newer.head)).kvs.length, 20);
    },
    { host: { ...systemHost(), responsesBytesMax: 5e6 } },
  );
});

test("a large response doesn't block the event loop", async () => {
  await withApi(async (scene) => {
    fill(scene.node, 100_000, new Uint8Array(10));
    const shares: number[] = [];
    // Take the best of several runs, as a busy machine delays everything now and then.
    while (shares.length < 5 && !shares.some((share) => share < 0.3)) {
      const delay = monitorEventLoopDelay({ resolution: 1 });
      const begun = performance.now();
      delay.enable();
      const { head } = await requestAll(scene);
      head.resume();
      await once(head, "end");
      delay.disable();
      shares.push(delay.max / 1e6 / (performance.now() - begun));
    }
    const text = `the longest block, as a share of the response time: ${shares}`;
    assert.ok(Math.min(...shares) < 0.3, text);
  });
});

test("a read whose response would be too large is rejected, with advice", async () => {
  await withApi(
    async ({ node, post }) => {
      fill(node, 1000, bytes("value"));
      const message =
        "the response would exceed 100000 bytes: use limit or range_end to request less";
      assert.deepEqual(await post("/v3/kv/range", ALL), {
        status: 400,
        body: { error: message, code: 3, message },
      });
      assert.equal((await post("/v3/kv/range", { ...ALL, limit: 500 })).status, 200);
      assert.equal((await post("/v3/kv/range", { ...ALL, count_only: true })).status, 200);
      // This limit is not for the response to a write, which can't be undone.
      const gone = await post("/v3/kv/deleterange", { ...ALL, prev_kv: true });
      assert.equal((gone.body as { prev_kvs: unknown[] }).prev_kvs.length, 1000);
    },
    { jsonResponseBytesMax: 100_000 },
  );
});

test("a transaction or deletion with too many keys in its response writes, and says so", async () => {
  await withApi(
    async ({ node, post }) => {
      fill(node, 17, new Uint8Array(1 << 20));
      const problem = "response would exceed 16777216 bytes: ask for fewer keys";
      const failure = (status: number, code: number, message: string) => ({
        status,
        body: { error: message, code, message },
      });
      const refused = failure(400, 3, `The ${problem}`);
      const applied = failure(500, 13, `The write was applied, but its ${problem}`);
      const txn = (...success: object[]) => post("/v3/kv/txn", { success });
      const all = { request_range: ALL };
      const one = { request_range: { key: base64("key/00000") } };
      const remove = { request_delete_range: { key: base64("key/00016") } };

      assert.deepEqual(await txn(all), refused);
      assert.deepEqual(await txn(one, { request_txn: { success: Array(16).fill(one) } }), refused);
      assert.equal((await txn({ request_range: { ...ALL, keys_only: true } })).status, 200);
      assert.deepEqual(await txn(all, remove), applied);
      assert.equal(node.machine.store.revision, 19);
      // Now the deletion finds nothing.
      assert.deepEqual(await txn(all, remove), refused);
      assert.equal((await txn(one, remove)).status, 200);
      const puts = Array.from({ length: 16 }, (_, at) => {
        const key = base64(`key/${String(at).padStart(5, "0")}`);
        return { request_put: { key, prev_kv: true, ignore_value: true } };
      });
      assert.equal((await txn(...puts)).status, applied.status);
      assert.equal(node.machine.store.revision, 20);
      assert.deepEqual(await post("/v3/kv/deleterange", { ...ALL, prev_kv: true }), applied);
      assert.equal(node.machine.store.sizes.dataBytes, 0);
    },
    { quotaBytes: 1 << 20 },
  );
});

test("the number of large responses in progress is limited; small ones and writes always pass", async () => {
  await withApi(async (scene) => {
    const { node, post } = scene;
    fill(node, 20, new Uint8Array(1 << 20));
    const readers = await Promise.all(Array.from({ length: 64 }, () => requestAll(scene)));

    const message =
      "too many large responses in progress: use limit or range_end to request less, or try again";
    const refused = await post("/v3/kv/range", ALL);
    assert.deepEqual(refused, { status: 429, body: { error: message, code: 8, message } });
    assert.equal((await post("/v3/kv/range", { ...ALL, keys_only: true })).status, 200);
    assert.equal((await post("/v3/kv/put", { key: base64("k"), prev_kv: true })).status, 200);

    for (const { asked } of readers) asked.destroy();
    await eventually("a large read succeeds again", async () => {
      return (await post("/v3/kv/range", ALL)).status === 200;
    });
  });
});

/** Reads the response with a pause after each megabyte. Returns the number of bytes. */
async function readSlowly(head: IncomingMessage, pauseMs: number): Promise<number> {
  let [received, pauses] = [0, 0];
  for await (const chunk of head as AsyncIterable<Buffer>) {
    received += chunk.length;
    if (received < pauses * 1e6) continue;
    pauses++;
    await sleep(pauseMs);
  }
  return received;
}

test("a client that stops reading its response is disconnected, a slow one is not", async () => {
  await withApi(
    async (scene) => {
      fill(scene.node, 20, new Uint8Array(1 << 20));
      const [stalled, slow] = await Promise.all([requestAll(scene), requestAll(scene)]);
      assert.ok((await readSlowly(slow.head, 50)) > 20e6);
      await assert.rejects(textOf(stalled.head), { code: "ECONNRESET" });
    },
    { stallMs: 1000 },
  );
});

test("a slow client is disconnected after ten times the stall limit", async () => {
  await withApi(
    async (scene) => {
      fill(scene.node, 60, new Uint8Array(1 << 20));
      const { head } = await requestAll(scene);
      await assert.rejects(readSlowly(head, 50), { code: "ECONNRESET" });
    },
    { stallMs: 200 },
  );
});
