/** What those without credentials learn about a member that its own command has stopped. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { callAt } from "@holdfast/node";
import { serve } from "@holdfast/server";
import { eventually, freeAddresses, tmpDir } from "@holdfast/testkit";
import { machine, open } from "holdfast";
import { addUsers, gateway, succeed } from "./auth-scene.ts";
import { ask } from "./requests.ts";
import { QUIET } from "./server-scene.ts";

const PROBES = [
  "/health",
  "/health?serializable=true",
  "/livez",
  "/readyz",
  "/readyz/linearizable_read",
];
const POSTS = [
  "cluster/member/list",
  "auth/status",
  "auth/authenticate",
  "kv/range",
  "maintenance/status",
];

async function stopped(t: TestContext, hasAuth: boolean) {
  const [peer = ""] = await freeAddresses(1);
  const charge = (_: object, who: string): void => assert.fail(`no account for ${who}`);
  const shop = machine({ state: () => ({}), commands: { charge }, onThrow: "stop" });
  const member = await open({ dir: tmpDir(t), members: { 1: peer }, machine: shop, log: QUIET });
  t.after(() => member.close());
  const server = await serve(member, { listen: "127.0.0.1:0", requestTimeoutMs: 60_000 });
  const url = `http://${server.address}`;
  if (hasAuth) {
    await addUsers(gateway(url));
    await succeed(gateway(url), "auth/enable");
  }
  await member.do.charge("ann\n[+]forged ok\x1b\u2028").catch(() => {});
  await eventually("it has stopped", () => member.status().state === "failed");
  const get = async (path: string): Promise<string> =>
    (await ask(url + path, { method: "GET" })).text;
  return { url, peer, get };
}

test("with auth, no open route or call has the error", async (t) => {
  const { url, peer, get } = await stopped(t, true);
  for (const path of PROBES) assert.match(await get(path), /has stopped: its log says why/);
  const body = { linearizable: true, name: "root", password: "wrong" };
  const answers = await Promise.all([
    ...[...PROBES, "/metrics", "/version", "/status", "/events", "/live"].map(get),
    ...POSTS.map((path) => gateway(url)(path, body)),
    ...["members", "roster", "status"].map((call) => callAt(peer, { call }).catch(String)),
  ]);
  assert.doesNotMatch(JSON.stringify(answers), /no account|forged/);
});

test("without auth, the probes have the error, as plain text on its line", async (t) => {
  const { get } = await stopped(t, false);
  const shown = String.raw`no account for ann\x0a[+]forged ok\x1b\u{2028}`;
  for (const path of PROBES) {
    const text = await get(path);
    assert.ok((path.startsWith("/health") ? JSON.parse(text).reason : text).includes(shown), text);
  }
});
