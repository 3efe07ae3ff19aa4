/** The routes over HTTP/2: the same answers and the same guards as over HTTP/1.1. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from "node:http2";
import { describe, test } from "node:test";
import { CertificateAuthority, eventually } from "@holdfast/testkit";
import { PUT } from "../src/etcd/remotes.ts";
import { framed } from "../src/grpc/messages.ts";
import { getRoute } from "../src/http/routes.ts";
import { Backlog } from "../src/rpc/backlog.ts";
import { fill, type Scene, withApi } from "./api-scene.ts";
import { addUsers, gateway, succeed } from "./auth-scene.ts";
import { begin } from "./requests.ts";
import { newDir } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const KEY = JSON.stringify({ key: base64("k") });
const ALL = JSON.stringify({ key: base64("\0"), range_end: base64("\0") });
const WATCH = `{"create_request":${KEY}}`;
const GRPC = { "content-type": "application/grpc" };
/** A proxy has replaced the host that the browser has asked for. */
const BY_PROXY = { host: "127.0.0.1:1", origin: "https://proxy.example" };
const A_PUT = framed(PUT[1].encode({ kind: "put", key: bytes("k") }));

const LARGE = getRoute("/large", () => ({ status: 200, body: { text: "x".repeat(200_000) } }));

type Row = readonly [status: number, line: string, body?: string, headers?: Record<string, string>];

const WITHOUT_AUTH: readonly Row[] = [
  [200, "POST /v3/kv/range", KEY],
  [200, "POST /v3/kv/range", ALL],
  [200, "POST /v3/lease/keepalive", '{"ID":1}{"ID":2}'],
  [400, "POST /v3/kv/put", "{"],
  [400, "POST /v3/kv/put", `"${"x".repeat(3 << 20)}"`],
  [404, "POST /v3/kv/nothing", KEY],
  [405, "GET /v3/kv/range"],
  [200, "OPTIONS /v3/kv/range"],
  [200, "GET /version"],
  [301, "GET //version?a"],
  [200, "GET /health"],
  [200, "HEAD /health"],
  [200, "GET /readyz?verbose"],
  [200, "HEAD /events"],
  [403, "GET /health", "", { host: "evil.example" }],
  [403, "POST /v3/kv/range", KEY, { origin: "http://evil.example" }],
  [200, "POST /v3/kv/range", KEY, { host: "localhost:1", origin: "http://localhost:1" }],
  [200, "POST /v3/kv/range", KEY, { host: "localhost:1", origin: "https://localhost:1" }],
  [403, "POST /v3/kv/range", KEY, { host: "localhost:1", origin: "https://localhost:2" }],
  [403, "POST /v3/kv/range", KEY, { host: "evil.example", origin: "https://evil.example" }],
  [200, "POST /v3/kv/range", KEY, { ...BY_PROXY, "sec-fetch-site": "same-origin" }],
  [403, "POST /v3/kv/range", KEY, { ...BY_PROXY, "sec-fetch-site": "same-site" }],
  [403, "POST /v3/kv/range", KEY, { host: "evil.example", "sec-fetch-site": "same-origin" }],
];

const WITH_AUTH: readonly Row[] = [
  [400, "POST /v3/kv/range", KEY],
  [401, "POST /v3/watch", WATCH, { authorization: "wrong" }],
  [401, "GET /status"],
  [200, "GET /health"],
];

