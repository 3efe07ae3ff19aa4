/** A member whose store is outvoted answers nothing from it, by any way in. */

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { callAt, RunningMember } from "@holdfast/node";
import { GrpcClient, serve, WATCH } from "@holdfast/server";
import { eventually, freePorts } from "@holdfast/testkit";
import { connect, open } from "holdfast";
import { ask } from "./requests.ts";
import { newDir, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

test("application-15 an outvoted store ends its streams, refuses each call, and loses its clients", async (t) => {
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

  // It can't keep its store, so no repair ends the test early.
  const blocker = join(String(dirs[0]), "differing");
  writeFileSync(blocker, "");
  RunningMember.partsOf(odd)?.port.store.local.history(bytes("k"), ({ value }) => !value.fill(63));
  await sound.kv.put("other", "change");
  const why = /Use another member, as this one differs from members 2 and 3 in the store/;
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
  assert.notEqual(id, 1, "its page shows the state of another member, or none");
  assert.doesNotMatch(odd.metrics(), /holdfast_schedule/);
  await assert.rejects(odd.kv.get("k", { timeoutMs: 1000 }), { code: "NOT_DONE" });
  assert.equal((await client.kv.get("k", { timeoutMs: 60_000 }))?.value, "right");
  const statusOf = async (path: string) => (await ask(`http://${server.address}${path}`)).status;
  assert.deepEqual([await statusOf("/livez"), await statusOf("/readyz")], [200, 503]);
  await eventually("another one leads", () => odd.status().role !== "leader");

  // The member that is asked is in the majority, and has no difference of its own.
  rmSync(blocker);
  await sound.members.adopt(2);
  assert.equal((await odd.kv.get("k", { timeoutMs: 60_000 }))?.value, "right");
});
