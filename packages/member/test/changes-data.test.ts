/** Which calls make a restored cluster one that has writes. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Command } from "@holdfast/kv";
import { bytes } from "./cache-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

type Started = Awaited<ReturnType<MemberScene["start"]>>;
type Act = (member: Started) => unknown;

const DAILY = { everyMs: 86_400_000 };
const HOLDER = { kind: "put", key: bytes("name/7"), lease: 7n } as const;
const idle = (): void => {};
const executing =
  (command: Command): Act =>
  ({ port }) =>
    port.store.execute(command);

const IDLE: Record<string, Act> = {
  leading: ({ cluster }) =>
    void cluster.lead("poller", ({ signal }) => once(signal as AbortSignal, "abort")).catch(idle),
  "a lock with a waiter": ({ cluster }) => cluster.lock("lock", idle),
  "a lock of an etcd client": executing({ kind: "txn", success: [HOLDER] }),
  "a job that was done before": ({ cluster }) => cluster.once("done", idle),
  "a new schedule": ({ cluster }) => void cluster.schedule("new", DAILY, idle),
  "a new rule for a schedule": ({ cluster }) =>
    void cluster.schedule("old", { everyMs: 3_600_000 }, idle),
  "an unlock of an etcd client": ({ port, replica }) =>
    replica.status().id === 1 && port.store.execute({ kind: "delete-range", key: HOLDER.key }),
  "a refused put": executing({ kind: "put", key: bytes("key"), lease: 8n }),
};

const CHANGES: Record<string, Act> = {
  "a put with a TTL": ({ cluster }) => cluster.kv.put("key", "new", { ttlMs: 1000 }),
  "a put with the lease of a lock": executing({ ...HOLDER, key: bytes("key") }),
  "a put beside the key of a holder": executing({
    kind: "txn",
    success: [HOLDER, { kind: "txn", success: [{ kind: "put", key: bytes("key") }] }],
  }),
  "a delete": ({ cluster }) => cluster.kv.delete("key"),
  "a delete from a holder's key on": executing({
    kind: "delete-range",
    key: HOLDER.key,
    rangeEnd: bytes("z"),
  }),
  "a change of auth": executing({ kind: "role-add", name: "reader" }),
  "a finished job": ({ cluster }) => cluster.once("job", idle),
  "a run of a schedule": ({ cluster }) => void cluster.schedule("new", { everyMs: 2000 }, idle),
  "a request for a run": ({ cluster }) => cluster.schedules.run("old"),
  "the removal of a schedule": ({ cluster }) => cluster.schedules.remove("old"),
};

for (const [name, act] of Object.entries({ ...IDLE, ...CHANGES })) {
  test(`restore-3 ${name} ${name in CHANGES ? "is" : "is not"} a change of data`, () =>
    withMembers(async (stage) => {
      const [one, two, { cluster, port, replica, parts }] = await stage.startAll();
      await cluster.kv.put("key", "old");
      await cluster.once("done", idle);
      await port.store.execute({ kind: "lease-grant", id: HOLDER.lease, ttl: 600 });
      await port.store.execute(HOLDER);
      const declared = new AbortController();
      const fail = (): void => assert.fail("語".repeat(1000));
      cluster.schedule("old", DAILY, fail, { signal: declared.signal, attempts: 1 });
      await cluster.schedules.run("old");
      await stage.clock.sleep(2000);
      declared.abort();
      await cluster.kv.compact();
      const { applied: index, term } = replica.status();

      await Promise.all([one, two].map(act));
      await stage.clock.sleep(5000);

      assert.equal(parts.agreement.lastWrite.isAfter({ index, term }), name in CHANGES);
    }));
}