for (const http2 of ["node", "own"] as const) {
  const withClient = (
    story: (client: Client, scene: Scene) => Promise<void>,
    { backlog = new Backlog(), ...options }: NonNullable<Parameters<typeof withApi>[1]> = {},
  ): Promise<void> =>
    withApi(
      async (scene) => {
        const client = new Client(scene.url);
        await story(client, scene).finally(() => client.session.destroy());
        const { api, service } = scene;
        const left = () => backlog.bytes + api.eventReaders + service.inspector.watchers.size;
        await eventually("nothing is left", () => left() === 0);
      },
      { http2, backlog, ...options },
    );

  describe(`routes on the engine "${http2}"`, () => {
    test("each request has the status, headers and body that it has over HTTP/1.1", () =>
      withClient(async (client, { url, node }) => {
        fill(node, 300, new Uint8Array(1000).fill(7));
        for (const row of WITHOUT_AUTH) await compare(client, url, row);
        await addUsers(gateway(url));
        await succeed(gateway(url), "auth/enable");
        for (const row of WITH_AUTH) await compare(client, url, row);
      }));

    test("HEAD gets no body, however large that of GET is", () =>
      withClient(
        async (client) => {
          for (const path of ["/large", "/metrics", "/events", "/v3/kv/range", "/nothing"]) {
            const answer = client.send(`HEAD ${path}`);
            await answer.closed;
            const seen = [path, ":status" in answer.head, answer.text, answer.stream.rstCode];
            assert.deepEqual(seen, [path, true, "", constants.NGHTTP2_NO_ERROR]);
          }
        },
        {
          extend: (routes) => ({
            get: (path) => (path === LARGE[0] ? LARGE[1] : routes.get(path)),
          }),
        },
      ));

    test("gRPC and JSON share a connection, and a reset ends only its own watch", () =>
      withClient(async (client, { service }) => {
        const watches = Array.from({ length: 50 }, () => client.send("POST /v3/watch", WATCH));
        await eventually("they are open", () => service.inspector.watchers.size === 50);
        for (const { stream } of watches.splice(25)) stream.close(constants.NGHTTP2_CANCEL);
        await eventually("half are left", () => service.inspector.watchers.size === 25);
        await client.send(`POST /${PUT[0]}`, A_PUT, GRPC).closed;
        await eventually("the event", () => watches.every(({ text }) => text.includes('"events"')));
      }));

    test("a request may have a field for each cookie, and may wait for 100 Continue", () =>
      withClient(async (client) => {
        const cookie = Array.from({ length: 180 }, (_, at) => `cookie${at}=value`);
        assert.equal(await client.send("GET /health", "", { cookie }).status(), 200);
        const put = client.open("POST /v3/kv/put", { expect: "100-continue" });
        put.stream.on("continue", () => put.stream.end(KEY));
        assert.equal(await put.status(), 200);
      }));

    test("a refusal waits for a body that was announced, and for no other", () =>
      withClient(async (client) => {
        const announced = client.open("POST /v3/kv/nothing", { "content-length": KEY.length });
        assert.equal(await client.open("POST /v3/kv/nothing").status(), 404);
        assert.deepEqual(announced.head, {});
        announced.stream.end(KEY);
        assert.equal(await announced.status(), 404);
      }));

    test("a request that never ends, an endless one and an unread one cost only their streams", () =>
      withClient(
        async (client, { node }) => {
          fill(node, 1000, new Uint8Array(1000));
          const halting = client.open("POST /v3/kv/put");
          const endless = client.open("POST /v3/kv/put");
          endless.stream.write("x".repeat(20_000));
          const unread = client.send("POST /v3/kv/range", ALL);
          unread.stream.pause();
          assert.equal(await halting.status(), 408);
          await eventually("both are reset", () => endless.stream.closed && unread.stream.closed);
          assert.deepEqual([endless.stream.rstCode, unread.stream.rstCode], [2, 2]);
          assert.equal(await client.send("GET /health").status(), 200);
        },
        { stallMs: 500, bodyBytesMax: 1000 },
      ));

    test("the oldest half-open request makes way, and running ones are limited", () =>
      withClient(
        async (client, { node }) => {
          const halting = Array.from({ length: 20 }, () => client.open("POST /v3/kv/put"));
          await halting[0]?.closed;
          node.gate = new Promise(() => {});
          for (let count = 1; ; count++) {
            const { head } = await client.sendUntil(() => node.proposals === count);
            if (head[":status"] === 429) break;
            assert.ok(count < 100, "none is refused");
          }
        },
        { backlog: new Backlog(100_000) },
      ));

    test("a stop ends watches with an error, and lets a running request finish", () =>
      withClient(async (client, { api, node }) => {
        const watch = client.send("POST /v3/watch", WATCH);
        const events = client.send("GET /events");
        await eventually("both are open", () => watch.text !== "" && events.text !== "");
        let pass = (): void => {};
        node.gate = new Promise<void>((resolve) => {
          pass = resolve;
        });
        const put = await client.sendUntil(() => node.proposals === 1);
        const closed = api.close(3_600_000);
        await Promise.all([watch.closed, events.closed, once(client.session, "goaway")]);
        pass();
        assert.equal(await put.status(), 200);
        assert.match(watch.text, /server stopped/);
        await closed;
      }));

    test("a removed member serves operators, but no connection of gRPC gets ready", () =>
      withClient(async (first, { node, url }) => {
        first.session.destroy();
        node.standing.isRemoved = true;
        const waiting = new Client(url);
        waiting.session.on("remoteSettings", () => assert.fail("it is ready"));
        await new Promise((closed) => waiting.session.on("close", closed));
        const statuses = [
          await new Client(url).only("GET /version"),
          await new Client(url).only("POST /v3/kv/range", KEY),
          await new Client(url).only(`POST /${PUT[0]}`, A_PUT, GRPC),
        ];
        assert.deepEqual(statuses, [200, undefined, undefined]);
      }));

    test("a port for metrics serves them with TLS, and nothing else", async (t) => {
      const { caFile, ...clientTls } = new CertificateAuthority(newDir(t)).sign("server");
      const address = { host: "127.0.0.1", port: 0, hasTls: true, isForMetrics: true };
      await withApi(
        async ({ url }) => {
          const client = new Client(url.replace("http", "https"), readFileSync(caFile));
          const statuses = [
            await client.send("GET /metrics").status(),
            await client.send("POST /v3/kv/range", KEY).status(),
            await client.only(`POST /${PUT[0]}`, A_PUT, GRPC),
          ];
          assert.deepEqual(statuses, [200, 404, 404]);
        },
        { http2, address, clientTls },
      );
    });
  });
}

