/** Who may control a cluster through the page, and what the answers are. */

import assert from "node:assert/strict";
import { request } from "node:http";
import { test } from "node:test";
import { eventually } from "@holdfast/testkit";
import type { ClusterControls } from "../src/page/cluster-controls.ts";
import type { ServerEvent } from "../src/page/view.ts";
import { TEST_PREFIX } from "../src/page/write-test.ts";
import { openFakeServer, openPage, openScripted, Viewer } from "./page-scene.ts";
import { base64 } from "./text.ts";

function fakeControls(): ClusterControls & { readonly done: string[] } {
  const done: string[] = [];
  return {
    done,
    processOf: (id) => ({ process: "paused", isCutOff: id === 2, sinceMs: 5 }),
    control: (id, action) => {
      if (action === "resume") return `Member ${id} isn't running.`;
      done.push(`${action} ${id}`);
      return undefined;
    },
  };
}

async function post(
  url: string,
  path: string,
  headers: Record<string, string>,
): Promise<{ status: number; message?: string }> {
  return await new Promise((resolve, reject) => {
    const asked = request(url + path, { method: "POST", headers });
    asked.once("error", reject);
    asked.once("response", async (answer) => {
      const text = (await answer.toArray()).join("");
      const { message } = JSON.parse(text || "{}") as { message?: string };
      resolve({ status: answer.statusCode ?? 0, ...(message !== undefined && { message }) });
    });
    asked.end();
  });
}

test("the page controls servers, and is told why something isn't possible", async (t) => {
  const controls = fakeControls();
  const servers = [1, 2].map((id) => ({ id, address: "127.0.0.1:9" }));
  const { url } = await openPage(t, { servers, controls });
  const headers = { origin: url };
  assert.deepEqual(await post(url, "/servers/1/kill", headers), { status: 204 });
  assert.deepEqual(await post(url, "/servers/2/cut-off", headers), { status: 204 });
  assert.deepEqual(controls.done, ["kill 1", "cut-off 2"]);
  assert.deepEqual(await post(url, "/servers/1/resume", headers), {
    status: 409,
    message: "Member 1 isn't running.",
  });
  assert.equal((await post(url, "/servers/3/kill", headers)).status, 404);
  assert.equal((await post(url, "/servers/1/explode", headers)).status, 404);
  assert.equal((await fetch(`${url}/servers/1/kill`)).status, 405);

  const viewer = await Viewer.open(t, url);
  const view = await viewer.sees("anything", () => true);
  assert.equal(view.hasControls, true);
  assert.deepEqual(
    view.servers.map(({ process, isCutOff, sinceMs }) => [process, isCutOff, sinceMs]),
    [
      ["paused", false, 5],
      ["paused", true, 5],
    ],
  );
});

test("pages of other origins, other host names, and requests without an origin control nothing", async (t) => {
  const controls = fakeControls();
  const { url } = await openPage(t, { servers: [{ id: 1, address: "127.0.0.1:9" }], controls });
  const { host, port } = new URL(url);
  const strangers: Record<string, string>[] = [
    {},
    { origin: "http://evil.example" },
    { origin: "null" },
    { origin: `http://127.0.0.1:${Number(port) + 1}` },
    { origin: `http://evil.example:${port}`, host: `evil.example:${port}` },
  ];
  for (const headers of strangers) {
    for (const path of ["/servers/1/kill", "/test/start"]) {
      const { status } = await post(url, path, { host, ...headers });
      assert.equal(status, 403, JSON.stringify(headers));
    }
  }
  assert.deepEqual(controls.done, []);
});

test("without a supervisor, there are no controls and no write test", async (t) => {
  const { url } = await openPage(t, { servers: [{ id: 1, address: "127.0.0.1:9" }] });
  for (const path of ["/servers/1/kill", "/test/start"]) {
    assert.equal((await post(url, path, { origin: url })).status, 404);
  }
});

test("people can't change the keys of the write test on the page", async (t) => {
  const { address } = await openFakeServer(t, 1);
  const servers = [{ id: 1, address }];
  const local = await openPage(t, { servers, controls: fakeControls() });
  const production = await openPage(t, { servers });
  const deleteKey = async (url: string, key: string): Promise<number> => {
    const body = JSON.stringify({ key: base64(key) });
    return (await fetch(`${url}/v3/kv/deleterange`, { method: "POST", body })).status;
  };
  assert.equal(await deleteKey(local.url, `${TEST_PREFIX}1`), 400);
  assert.equal(await deleteKey(local.url, "mine"), 200);
  assert.equal(await deleteKey(production.url, `${TEST_PREFIX}1`), 200);
  const putInTxn = async (key: string): Promise<number> => {
    const failure = [{ request_txn: { success: [{ request_put: { key: base64(key) } }] } }];
    const body = JSON.stringify({ failure });
    return (await fetch(`${local.url}/v3/kv/txn`, { method: "POST", body })).status;
  };
  assert.deepEqual([await putInTxn(`${TEST_PREFIX}1`), await putInTxn("mine")], [400, 200]);
});

test("the write test starts and stops on the page", async (t) => {
  const { address } = await openFakeServer(t, 1);
  const { url } = await openPage(t, { servers: [{ id: 1, address }], controls: fakeControls() });
  const viewer = await Viewer.open(t, url);
  await viewer.sees("it isn't running", ({ test: writes }) => writes?.isRunning === false);
  assert.equal((await post(url, "/test/start", { origin: url })).status, 204);
  await viewer.sees("it writes", ({ test: writes }) => (writes?.acknowledged ?? 0) > 10);
  assert.equal((await post(url, "/test/stop", { origin: url })).status, 204);
  await viewer.sees("it has stopped", ({ test: writes }) => writes?.isRunning === false);
});

test("lost connections between servers are events only without a supervisor", async (t) => {
  const address = await openScripted(t, (request, response) => {
    if (request.url !== "/events") return void response.writeHead(404).end("{}");
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const [number, kind] of ["disconnected", "connected", "started"].entries()) {
      const event: ServerEvent = { at: number, node: 1, kind, text: `Member 1 ${kind}.` };
      response.write(`id: x-${number}\ndata: ${JSON.stringify(event)}\n\n`);
    }
  });
  const servers = [{ id: 1, address }];
  const kindsOn = async (url: string): Promise<string[]> => {
    const viewer = await Viewer.open(t, url);
    await eventually("the last event", () => viewer.events.at(-1)?.kind === "started");
    return viewer.events.map(({ kind }) => kind);
  };
  const local = await openPage(t, { servers, controls: fakeControls() });
  assert.deepEqual(await kindsOn(local.url), ["started"]);
  const production = await openPage(t, { servers });
  assert.deepEqual(await kindsOn(production.url), ["disconnected", "connected", "started"]);
});
