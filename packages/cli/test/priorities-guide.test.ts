/** Follows the priorities of docs/guide/members.md on servers, with the commands on that page. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@holdfast/testkit";
import { fromEnv } from "holdfast";
import { Guide } from "./guide.ts";
import { GuideCluster } from "./guide-cluster.ts";
import { valueIn } from "./guide-steps.ts";
import { put, range } from "./kv-client.ts";

const guide = new Guide("members.md");

test("two hosts and a small third keep the leader in place, and a learner serves reads", async (t) => {
  const cluster = await GuideCluster.open(t);
  const { servers } = cluster;
  const leads = (id: number): Promise<void> =>
    eventually(`member ${id} leads`, async () => (await servers.leader()) === id);
  const says = guide.section("Choose where the leader runs");
  const serve = (id: number, setting: string): void => {
    const HOLDFAST_PRIORITY = valueIn(says(setting).text);
    const { priority } = fromEnv({ HOLDFAST_DIR: cluster.path("new"), HOLDFAST_PRIORITY });
    const line = servers.commandLine(id, servers.dir(id), servers.list(servers.ids));
    servers.run(id, [...line, `--priority=${priority}`]);
  };
  for (const [id, setting] of [
    [1, "HOLDFAST_PRIORITY=2"],
    [3, "HOLDFAST_PRIORITY=0"],
  ] as const) {
    await cluster.stop(id);
    serve(id, setting);
    await cluster.isWhole();
  }
  await leads(1);
  await cluster.run(says("holdfast member list"));
  assert.match(await cluster.run("holdfast status"), /priority\n.* 2\n.* 1\n.* 0\n/);
  const refused = await cluster.attempt("holdfast member lead 3");
  assert.match(refused.stderr, /Member 3 has priority 0, so it wouldn't stay leader/);

  await servers.crash(1);
  await leads(2);
  await cluster.makesProgress();
  serve(1, "HOLDFAST_PRIORITY=2");
  await cluster.isWhole();
  await cluster.run(says("holdfast member priority"));
  await leads(2);
  assert.match(await cluster.run("holdfast member list"), /^1 .* 0$/m);

  const replicas = guide.section("Learners as read replicas");
  await cluster.run(replicas("holdfast member add"));
  servers.start(4, [1, 2, 3, 4]);
  const read = async (serializable: boolean): Promise<string | undefined> =>
    (await range(servers.url(4), { key: "greeting", serializable }))?.pairs[0]?.value;
  await eventually("the learner passes a write on", async () => {
    return (await put(servers.url(4), "greeting", "hello")).kind === "acknowledged";
  });
  await eventually("it serves a linearizable read", async () => (await read(false)) === "hello");
  await cluster.stopClients();
  for (const id of servers.ids) await servers.crash(id);
  assert.deepEqual([await read(true), await read(false)], ["hello", undefined]);
});
