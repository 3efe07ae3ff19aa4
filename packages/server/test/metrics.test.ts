/** The metrics that a server reports under etcd's names. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PUT_REQUEST, PUT_RESPONSE } from "@holdfast/kv";
import { NotCommittedError } from "@holdfast/replica";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses } from "@holdfast/testkit";
import { open } from "holdfast";
import { KEEP_ALIVE, LEASE_GRANT, PUT, RANGE, WATCH } from "../src/etcd/remotes.ts";
import { withApi } from "./api-scene.ts";
import { newDir, openAlone, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const DOCUMENT = new URL("../../../../docs/reference/metrics.md", import.meta.url);
const key = bytes("k");
const put = { kind: "put", key, value: bytes("v") } as const;

async function textAt(url: string): Promise<string> {
  return await (await fetch(`${url}/metrics`)).text();
}

/** The value of each series that matches, by its name and labels. */
async function samplesAt(url: string, pattern: RegExp): Promise<Record<string, number>> {
  const lines = (await textAt(url)).split("\n").filter((line) => /^\w/.test(line));
  const samples = lines.map((line) => line.split(" ")).filter(([name = ""]) => pattern.test(name));
  return Object.fromEntries(samples.map(([name, value]) => [name, Number(value)]));
}

async function valueAt(url: string, name: string): Promise<number | undefined> {
  return (await samplesAt(url, /./))[name];
}

/** The calls that have ended, as in `{ "Put OK": 1 }`. */
async function handledAt(url: string): Promise<Record<string, number>> {
  const lines = (await textAt(url)).matchAll(
    /grpc_code="(\w+)",grpc_method="(\w+)".* ([1-9]\d*)$/gm,
  );
  return Object.fromEntries(
    [...lines].map(([, code, name, count]) => [`${name} ${code}`, Number(count)]),
  );
}

function post(url: string, path: string, body: object): Promise<string> {
  const response = fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  return response.then((one) => one.text());
}

