/** The store for `@fastify/rate-limit` gives the same answers as the plugin's own store. */

import assert from "node:assert/strict";
import { after, mock, test } from "node:test";
import rateLimit, { type RateLimitPluginOptions } from "@fastify/rate-limit";
import { Random } from "@holdfast/virtual";
import Fastify, { type FastifyInstance } from "fastify";
import { prepareLoneMember } from "./lone-member.ts";

prepareLoneMember();
const example = await import("../rate-limit/rate-limit.ts");
after(() => Promise.all([example.app.close(), example.cluster.close()]));

let nowMs = Date.now();
mock.method(Date, "now", () => nowMs);

const REQUESTS = [
  "GET /global",
  "GET /also-global",
  "GET /search",
  "HEAD /search",
  "POST /search",
  "GET /ban",
  "GET /restart",
  "GET /first/count",
  "GET /first/read",
  "GET /first/refund",
  "GET /second/count",
];

async function application(options: RateLimitPluginOptions): Promise<FastifyInstance> {
  const app = Fastify();
  await app.register(rateLimit, { max: 3, timeWindow: 60_000, ...options });
  const limited = (limit: object) => ({ config: { rateLimit: limit } });
  app.get("/global", () => "");
  app.get("/also-global", () => "");
  app.get("/search", limited({ max: 5 }), () => "");
  app.post("/search", limited({ max: 1, timeWindow: 20_000 }), () => "");
  app.get("/ban", limited({ max: 1, ban: 1 }), () => "");
  app.get("/restart", limited({ max: 1, continueExceeding: true }), () => "");
  app.get("/double", limited({ max: 1, exponentialBackoff: true }), () => "");
  const uses = { count: {}, read: { increment: false }, refund: { refund: true } };
  for (const name of ["first", "second"]) {
    const check = app.createRateLimit({ max: 2 });
    for (const [use, how] of Object.entries(uses)) {
      app.get(`/${name}/${use}`, { config: { rateLimit: false } }, (request) =>
        check(request, how),
      );
    }
  }
  return app;
}

async function answerOf(app: FastifyInstance, request: string, remoteAddress = "192.0.2.1") {
  const [method, url] = request.split(" ") as ["GET", string];
  const { statusCode, headers, body } = await app.inject({ method, url, remoteAddress });
  const { date: _, ...rest } = headers;
  return { statusCode, headers: rest, body };
}

test("routes, clients and options are limited as by the plugin's own store", async () => {
  const [own, shared] = [await application({}), await application({ store: example.ClusterStore })];
  const random = new Random(1);
  const statuses = new Set<number>();
  for (let n = 0; n < 400; n++) {
    nowMs += random.below(1500);
    const request = REQUESTS[random.below(REQUESTS.length)] ?? "";
    const client = `192.0.2.${1 + random.below(2)}`;
    const expected = await answerOf(own, request, client);
    assert.deepEqual(await answerOf(shared, request, client), expected, `${n}: ${request}`);
    statuses.add(expected.statusCode);
  }
  assert.deepEqual([...statuses].sort(), [200, 403, 429]);
});

test("each request above the limit doubles the wait", async () => {
  const [own, shared] = [await application({}), await application({ store: example.ClusterStore })];
  for (let n = 0; n < 5; n++) {
    assert.deepEqual(await answerOf(shared, "GET /double"), await answerOf(own, "GET /double"));
  }
  nowMs += 7 * 60_000;
  assert.equal((await answerOf(shared, "GET /double")).headers["retry-after"], `${16 * 60}`);
  nowMs += 16 * 60_000;
  assert.equal((await answerOf(shared, "GET /double")).statusCode, 200);
});

test("windows that have ended are dropped", async () => {
  const hit = (key: string) =>
    example.cluster.do.hit({ key, windowMs: 1, max: 1, penalty: "none" });
  await hit("early");
  nowMs += 1;
  await Promise.all(Array.from({ length: 300 }, (_, n) => hit(`client ${n}`)));
  assert.equal(await example.cluster.ask.window("early"), undefined);
});
