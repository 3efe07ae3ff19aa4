/**
 * The HTTP API with hostile or broken clients: foreign host names, endless bodies, floods, silence.
 */

import assert from "node:assert/strict";
import { request } from "node:http";
import { test } from "node:test";
import { eventually, postText, RawClient } from "@holdfast/testkit";
import { ClientNames } from "../src/http/client-names.ts";
import { type Scene, withApi } from "./api-scene.ts";
import { base64 } from "./text.ts";

/** Sends a request with these headers and returns the status and message of the response. */
async function statusFor(
  { api }: Scene,
  headers: Record<string, string>,
): Promise<{ status: number; message?: string }> {
  return await new Promise((resolve, reject) => {
    const asked = request({ port: api.address.port, path: "/health", headers });
    asked.once("error", reject);
    asked.once("response", async (answer) => {
      const text = (await answer.toArray()).join("");
      const { message } = JSON.parse(text) as { message?: string };
      resolve({ status: answer.statusCode ?? 0, ...(message !== undefined && { message }) });
    });
    asked.end();
  });
}

test("requests under an unknown host name are rejected (DNS rebinding)", async () => {
  await withApi(async (scene) => {
    const host = `evil.example:${scene.api.address.port}`;
    const refused = await statusFor(scene, { host, origin: `http://${host}` });
    assert.deepEqual(refused, {
      status: 403,
      message: "host name evil.example is not allowed: add it with --client-names",
    });
    assert.deepEqual(await statusFor(scene, { host }), refused);
  });
});

test("only IP addresses, localhost and the server's names are allowed as hosts", async () => {
  await withApi(
    async (scene) => {
      const good = [
        "127.0.0.1:7001",
        "10.1.2.3",
        "[::1]:7001",
        "[FE80::1]",
        "localhost",
        "LocalHost.:7001",
        "app.localhost:7001",
        "db1.example",
        "DB1.Example.:7001",
        "plain:80",
      ];
      const bad = [
        "db2.example",
        "x.db1.example",
        "db1.example.evil.example",
        "localhost.evil.example",
        "notlocalhost",
        "127.0.0.1.evil.example",
        "[db1.example]",
        "[::1].evil.example",
        "evil.example/.localhost",
        "evil@localhost",
        ".",
      ];
      for (const host of good) assert.equal((await statusFor(scene, { host })).status, 200, host);
      for (const host of bad) assert.equal((await statusFor(scene, { host })).status, 403, host);
    },
    { names: ["db1.example", "Plain."] },
  );
});

test("the log gets each refused name once, and at most ten in ten minutes", () => {
  const lines: string[] = [];
  let now = 0;
  const names = new ClientNames({ onLine: (line) => lines.push(line) }, () => now);
  const refuse = (host: string) => assert.throws(() => names.check({ host }, false), /allowed/);

  for (const host of ["etcd1", "etcd1:2379", "x".repeat(8000)]) refuse(host);
  assert.equal(lines.length, 2);
  assert.ok(lines.every((line) => line.length < 300));
  for (let nth = 0; nth < 1000; nth++) refuse(`${nth}.example`);
  assert.equal(lines.length, 10);
  now = 600_000;
  refuse("etcd2");
  assert.match(lines[10] ?? "", /"etcd2"/);
});

test("a host header is optional in HTTP/1.0 and required in HTTP/1.1", async () => {
  await withApi(async ({ api }) => {
    const old = new RawClient(api.address.port);
    old.write("GET /health HTTP/1.0\r\n\r\n");
    await old.receives(/^HTTP\/1\.1 200 OK.*\{"health":"true"\}\n$/s);
    await old.isCutOff();
    const page = new RawClient(api.address.port);
    page.write("GET /health HTTP/1.0\r\norigin: http://evil.example\r\n\r\n");
    await page.receives(/^HTTP\/1\.1 403 /);
    const wrong = new RawClient(api.address.port);
    wrong.write("GET /health HTTP/1.1\r\n\r\n");
    await wrong.receives(/^HTTP\/1\.1 400 /);
  });
});

test("pipelined requests are answered in order, and too many end the connection", async () => {
  await withApi(async ({ api, node }) => {
    const client = new RawClient(api.address.port);
    const put = postText("/v3/kv/put", { key: base64("k") });
    client.write(put.repeat(3) + postText("/v3/kv/range", { key: base64("k") }));
    await client.receives(/"version":"3"/);
    const revisions = [...client.received.matchAll(/"revision":"(\d)"/g)].map(([, each]) => each);
    assert.deepEqual(revisions, ["2", "3", "4", "4"]);

    node.gate = new Promise(() => {});
    const flood = new RawClient(api.address.port);
    flood.write(put.repeat(1000));
    await flood.isCutOff();
    assert.ok(node.proposals <= 4, "none but the first of them was started");
  });
});

test("a request after the last response of its connection isn't started", async () => {
  await withApi(async ({ api, node, service, post }) => {
    const key = base64("k");
    // The first response has no length, and the second request has no host.
    const lasts = [
      "HEAD /events HTTP/1.0\r\nconnection: keep-alive\r\n\r\n",
      "GET / HTTP/1.1\r\n\r\n",
    ];
    const nexts = [
      postText("/v3/watch", { create_request: { key } }),
      postText("/v3/kv/put", { key }),
    ];
    for (const text of lasts.flatMap((last) => nexts.map((next) => last + next))) {
      const client = new RawClient(api.address.port);
      client.write(text);
      await client.isCutOff();
    }
    await post("/v3/kv/range", { key });
    assert.deepEqual([service.inspector.watchers.size, node.proposals], [0, 0]);
    await eventually("no stream is left", () => api.eventReaders === 0);
  });
});

