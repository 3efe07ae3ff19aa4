/** The HTTP API over a fake node: JSON forms, errors, limits and close. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { test } from "node:test";
import type { StatusPage } from "@holdfast/node";
import type { PackingMachine } from "@holdfast/replica";
import { NotCommittedError, OutcomeUnknownError, ResultLostError } from "@holdfast/replica";
import type { PeerStats } from "holdfast/replica";
import { openApi } from "../src/open-api.ts";
import { fill, withApi } from "./api-scene.ts";
import { FakeNode } from "./fake-node.ts";
import { base64 } from "./text.ts";

function header(revision: number): object {
  return { cluster_id: "5", member_id: "2", revision: String(revision), raft_term: "4" };
}

test("put, range and deleterange use etcd's JSON: base64, numbers as strings, zero values omitted", async () => {
  await withApi(async ({ post }) => {
    const put = await post("/v3/kv/put", { key: base64("foo"), value: base64("bar") });
    assert.deepEqual(put, { status: 200, body: { header: header(2) } });

    const range = await post("/v3/kv/range", { key: base64("foo") });
    const foo = {
      key: base64("foo"),
      create_revision: "2",
      mod_revision: "2",
      version: "1",
      value: base64("bar"),
    };
    assert.deepEqual(range.body, { header: header(2), kvs: [foo], count: "1" });

    const again = await post("/v3/kv/put", { key: base64("foo"), value: "", prev_kv: true });
    assert.deepEqual(again.body, { header: header(3), prev_kv: foo });

    const gone = await post("/v3/kv/deleterange", { key: base64("foo"), prevKv: true });
    const { value: _value, ...empty } = { ...foo, mod_revision: "3", version: "2" };
    assert.deepEqual(gone.body, { header: header(4), deleted: "1", prev_kvs: [empty] });

    const nothing = await post("/v3/kv/deleterange", { key: base64("foo") });
    assert.deepEqual(nothing.body, { header: header(4) });
    assert.deepEqual((await post("/v3/kv/range", { key: base64("foo") })).body, {
      header: header(4),
    });
  });
});

test("range accepts camel case, numbers as strings and unknown fields, and supports paging", async () => {
  await withApi(async ({ post }) => {
    for (const key of ["a", "b", "c"]) await post("/v3/kv/put", { key: base64(key) });
    const page = await post("/v3/kv/range", {
      key: base64("\0"),
      rangeEnd: base64("\0"),
      limit: "2",
      keys_only: true,
      something_new: { x: 1 },
      sort_order: "NONE",
      revision: 0,
      lease: null,
    });
    const kvs = ["a", "b"].map((key, i) => ({
      key: base64(key),
      create_revision: String(i + 2),
      mod_revision: String(i + 2),
      version: "1",
    }));
    assert.deepEqual(page.body, { header: header(4), kvs, more: true, count: "3" });

    const count = await post("/v3/kv/range", {
      key: base64("a"),
      range_end: base64("c"),
      count_only: true,
    });
    assert.deepEqual(count.body, { header: header(4), count: "2" });
  });
});

test("invalid requests get a status, a gRPC code and a message that names the problem", async () => {
  await withApi(async ({ post, url }) => {
    const key = base64("k");
    const cases: [string, unknown, number, number, RegExp][] = [
      ["/v3/kv/put", { key: 5 }, 400, 3, /^Field key must be base64 text$/],
      ["/v3/kv/put", {}, 400, 3, /^etcdserver: key is not provided$/],
      ["/v3/kv/put", "", 400, 3, /^etcdserver: key is not provided$/],
      ["/v3/kv/put", "{", 400, 3, /^The message must be valid JSON$/],
      ["/v3/kv/put", "[1]", 400, 3, /^The message must be an object$/],
      [
        "/v3/kv/range",
        { key, limit: "many" },
        400,
        3,
        /^Field limit must be a whole number of 64 bits$/,
      ],
      [
        "/v3/kv/range",
        { key, keys_only: "yes" },
        400,
        3,
        /^Field keys_only must be true or false$/,
      ],
      ["/v3/kv/range", { key, revision: 5 }, 400, 11, /^etcdserver: mvcc: .* future revision$/],
      ["/v3/kv/range", { key, sort_order: 3 }, 400, 3, /^etcdserver: invalid sort option$/],
      ["/v3/kv/put", { key, lease: "1" }, 404, 5, /^etcdserver: requested lease not found$/],
      ["/v3/kv/nothing", {}, 404, 5, /^no such path: \/v3\/kv\/nothing$/],
      ["/health", {}, 405, 12, /^\/health supports GET, not POST$/],
    ];
    for (const [path, body, status, code, message] of cases) {
      const answer = await post(path, body);
      const name = `${path} ${JSON.stringify(body)}`;
      assert.equal(answer.status, status, name);
      if (status === 200) continue;
      const error = answer.body as { error: string; code: number; message: string };
      assert.equal(error.code, code, name);
      assert.match(error.message, message, name);
      assert.equal(error.error, error.message, name);
    }
    const wrongMethod = await fetch(`${url}/v3/kv/put`);
    assert.equal(wrongMethod.status, 405);
    assert.equal(wrongMethod.headers.get("allow"), "POST");
    assert.equal(wrongMethod.headers.get("access-control-allow-origin"), null);
  });
});

test("a method without fields takes any JSON object or no body, as in etcd", async () => {
  await withApi(async ({ post }) => {
    for (const path of ["/v3/lease/leases", "/v3/maintenance/status"]) {
      for (const body of ["", "{}", "null", '{"unknown":1}']) {
        assert.equal((await post(path, body)).status, 200, body);
      }
      for (const body of ["[]", "x"]) assert.equal((await post(path, body)).status, 400, body);
    }
  });
});

test("the response says whether a write certainly failed or its outcome is unknown", async () => {
  const cases: [Error, number, number, RegExp][] = [
    [new NotCommittedError("no-leader", "?"), 503, 14, /^etcdserver: no leader$/],
    [new NotCommittedError("overloaded", "?"), 429, 8, /^etcdserver: too many requests$/],
    [new NotCommittedError("too-large", "?"), 400, 3, /^etcdserver: request is too large$/],
    [new NotCommittedError("superseded", "?"), 503, 14, /^etcdserver: not applied: superseded$/],
    [new NotCommittedError("closed", "?"), 503, 14, /^etcdserver: server stopped$/],
    [new OutcomeUnknownError("timeout", "?"), 504, 4, /outcome is unknown/],
    [new ResultLostError({ index: 5, term: 1 }), 500, 13, /the write was applied/],
    [new Error("boom"), 500, 13, /^internal error: boom$/],
  ];
  // A server for each, as the next call would share the pause after a retryable failure.
  for (const [failure, status, code, message] of cases) {
    await withApi(
      async ({ node, post }) => {
        node.failure = failure;
        const answer = await post("/v3/kv/put", { key: base64("k") });
        const error = answer.body as { code: number; message: string };
        assert.deepEqual([answer.status, error.code], [status, code], failure.message);
        assert.match(error.message, message);
        assert.equal(node.machine.store.revision, 1);
      },
      { requestTimeoutMs: 200 },
    );
  }
});

test("range asks the leader unless it is serializable, which works without one", async () => {
  await withApi(async ({ node, post }) => {
    await post("/v3/kv/put", { key: base64("k") });
    await post("/v3/kv/range", { key: base64("k") });
    assert.deepEqual([node.proposals, node.reads], [1, 1]);

    node.failure = new NotCommittedError("no-leader", "?");
    assert.equal((await post("/v3/kv/range", { key: base64("k") })).status, 503);
    const stale = await post("/v3/kv/range", { key: base64("k"), serializable: true });
    assert.equal(stale.status, 200);
    assert.deepEqual([node.proposals, node.reads], [1, 2]);
  });
});

test("a serializable range fails with 503 and the reason while the node has no state to show", async () => {
  await withApi(async ({ node, post }) => {
    node.peekFailure = new NotCommittedError("no-leader", "This member has not caught up");
    const { status, body } = await post("/v3/kv/range", { key: base64("k"), serializable: true });
    assert.equal(status, 503);
    assert.equal((body as { message: string }).message, "This member has not caught up");
  });
});

test("a body over the limit is rejected with 400 and the connection stays open", async () => {
  await withApi(
    async ({ post, node }) => {
      const answer = await post("/v3/kv/put", { key: base64("k"), value: "A".repeat(2000) });
      assert.equal(answer.status, 400);
      assert.equal((answer.body as { code: number }).code, 3);
      assert.equal(node.proposals, 0);
      assert.equal((await post("/v3/kv/put", { key: base64("k") })).status, 200);
    },
    { bodyBytesMax: 1000 },
  );
});

test("the routes of jobs say that there is no leader, as those of keys do", async () => {
  await withApi(async ({ node, post }) => {
    node.failure = new NotCommittedError("no-leader", "?");
    for (const call of ["run", "history", "retry", "pause"]) {
      const { status, body } = await post(`/jobs/${call}`, { name: "report" });
      assert.deepEqual([status, Object(body).message], [503, "etcdserver: no leader"], call);
    }
  });
});

test("health is 200 while the node is ready, otherwise 503 with the reason", async () => {
  await withApi(async ({ node, url }) => {
    const health = async (): Promise<[number, unknown]> => {
      const response = await fetch(`${url}/health`);
      return [response.status, await response.json()];
    };
    assert.deepEqual(await health(), [200, { health: "true" }]);
    node.statusOverrides = { trouble: "knows no leader" };
    const reason = "Member 2 knows no leader.";
    assert.deepEqual(await health(), [503, { health: "false", reason }]);
  });
});

test("status shows everything about the node that the live page needs", async () => {
  await withApi(async ({ node, url }) => {
    const peer = { id: 1, match: 7, next: 8, flow: "stream", heardMsAgo: 12 } as const;
    const snapshotFailure = "No snapshot at index 7: disk full";
    node.statusOverrides = {
      peers: [peer],
      traffic: [trafficOf(3, null), trafficOf(1, 0.25234)],
      trouble: "reaches no majority",
      snapshotFailure,
      usesPacks: true,
      snapshotProgress: { kind: "receiving", index: 20, share: 0.5 },
    };
    node.runs = [
      { first: 4, term: 2 },
      { first: 6, term: 4 },
    ];
    node.history.observe({ kind: "became-leader", term: 4, lastIndex: 5 });
    const page = (await (await fetch(`${url}/status?x=1`)).json()) as StatusPage;
    const { commits, ...status } = page;
    // A second may end meanwhile, but nothing was committed.
    assert.ok(commits.every(({ count }) => count === 0));
    assert.deepEqual(status, {
      id: 2,
      clusterId: 5,
      peerAddress: "",
      members: [],
      machine: { version: 0, running: 0, problems: [] },
      state: "running",
      trouble: "Member 2 reaches no majority.",
      snapshotFailure,
      explanation: ["Member 2 reaches no majority."],
      role: "leader",
      term: 4,
      leader: 2,
      upMs: 1235,
      commit: 7,
      applied: 7,
      log: {
        first: 4,
        last: 9,
        durable: 8,
        bytes: 100,
        runs: [
          { first: 4, term: 2, leader: 0 },
          { first: 6, term: 4, leader: 2 },
        ],
      },
      snapshot: { index: 3, bytes: 50 },
      usesPacks: true,
      snapshotProgress: { kind: "receiving", index: 20, share: 0.5 },
      store: {
        revision: 1,
        compactedRevision: -1,
        keys: 0,
        historyBytes: 0,
        leases: 0,
        watchers: 0,
      },
      peers: [
        { ...peer, roundTripMs: 0.252 },
        { id: 3, roundTripMs: null },
      ],
    });
    node.statusOverrides = { snapshotIndex: 0 };
    const fresh = (await (await fetch(`${url}/status`)).json()) as { snapshot: unknown };
    assert.equal(fresh.snapshot, null);
  });
});

test("metrics are text for Prometheus", async () => {
  await withApi(async ({ node, url }) => {
    const response = await fetch(`${url}/metrics`);
    assert.equal(response.headers.get("content-type"), "text/plain; version=0.0.4; charset=utf-8");
    assert.ok((await response.text()).startsWith(node.metrics()));
  });
});

function trafficOf(peer: number, roundTripMs: number | null): PeerStats {
  return { peer, roundTripMs } as PeerStats;
}

test("status shows how much of the store is in the snapshot being taken", async () => {
  await withApi(async ({ node, url }) => {
    fill(node, 10, new Uint8Array(20_000));
    node.statusOverrides = { snapshotProgress: { kind: "taking", index: 7 } };
    const shares: number[] = [];
    const { saveWithPacks } = node.member.combined as PackingMachine;
    const fail = () => assert.fail("a small store has no packs");
    const noFiles = { has: () => false, write: fail, atEnd: fail, keepDamaged: fail };
    for await (const _chunk of saveWithPacks?.(() => {}, noFiles) ?? []) {
      const page = (await (await fetch(`${url}/status`)).json()) as StatusPage;
      shares.push(Math.round((page.snapshotProgress?.share ?? -1) * 10) / 10);
    }
    // Chunks of 64 KiB, so four pairs in each. Others have no pairs.
    assert.deepEqual([...new Set(shares)], [0, 0.4, 0.8, 1]);
  });
});

test("a web page of another origin can't write, one of the same origin can", async () => {
  await withApi(async ({ url, node }) => {
    const body = JSON.stringify({ key: base64("k") });
    const post = async (origin: string): Promise<number> => {
      const { status } = await fetch(`${url}/v3/kv/put`, {
        method: "POST",
        body,
        headers: { origin },
      });
      return status;
    };
    assert.equal(await post("http://evil.example"), 403);
    assert.equal(await post("null"), 403);
    assert.equal(node.proposals, 0);
    assert.equal(await post(url), 200);
  });
});

test("a proposal is aborted if its client disconnects", async () => {
  await withApi(async ({ node, url }) => {
    let open = (): void => {};
    node.gate = new Promise((resolve) => {
      open = resolve;
    });
    const client = request(`${url}/v3/kv/put`, { method: "POST" });
    client.on("error", () => {});
    client.end(JSON.stringify({ key: base64("k") }));
    while (node.signals.length === 0) await new Promise((resolve) => setImmediate(resolve));
    const signal = node.signals[0];
    assert.ok(signal !== undefined);
    assert.equal(signal.aborted, false);

    client.destroy();
    await new Promise<void>((resolve) => signal.addEventListener("abort", resolve));
    assert.equal(signal.aborted, true);
    open();
  });
});

test("close lets a running request finish and rejects new ones", async () => {
  await withApi(async ({ node, api, url, post }) => {
    let open = (): void => {};
    node.gate = new Promise((resolve) => {
      open = resolve;
    });
    const running = post("/v3/kv/put", { key: base64("k") });
    while (node.proposals === 0) await new Promise((resolve) => setImmediate(resolve));

    const closed = api.close(10_000);
    // Until the end of this turn it still accepts connections.
    await new Promise((resolve) => setTimeout(resolve, 10));
    await assert.rejects(fetch(`${url}/status`));
    open();
    assert.equal((await running).status, 200);
    await closed;
  });
});

test("close answers a request that is on its way, and then ends the connection", async () => {
  await withApi(async ({ api, url }) => {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const get = async (): Promise<IncomingMessage> => {
      const client = request(`${url}/status`, { agent });
      client.end();
      const [response] = (await once(client, "response")) as [IncomingMessage];
      response.resume();
      await once(response, "end");
      return response;
    };
    assert.equal((await get()).headers.connection, "keep-alive");

    const closed = api.close(10_000);

    const { statusCode, headers } = await get();
    assert.equal(statusCode, 200);
    assert.equal(headers.connection, "close");
    await closed;
  });
});

test("close ends requests that don't finish in time", async () => {
  await withApi(async ({ node, api, post }) => {
    node.gate = new Promise(() => {});
    const running = post("/v3/kv/put", { key: base64("k") });
    while (node.proposals === 0) await new Promise((resolve) => setImmediate(resolve));
    await Promise.all([assert.rejects(running), api.close(50)]);
  });
});

test("a client address in use is named in the error", async () => {
  await withApi(async ({ api }) => {
    const node = new FakeNode();
    const service = node.serve();
    const { port } = api.address;
    await assert.rejects(openApi({ service, address: { host: "127.0.0.1", port } }), {
      code: "ADDRESS_IN_USE",
      message: `Address 127.0.0.1:${port} is in use: stop the other program, or use another port`,
    });
  });
});
