/** The page of `holdfast page` serves only the address with its token. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { type TestContext, test } from "node:test";
import { JOB_PATHS } from "../src/http/job-actions.ts";
import { PageServer } from "../src/page/page-server.ts";
import { openFakeServer, Viewer } from "./page-scene.ts";
import { ask } from "./requests.ts";
import { base64 } from "./text.ts";

const REFUSAL =
  /"Use the whole address that holdfast page has printed, which is new at each start"/;
const PUT = JSON.stringify({ key: base64("card"), value: base64("4111") });
const READS = ["/", "/page.js", "/page.css", "/live", "/live/store", "/live/machine", "/store"];
const POSTS = [
  "/v3/kv/range",
  "/v3/kv/put",
  "/v3/kv/deleterange",
  "/v3/kv/txn",
  "/keys",
  "/history",
];

async function openClosed(t: TestContext): Promise<URL> {
  const { address } = await openFakeServer(t, 1);
  const servers = [{ id: 1, address }];
  const page = await PageServer.open({ address: { host: "127.0.0.1", port: 0 }, servers });
  t.after(() => page.close());
  return new URL(page.url);
}

test("each start draws another token of 128 bits", async (t) => {
  const [first, second] = [await openClosed(t), await openClosed(t)];
  assert.match(first.pathname, /^\/[\da-f]{32}\/$/);
  assert.notEqual(first.pathname, second.pathname);
});

test("without the whole token, every request gets the same sentence and changes nothing", async (t) => {
  const url = await openClosed(t);
  const token = url.pathname.slice(1, -1);
  const almost = `${token.slice(0, -1)}${token.endsWith("0") ? "1" : "0"}`;
  for (const prefix of ["", "/", `/${almost}`, `/${token.slice(0, -1)}`, `/x/${token}`]) {
    const requests = [
      ...[...READS, "/nothing", `/?${token}`].map((path) => ({ path: prefix + path })),
      ...[...POSTS, ...JOB_PATHS].map((path) => ({ path: prefix + path, body: PUT })),
      { path: `${prefix}/`, method: "OPTIONS" },
    ];
    for (const request of requests) {
      const { status, text } = await ask(url.origin, request);
      assert.equal(status, 403, request.path);
      assert.match(text, REFUSAL);
      assert.ok(!text.includes(token));
    }
  }
  const { text } = await ask(`${url}v3/kv/range`, { body: `{"key":"${base64("card")}"}` });
  assert.doesNotMatch(text, /kvs/);
});

test("HTTP/2 needs the token too", async (t) => {
  const url = await openClosed(t);
  const session = connect(url.origin);
  const statusOf = async (path: string): Promise<unknown> => {
    const [headers] = await once(session.request({ ":path": path }).resume(), "response");
    return headers[":status"];
  };
  assert.deepEqual([await statusOf("/"), await statusOf(url.pathname)], [403, 200]);
  session.destroy();
});

test("the printed address serves files, keys and events, and keeps its token to itself", async (t) => {
  const url = await openClosed(t);
  const page = await fetch(url.href.slice(0, -1));
  assert.deepEqual([page.status, page.url], [200, url.href]);
  assert.equal(page.headers.get("referrer-policy"), "same-origin");
  assert.equal(page.headers.get("set-cookie"), null);
  const files = [...(await page.text()).matchAll(/(?:href|src)="([^"]+\.(?:css|js))"/g)];
  assert.ok(files.length > 1);
  for (const [, file = ""] of files) assert.equal((await ask(`${new URL(file, url)}`)).status, 200);
  assert.equal((await ask(`${url}v3/kv/put`, { body: PUT })).status, 200);
  const viewer = await Viewer.open(t, url.href);
  await viewer.sees("the server", ({ servers }) => servers.length === 1);
});
