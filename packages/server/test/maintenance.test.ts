/** What operators and their probes ask a server: version, health, status, alarms, hashes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotCommittedError } from "@holdfast/replica";
import { HEALTH_REQUEST, HEALTH_RESPONSE } from "../src/etcd/health-messages.ts";
import { SKIP } from "../src/etcd/remotes.ts";
import { fill, withApi } from "./api-scene.ts";
import { openAlone, QUIET } from "./server-scene.ts";
import { base64, bytes } from "./text.ts";

const CHECK = ["grpc.health.v1.Health/Check", HEALTH_REQUEST, HEALTH_RESPONSE] as const;
const WATCH = ["grpc.health.v1.Health/Watch", HEALTH_REQUEST, HEALTH_RESPONSE] as const;

async function get(url: string): Promise<string> {
  const response = await fetch(url);
  return `${response.status} ${await response.text()}`;
}

test("the version is that of etcd 3.6, in plain numbers", async () => {
  await withApi(async ({ url }) => {
    const body = '{"etcdserver":"3.6.5","etcdcluster":"3.6.0","storage":"3.6.0"}';
    assert.equal((await get(`${url}/version`)).trim(), `200 ${body}`);
  });
});

test("a member without a leader is alive, but ready only for local reads", async () => {
  await withApi(async ({ node, url }) => {
    assert.equal(await get(`${url}/readyz`), "200 ok\n");
    assert.equal(await get(`${url}/livez?verbose`), "200 [+]serializable_read ok\nok\n");
    node.statusOverrides = { trouble: "knows no leader" };

    assert.equal(
      await get(`${url}/readyz`),
      "503 [+]data_corruption ok\n[+]serializable_read ok\n" +
        "[-]linearizable_read failed: Member 2 knows no leader.\n[+]non_learner ok\n",
    );
    assert.equal(await get(`${url}/readyz?exclude=linearizable_read`), "200 ok\n");
    assert.equal(await get(`${url}/readyz/non_learner`), "200 ok\n");
    assert.match(await get(`${url}/health?serializable=true`), /^200/);

    node.peekFailure = new NotCommittedError("no-leader", "It has no state yet");
    assert.match(await get(`${url}/health?serializable=true`), /^503/);
    assert.match(await get(`${url}/readyz/serializable_read`), /^503/);
    assert.equal(await get(`${url}/livez`), "200 ok\n");
    node.statusOverrides = { state: "failed", trouble: "has stopped" };
    assert.match(await get(`${url}/livez`), /^503 .*Member 2 has stopped/);
  });
});

test("readiness needs a read, a vote and no corruption; health needs no alarm", async () => {
  await withApi(async ({ node, url, post }) => {
    node.apply({ kind: "alarm", action: "activate", member: 1, type: "nospace" });
    assert.match(await get(`${url}/health`), /^503 .*"reason":"ALARM NOSPACE"/);
    assert.match(await get(`${url}/health?exclude=NOSPACE`), /^200/);
    assert.match(await get(`${url}/readyz`), /^200/);

    node.apply({ kind: "alarm", action: "activate", member: 1, type: "corrupt" });
    node.members = { list: () => [{ id: 2, part: "learner", address: "", isLeader: false }] };
    node.failure = new NotCommittedError("no-leader", "No leader");
    const failed = (await get(`${url}/readyz`)).match(/(?<=\[-\])\w+/g);
    assert.deepEqual(failed, ["data_corruption", "linearizable_read", "non_learner"]);
    const { body } = await post("/v3/maintenance/status", {});
    assert.equal((body as { isLearner: boolean }).isLearner, true);

    node.hasDiscovery = true;
    assert.equal(await get(`${url}/readyz/non_learner`), "200 ok\n");
  });
});

test("gRPC's health service reports each change", async () => {
  await withApi(async ({ node, grpc }) => {
    assert.deepEqual(await grpc.call(CHECK, { service: "" }), { status: "serving" });
    await assert.rejects(grpc.call(CHECK, { service: "other" }), { status: 5 });
    const [watch, other] = [grpc.open(WATCH), grpc.open(WATCH)];
    watch.end({ service: "" });
    other.end({ service: "other" });
    assert.deepEqual(await watch.next(), { status: "serving" });
    assert.deepEqual(await other.next(), { status: "service-unknown" });

    node.statusOverrides = { trouble: "knows no leader" };
    assert.deepEqual(await watch.next(), { status: "not-serving" });
    node.statusOverrides = {};
    assert.deepEqual(await watch.next(), { status: "serving" });
  });
});

test("hashes depend on the history up to their revision, and alarms are listed by a read", async () => {
  await withApi(async ({ node, post }) => {
    const ask = async (path: string, body: object) =>
      (await post(`/v3/maintenance/${path}`, body)).body as Record<string, unknown>;
    fill(node, 3, bytes("a"));
    const { hash, hash_revision: revision } = await ask("hashkv", {});
    fill(node, 1, bytes("b"));

    assert.deepEqual([typeof hash, revision], ["number", "4"]);
    assert.equal((await ask("hashkv", { revision }))["hash"], hash);
    assert.notEqual((await ask("hash", {}))["hash"], hash);
    assert.equal((await ask("hashkv", { revision: 9 }))["code"], 11);
    assert.equal((await ask("downgrade", { version: "3.5" }))["code"], 12);
    assert.equal((await post("/v3/maintenance/defragment", {})).status, 200);
    assert.equal((await ask("alarm", {}))["alarms"], undefined);
    assert.deepEqual([node.proposals, node.reads], [0, 1]);
  });
});

test("revisions are skipped, and never go back", async () => {
  await withApi(async ({ grpc }) => {
    for (const revision of [100, 100, 50, -1]) {
      assert.equal((await grpc.call(SKIP, { revision })).header?.revision, 100);
    }
    await assert.rejects(grpc.call(SKIP, { revision: 2 ** 60 }), { status: 11 });
  });
});

test("a store at its quota shows NOSPACE until keys are deleted", async (t) => {
  const url = await openAlone(t, { quotaBytes: 10_000, log: QUIET });
  const post = async (path: string, body: object = {}) => {
    const response = await fetch(`${url}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    return (await response.json()) as Record<string, unknown>;
  };
  const put = (key: string, length: number) =>
    post("kv/put", { key: base64(key), value: base64("x".repeat(length)) });
  assert.equal((await put("a", 20_000))["code"], 8);
  await put("a", 9000);
  assert.equal((await post("maintenance/alarm"))["alarms"], undefined);

  assert.equal((await put("b", 2000))["code"], 8);
  const alarms = [{ memberID: "1", alarm: "NOSPACE" }];
  assert.deepEqual((await post("maintenance/alarm"))["alarms"], alarms);
  const { errors, dbSizeQuota } = await post("maintenance/status");
  assert.deepEqual([errors, dbSizeQuota], [["memberID:1 alarm:NOSPACE "], "10000"]);
  assert.match(await get(`${url}/health`), /^200/);

  await post("kv/deleterange", { key: base64("a") });
  await put("a", 9000);
  assert.equal((await post("maintenance/alarm"))["alarms"], undefined);
});
