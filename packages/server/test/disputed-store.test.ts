/** While the stores differ, a member answers nothing from its own, by any way in. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { callAt, RunningMember } from "@holdfast/node";
import { GrpcClient, serve, WATCH } from "@holdfast/server";
import { eventually, freePorts } from "@holdfast/testkit";
import { connect, open } from "holdfast";
import { ask } from "./requests.ts";
import { newDir, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

test("application-15 a disputed store ends its streams, and refuses each call", async (t) => {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const dirs = addresses.map(() => newDir(t));
  const all = await Promise.all(
    dirs.map((dir, at) => open({ id: at + 1, dir, members, log: QUIET })),
  );
  const [odd = assert.fail(), sound = assert.fail()] = all;
  const server = await serve(odd, { listen: "127.0.0.1:0" });
  const client = await connect({ members: addresses.slice(0, 1), log: QUIET });
  const grpc = new GrpcClient(`http://${server.address}`);
  t.after(async () => {
    grpc.close();
    await Promise.all([client, ...all].map((one) => one.close()));
  });
  for (const member of all) await eventually("it is ready", () => !member.status().trouble);
  await client.kv.put("k", "right");
  assert.equal((await odd.kv.get("k"))?.value, "right");
  sound.schedule("sweep", { nextRun: () => null }, () => {});
  await eventually("the schedule", () => odd.metrics().includes("holdfast_schedule"));
  const stream = grpc.open(WATCH);
  const request = {
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
  };
  stream.send({ create: { key: bytes("k"), rangeEnd: bytes(""), ...request } });
  await stream.next();

  RunningMember.partsOf(odd)?.port.store.local.history(bytes("k"), ({ value }) => !value.fill(63));
  await sound.kv.put("other", "change");
  const why = /because members differ in the store/;
  await assert.rejects(stream.next(), { message: why });

  const key = base64("k");
  const calls = {
    "kv/range": [{ key }, { key, serializable: true }],
    "kv/txn": [{ success: [{ request_range: { key, serializable: true } }] }],
    "kv/put": [{ key, prev_kv: true }],
    "lease/leases": [{}],
    watch: [{ create_request: { key, start_revision: 1 } }],
    "election/observe": [{ name: key }],
    "maintenance/hash": [{}],
    "maintenance/snapshot": [{}],
  };
  for (const [path, bodies] of Object.entries(calls)) {
    for (const body of bodies) {
      const answer = await ask(`http://${server.address}/v3/${path}`, {
        body: JSON.stringify(body),
      });
      assert.deepEqual([path, answer.status], [path, 503]);
      assert.match(answer.text, why);
    }
  }
  for (const call of ["snapshot", "store", "machine", "keys"]) {
    const request = { call, key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    await assert.rejects(callAt(String(addresses[0]), request), { message: why });
  }
  for (const [path, body] of [["machine"], ["keys", JSON.stringify({ key })]]) {
    assert.match((await ask(`http://${server.address}/${path}`, { body })).text, why);
  }
  const { id } = JSON.parse((await ask(`http://${server.address}/live/machine`)).text);
  assert.equal(id, undefined, "its page shows no state");
  assert.doesNotMatch(odd.metrics(), /holdfast_schedule/);
  await assert.rejects(odd.kv.get("k", { timeoutMs: 1000 }), { code: "NOT_DONE" });
  await assert.rejects(client.kv.get("k", { timeoutMs: 3000 }), { code: "NOT_DONE" });
  const statusOf = async (path: string) => (await ask(`http://${server.address}${path}`)).status;
  assert.deepEqual([await statusOf("/livez"), await statusOf("/readyz")], [200, 503]);

  await sound.members.adopt(2);
  await eventually("it is ready again", () => !odd.status().trouble);
  for (const { kv } of [odd, client])
    assert.equal((await kv.get("k", { timeoutMs: 60_000 }))?.value, "right");
});