test("HEAD returns the same status as GET, for health checks", async () => {
  await withApi(async ({ url, node }) => {
    assert.equal((await fetch(`${url}/health`, { method: "HEAD" })).status, 200);
    node.statusOverrides = { trouble: "no leader" };
    assert.equal((await fetch(`${url}/health`, { method: "HEAD" })).status, 503);
    assert.equal((await fetch(`${url}/v3/kv/put`, { method: "HEAD" })).status, 405);
  });
});

test("a body with too many values is rejected before it is parsed", async () => {
  await withApi(async ({ post }) => {
    const key = base64("k");
    for (const mark of ["[", "{},", "0,"]) {
      const answer = await post("/v3/kv/put", `{"key":"${key}","x":[${mark.repeat(11_000)}`);
      const { message } = answer.body as { message: string };
      assert.deepEqual([answer.status, message], [400, "The message must have fewer fields"]);
    }
    const many = Object.fromEntries(Array.from({ length: 9000 }, (_, i) => [`field${i}`, i]));
    assert.equal((await post("/v3/kv/put", { ...many, key })).status, 200);
  });
});

test("an endless body and one in tiny chunks end the connection", async () => {
  await withApi(
    async ({ api }) => {
      const head =
        "POST /v3/kv/put HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\n";
      const endless = new RawClient(api.address.port);
      endless.write(`${head}${`1000\r\n${"x".repeat(4096)}\r\n`.repeat(50)}`);
      const tiny = new RawClient(api.address.port);
      tiny.write(`${head}${"1\r\nx\r\n".repeat(11_000)}`);
      await endless.isCutOff();
      await tiny.isCutOff();
    },
    { bodyBytesMax: 12_000 },
  );
});

test("large bodies share a memory limit; small ones always pass", async () => {
  await withApi(
    async ({ api, post }) => {
      const size = 100_000;
      const value = "A".repeat(size - 1000);
      const whole = postText("/v3/kv/put", { key: base64("k"), value });
      const slow = Array.from({ length: 80 }, () => new RawClient(api.address.port));
      for (const client of slow) client.write(whole.slice(0, -1));

      let refused: unknown;
      await eventually("another large request is rejected", async () => {
        const answer = await post("/v3/kv/put", { key: base64("k"), value });
        refused = answer.body;
        return answer.status === 429;
      });
      const message = "too many large requests in progress: try again";
      assert.deepEqual(refused, { error: message, code: 8, message });
      assert.equal((await post("/v3/kv/put", { key: base64("k") })).status, 200);

      for (const client of slow) client.leave();
      await eventually("a large request succeeds again", async () => {
        return (await post("/v3/kv/put", { key: base64("k"), value })).status === 200;
      });
    },
    { bodyBytesMax: 100_000 },
  );
});

test("a client that connects and sends nothing is disconnected", async () => {
  await withApi(
    async ({ api }) => {
      const silent = new RawClient(api.address.port);
      const halting = new RawClient(api.address.port);
      halting.write("GET /health HTTP/1.1\r\nhost: local");
      await silent.isCutOff();
      await halting.isCutOff();
    },
    { stallMs: 100 },
  );
});

test("a new client replaces the one that has been idle longest, with one warning", async () => {
  const lines: string[] = [];
  await withApi(
    async ({ api, node }) => {
      const { port } = api.address;
      const health = "GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n";
      const clients: RawClient[] = [];
      for (let i = 0; i < 4; i++) {
        const client = new RawClient(port);
        client.write(health);
        await client.receives(/"health"/);
        clients.push(client);
      }
      const [first, second, third, fourth] = clients;
      assert.ok(first !== undefined && second !== undefined);
      assert.ok(third !== undefined && fourth !== undefined);
      // Now the second has been idle longest, and the third is busy.
      first.received = "";
      first.write(health);
      await first.receives(/"health"/);
      node.gate = new Promise(() => {});
      third.write(postText("/v3/kv/put", { key: base64("k") }));
      await eventually("the put has started", () => node.proposals === 1);

      for (const [i, gone] of [second, fourth, first].entries()) {
        const busy = new RawClient(port);
        busy.write(postText("/v3/kv/put", { key: base64("k") }));
        await gone.isCutOff();
        await eventually("its put has started", () => node.proposals === i + 2);
      }
      const refused = new RawClient(port);
      await refused.receives(
        /^HTTP\/1\.1 503 .*"too many clients are connected: try again","code":14\}\n$/s,
      );
      await refused.isCutOff();
      assert.equal(third.isClosed, false);
      assert.equal(lines.length, 1);
      assert.match(lines[0] ?? "", /^4 clients are connected, .*ulimit -n/);
    },
    { connectionsMax: 4, onLine: (line) => lines.push(line) },
  );
});

test("clients that never finish their requests don't block others", async () => {
  await withApi(
    async ({ api, post }) => {
      const put = postText("/v3/kv/put", { key: base64("k") });
      const halting = [1, 2, 3].map(() => new RawClient(api.address.port));
      for (const client of halting) client.write(put.slice(0, -1));
      await halting[0]?.isCutOff();
      assert.equal((await post("/v3/kv/put", { key: base64("k") })).status, 200);
    },
    { connectionsMax: 2 },
  );
});