async function compare(client: Client, url: string, row: Row): Promise<void> {
  const [status, line, body = "", headers = {}] = row;
  const [method, path] = line.split(" ");
  const old = await begin(url, { method, path, headers, body });
  const { connection, "transfer-encoding": chunked, ...expected } = old.headers;
  const { host, ...rest } = headers;
  const answer = client.send(line, body, { ...rest, ...(host && { ":authority": host }) });
  await answer.closed;
  assert.deepEqual([line, old.statusCode, "date" in answer.head], [line, status, true]);
  assert.deepEqual(
    [
      line,
      Object.fromEntries(Object.entries({ ...answer.head, date: expected.date })),
      answer.text,
    ],
    [line, { ":status": status, ...expected }, (await old.toArray()).join("")],
  );
}

class Client {
  readonly session: ClientHttp2Session;

  constructor(url: string, ca?: Buffer) {
    this.session = connect(url, { ...(ca && { ca }) }).on("error", () => {});
  }

  open(line: string, headers: OutgoingHttpHeaders = {}): Answer {
    const [method, path] = line.split(" ");
    return new Answer(this.session.request({ ":method": method, ":path": path, ...headers }));
  }

  send(line: string, body: string | Uint8Array = "", headers?: OutgoingHttpHeaders): Answer {
    const answer = this.open(line, headers);
    if (answer.stream.writable) answer.stream.end(body);
    return answer;
  }

  /** A put. Resolves when the condition holds, or it is answered. */
  async sendUntil(isDone: () => boolean): Promise<Answer> {
    const put = this.send("POST /v3/kv/put", KEY);
    await eventually("the put has arrived", () => isDone() || put.stream.closed);
    return put;
  }

  /** The status of the connection's last request. */
  async only(...request: Parameters<Client["send"]>): Promise<number | undefined> {
    const status = await this.send(...request).status();
    this.session.destroy();
    return status;
  }
}

class Answer {
  readonly stream: ClientHttp2Stream;
  readonly closed: Promise<void>;
  head: IncomingHttpHeaders & { ":status"?: number | undefined } = {};
  text = "";

  constructor(stream: ClientHttp2Stream) {
    this.stream = stream.on("error", () => {});
    this.closed = new Promise((resolve) => stream.on("close", resolve));
    stream.on("response", (head) => Object.assign(this.head, head));
    stream.on("data", (chunk) => {
      this.text += chunk;
    });
  }

  /** Resolves at the end of the stream. */
  async status(): Promise<number | undefined> {
    await this.closed;
    return this.head[":status"];
  }
}
