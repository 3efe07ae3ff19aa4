/**
 * Status and headers of each kind of response. They are those of etcd 3.5.30, except for the
 * differences in docs/reference/etcd.md.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, postText, RawClient } from "@holdfast/testkit";
import { withApi } from "./api-scene.ts";
import { addUsers, gateway, succeed } from "./auth-scene.ts";
import { base64 } from "./text.ts";

const KEY = { key: base64("k") };
const WATCH = { create_request: KEY };
const RANGE = postText("/v3/kv/range", KEY);

const JSON_TYPE = "Content-Type: application/json";
const CALL = [JSON_TYPE, "Grpc-Metadata-Content-Type: application/grpc"];
const TEXT = ["Content-Type: text/plain; charset=utf-8", "X-Content-Type-Options: nosniff"];
const [LENGTH, CHUNKED] = ["Content-Length", "Transfer-Encoding: chunked"];
const [KEEP, CLOSE] = ["Connection: keep-alive", "Connection: close"];
const WHOLE = [JSON_TYPE, LENGTH, KEEP];
const UNBUFFERED = "X-Accel-Buffering: no";
const ENDLESS = [...CALL, UNBUFFERED];
const STREAM = [...ENDLESS, CHUNKED, KEEP];

type Row = readonly [request: string, status: number, headers: readonly string[]];

const WITHOUT_AUTH: readonly Row[] = [
  [RANGE, 200, [...CALL, LENGTH, KEEP]],
  [postText("/v3/kv/range", KEY, "te: trailers\r\n"), 200, [...CALL, LENGTH, KEEP]],
  [postText("/v3/kv/range", KEY, "connection: close\r\n"), 200, [...CALL, LENGTH, CLOSE]],
  [postText("/v3/watch", WATCH), 200, STREAM],
  [postText("/v3beta/watch", WATCH), 200, STREAM],
  [postText("/v3/watch", WATCH, "connection: close\r\n"), 200, [...ENDLESS, CHUNKED, CLOSE]],
  [postText("/v3/election/observe", { name: base64("e") }), 200, STREAM],
  [postText("/v3/lease/keepalive", { ID: 1 }), 200, [...CALL, CHUNKED, KEEP]],
  [postText("/v3/kv/put", {}), 400, WHOLE],
  [postText("/v3/kv/nothing", {}), 404, WHOLE],
  [ask("GET /v3/kv/range"), 405, [...WHOLE, "Allow: POST"]],
  [postText("/health", {}), 405, [...WHOLE, "Allow: GET"]],
  [ask("OPTIONS /v3/kv/range"), 200, [LENGTH, KEEP]],
  [ask("OPTIONS *"), 200, [LENGTH, KEEP]],
  [ask("OPTIONS /v3/kv/range", "origin: http://localhost:1\r\n"), 403, WHOLE],
  [postText("/v3/kv/range", KEY, "origin: http://localhost:1\r\n"), 403, WHOLE],
  [ask("GET /version"), 200, WHOLE],
  [ask("GET http://localhost/version?a"), 200, WHOLE],
  [ask("GET //version?a"), 301, ["Location: /version?a", LENGTH, KEEP]],
  [ask("GET //nothing"), 404, WHOLE],
  [ask("GET /health"), 200, WHOLE],
  [ask("HEAD /health"), 200, WHOLE],
  [ask("GET /livez"), 200, [...TEXT, LENGTH, KEEP]],
  [
    ask("GET /metrics", "accept-encoding: gzip\r\n"),
    200,
    ["Content-Type: text/plain; version=0.0.4; charset=utf-8", LENGTH, KEEP],
  ],
  [
    ask("GET /events"),
    200,
    ["Content-Type: text/event-stream", "Cache-Control: no-store", UNBUFFERED, CHUNKED, KEEP],
  ],
  [old(RANGE), 200, [...CALL, LENGTH, CLOSE]],
  [old(ask("GET /livez", "connection: keep-alive\r\n")), 200, [...TEXT, LENGTH, KEEP]],
  [old(postText("/v3/watch", WATCH, "connection: keep-alive\r\n")), 200, [...ENDLESS, CLOSE]],
];

const INVALID_TOKEN = [...WHOLE, "Www-Authenticate: etcdserver: invalid auth token"];

const WITH_AUTH: readonly Row[] = [
  [RANGE, 400, WHOLE],
  [postText("/v3/kv/range", KEY, "authorization: wrong\r\n"), 401, INVALID_TOKEN],
  [postText("/v3/watch", WATCH, "authorization: wrong\r\n"), 401, INVALID_TOKEN],
  [
    ask("GET /status"),
    401,
    [...WHOLE, 'Www-Authenticate: Basic realm="Holdfast", charset="UTF-8"'],
  ],
];

test("each kind of response has its status and exactly its headers", async () => {
  await withApi(async ({ api, url }) => {
    const post = gateway(url);
    await succeed(post, "kv/put", { key: base64("e/leader") });
    for (const row of WITHOUT_AUTH) await check(api.address.port, row);
    await addUsers(post);
    await succeed(post, "auth/enable");
    for (const row of WITH_AUTH) await check(api.address.port, row);
  });
});

test("a connection serves the next request after its watch has ended", async () => {
  await withApi(async ({ api, node }) => {
    const client = new RawClient(api.address.port);
    client.write(postText("/v3/watch", WATCH, "grpc-metadata-hasleader: true\r\n"));
    await client.receives(/"created":true/);
    node.standing.hasLeader = false;
    await client.receives(/no leader.*\r\n0\r\n\r\n$/s);
    client.write(ask("GET /version"));
    await client.receives(/"etcdcluster"/);
    assert.equal(api.eventReaders, 0);
  });
});

test("a stop ends the connections of streams without waiting for its time limit", async () => {
  await withApi(async ({ api, node }) => {
    const { port } = api.address;
    const [watch, backup] = [new RawClient(port), new RawClient(port)];
    node.replica = {
      async *backup() {
        yield new Uint8Array(1 << 20);
        await eventually("idle connections are closed", () => watch.isClosed);
      },
    };
    watch.write(postText("/v3/watch", WATCH));
    await watch.receives(/"created":true/);
    backup.write(postText("/v3/maintenance/snapshot", {}));
    await backup.receives(/"result"/);

    const closed = api.close(3_600_000);

    await watch.isCutOff();
    await backup.isCutOff();
    assert.match(watch.received, /server stopped.*\r\n0\r\n\r\n$/s);
    await closed;
  });
});

async function check(port: number, [request, status, headers]: Row): Promise<void> {
  const client = new RawClient(port);
  client.write(request);
  await client.receives(/\r\n\r\n/);
  client.leave();
  const [first = "", ...lines] = client.received.split("\r\n\r\n")[0]?.split("\r\n") ?? [];
  const names = lines.map((line) => line.replace(/^(Date|Content-Length): .+/, "$1"));
  assert.deepEqual(
    [request, Number(first.split(" ")[1]), names.sort()],
    [request, status, [...headers, "Date"].sort()],
  );
}

function ask(line: string, headers = ""): string {
  return `${line} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`;
}

function old(request: string): string {
  return request.replace("HTTP/1.1", "HTTP/1.0");
}
