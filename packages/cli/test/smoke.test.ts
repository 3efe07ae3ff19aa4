/** Three real servers, gRPC and a kill of the leader, for the quick tier. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcClient, GrpcStatusError, PUT, WATCH } from "@holdfast/server";
import { eventually, Servers, tmpDir } from "@holdfast/testkit";

const UNAVAILABLE = 14;
const key = Buffer.from("k");

/** Repeats the put while there is no leader. Returns the revision of the acknowledged one. */
async function put(client: GrpcClient, value: string): Promise<number> {
  let revision = 0;
  await eventually(`the put of ${value} is acknowledged`, async () => {
    try {
      const { header } = await client.call(PUT, { kind: "put", key, value: Buffer.from(value) });
      revision = header?.revision ?? assert.fail("no revision");
    } catch (error) {
      if (!(error instanceof GrpcStatusError && error.status === UNAVAILABLE)) throw error;
    }
    return revision > 0;
  });
  return revision;
}

test("a watch by gRPC sees the puts from before and after kill -9 of the leader", async (t) => {
  const servers = await Servers.start(t, { dir: tmpDir(t), count: 3, flags: [] });
  const leader = await servers.leader();
  const client = new GrpcClient(servers.url(leader === 1 ? 2 : 1));
  t.after(() => client.close());
  const watch = client.open(WATCH);
  const defaults = { progressNotify: false, filters: [], prevKv: false, watchId: 0 };
  watch.send({ create: { key, rangeEnd: new Uint8Array(0), startRevision: 1, ...defaults } });
  assert.equal((await watch.next())?.created, true);

  const before = await put(client, "before");
  await servers.crash(leader);
  const after = await put(client, "after");

  const values = new Map<number, string>();
  while (!values.has(after)) {
    const { events = [] } = (await watch.next()) ?? assert.fail("the watch ended");
    for (const { kv } of events)
      values.set(kv?.modRevision ?? 0, `${Buffer.from(kv?.value ?? [])}`);
  }
  assert.deepEqual([values.get(before), values.get(after)], ["before", "after"]);
  assert.notEqual(await servers.leader(), leader);
});