test("a server reports the metrics in the document, each series once", async (t) => {
  const url = await openAlone(t, { log: QUIET });
  await post(url, "kv/put", { key: base64("k") });
  const text = await textAt(url);
  const [section = ""] = /^## Under etcd's names[^#]*/m.exec(readFileSync(DOCUMENT, "utf8")) ?? [];
  const documented = section.match(/^\| `.*? \|/gm)?.flatMap((cell) => cell.match(/\w+/g));
  const reported = text.match(/(?<=^# TYPE )(etcd_|grpc_|process_|holdfast_store_memory)\w+/gm);
  assert.deepEqual(reported?.sort(), documented?.sort());
  const series = text.match(/^\w\S*/gm) ?? [];
  assert.equal(new Set(series).size, series.length);
  assert.match(text, /^etcd_server_is_leader 1$/m);
  assert.match(text, /^etcd_server_has_leader 1$/m);
  assert.match(text, /^etcd_debugging_mvcc_current_revision 2$/m);
  assert.match(text, /^etcd_disk_wal_fsync_duration_seconds_count [1-9]/m);
  const startedAt = Number(await valueAt(url, "process_start_time_seconds"));
  assert.ok(startedAt > 1e9 && startedAt <= Date.now() / 1000);
});

test("calls are counted by their status, in gRPC and as JSON, and unknown methods not at all", async () => {
  await withApi(async ({ node, url, grpc }) => {
    const before = Object.keys(await samplesAt(url, /^grpc_server_\w+_total/));
    const response = await grpc.call(PUT, put);
    assert.deepEqual(await samplesAt(url, /client_grpc/), {
      etcd_network_client_grpc_received_bytes_total: PUT_REQUEST.encode(put).length,
      etcd_network_client_grpc_sent_bytes_total: PUT_RESPONSE.encode(response).length,
    });
    await post(url, "kv/put", { key: base64("k") });
    await assert.rejects(grpc.call(RANGE, { kind: "range", key, revision: 99 }), { status: 11 });
    await assert.rejects(grpc.call(["other.KV/Put", PUT[1], PUT[2]], put), { status: 12 });
    node.failure = new NotCommittedError("no-leader", "There is no leader");
    await assert.rejects(grpc.call(PUT, put), { status: 14 });

    const handled = { "Put OK": 2, "Put Unavailable": 1, "Range OutOfRange": 1 };
    assert.deepEqual(await handledAt(url), handled);
    assert.deepEqual(Object.keys(await samplesAt(url, /^grpc_server_\w+_total/)), before);
    const labels = '{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}';
    assert.equal(await valueAt(url, `grpc_server_started_total${labels}`), 3);
    assert.equal(await valueAt(url, `grpc_server_handling_seconds_count${labels}`), 3);
    assert.equal(await valueAt(url, `grpc_server_msg_received_total${labels}`), 2);
    assert.equal(await valueAt(url, `grpc_server_msg_sent_total${labels}`), 1);
    assert.equal(await valueAt(url, "etcd_server_proposals_failed_total"), 1);
  });
});

test("a stream that its client leaves is canceled, and no failure", async () => {
  await withApi(async ({ url, grpc }) => {
    const rest = {
      startRevision: 0,
      progressNotify: false,
      filters: [],
      prevKv: false,
      watchId: 0,
    };
    const watch = grpc.open(WATCH);
    watch.send({ create: { key, rangeEnd: bytes(""), ...rest } });
    await watch.next();
    const { id } = await grpc.call(LEASE_GRANT, { kind: "lease-grant", id: 0n, ttl: 60 });
    const renewals = grpc.open(KEEP_ALIVE);
    renewals.send({ kind: "lease-keep-alive", id });
    await renewals.next();
    const body = JSON.stringify({ create_request: { key: base64("k") } });
    const asJson = await fetch(`${url}/v3/watch`, { method: "POST", body });
    const labels = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"';
    assert.equal(await valueAt(url, `grpc_server_started_total{${labels}}`), 2);
    assert.deepEqual(await handledAt(url), { "LeaseGrant OK": 1 });

    await asJson.body?.cancel();
    grpc.close();
    const ended = async () => Object.values(await handledAt(url)).reduce((sum, one) => sum + one);
    await eventually("all have ended", async () => (await ended()) === 4);
    const handled = { "LeaseGrant OK": 1, "LeaseKeepAlive Canceled": 1, "Watch Canceled": 2 };
    assert.deepEqual(await handledAt(url), handled);
  });
});

test("a call that outlasts its deadline counts as that, and waiting for a lock isn't slowness", async () => {
  await withApi(async ({ url, grpc }) => {
    const lock = async (headers = {}): Promise<number> => {
      const { id } = await grpc.call(LEASE_GRANT, { kind: "lease-grant", id: 0n, ttl: 600 });
      const body = JSON.stringify({ name: base64("l"), lease: String(id) });
      return (await fetch(`${url}/v3/lock/lock`, { method: "POST", body, headers })).status;
    };
    assert.deepEqual([await lock(), await lock({ "grpc-timeout": "50m" })], [200, 504]);
    await eventually("it has ended", async () => "Lock DeadlineExceeded" in (await handledAt(url)));
    assert.deepEqual(await samplesAt(url, /handling_seconds.*"Lock"/), {});
  });
});

test("the operations of the store are counted, also within transactions", async (t) => {
  const url = await openAlone(t, { log: QUIET });
  const [a, b] = [{ key: base64("a") }, { key: base64("b") }];
  await post(url, "kv/put", a);
  await post(url, "kv/txn", {
    success: [{ request_put: a }, { request_put: b }, { request_range: a }],
  });
  await post(url, "kv/txn", { success: [{ request_range: b }] });
  await post(url, "kv/deleterange", a);
  await post(url, "kv/range", a);
  assert.deepEqual(await samplesAt(url, /mvcc_(put|delete|txn|range|keys)/), {
    etcd_mvcc_put_total: 3,
    etcd_mvcc_delete_total: 1,
    etcd_mvcc_txn_total: 2,
    etcd_mvcc_range_total: 3,
    etcd_debugging_mvcc_keys_total: 1,
  });
});

test("the size reaches the quota when writes are refused, and without one there is no quota", async () => {
  const [size, quota] = ["etcd_mvcc_db_total_size_in_bytes", "etcd_server_quota_backend_bytes"];
  await withApi(
    async ({ url, grpc }) => {
      const share = async () =>
        Number(await valueAt(url, size)) / Number(await valueAt(url, quota));
      for (let nth = 0; nth < 20; nth++)
        await grpc.call(PUT, { ...put, value: new Uint8Array(1000) });
      assert.ok((await share()) < 0.2);
      await assert.rejects(async () => {
        for (let nth = 0; nth < 1000; nth++) await grpc.call(PUT, { ...put, key: bytes(`${nth}`) });
      }, /space exceeded/);
      assert.ok((await share()) > 0.95 && (await share()) <= 1);
    },
    { quotaBytes: 10_000 },
  );
  await withApi(async ({ url }) => assert.equal(await valueAt(url, quota), undefined), {
    quotaBytes: Number.POSITIVE_INFINITY,
  });
});

test("peers have etcd's labels, a dead one has failures, and a removed one is gone", async (t) => {
  const home = newDir(t);
  const ids = [10, 11, 12];
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [ids[at], address]));
  const all = await Promise.all(
    ids.map((id) => open({ id, dir: join(home, `${id}`), members, log: QUIET })),
  );
  t.after(() => Promise.all(all.map((one) => one.close())));
  const [first = assert.fail(), , last = assert.fail()] = all;
  const url = `http://${(await serve(first, { listen: "127.0.0.1:0" })).address}`;
  const grows = async (name: string): Promise<void> => {
    const before = (await valueAt(url, name)) ?? 0;
    await eventually(name, async () => Number(await valueAt(url, name)) > before, 100);
  };
  await grows('etcd_network_peer_round_trip_time_seconds_count{To="c"}');
  await grows('etcd_network_peer_sent_bytes_total{To="c"}');
  await grows('etcd_network_peer_received_bytes_total{From="c"}');
  await first.members.lead(10);

  await last.close();
  await grows('etcd_network_peer_sent_failures_total{To="c"}');
  assert.deepEqual(await samplesAt(url, /active_peers/), {
    'etcd_network_active_peers{Local="a",Remote="b"}': 1,
    'etcd_network_active_peers{Local="a",Remote="c"}': 0,
  });

  await first.members.remove(12);
  await eventually("its series are gone", async () => !/="(c|12)"/.test(await textAt(url)), 100);
});
