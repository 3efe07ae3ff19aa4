/** The service Cluster and automatic compaction on real members, through the gateway. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { RANGE_REQUEST, RANGE_RESPONSE } from "@holdfast/kv";
import { callAt } from "@holdfast/node";
import {
  type HoldfastServer,
  type InternalServerOptions,
  openServerInternally,
} from "@holdfast/server";
import { eventually, freePorts } from "@holdfast/testkit";
import { connect } from "holdfast";
import { GrpcClient } from "../src/grpc/grpc-client.ts";
import { newDir, openAlone, QUIET } from "./server-scene.ts";

interface Listed {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

interface Answer {
  readonly header?: { readonly member_id: string; readonly revision?: string };
  readonly member?: Listed;
  readonly members?: readonly Listed[];
  readonly leader?: string;
  readonly code?: number;
  readonly message?: string;
}

async function scene(t: TestContext) {
  const home = newDir(t);
  const ports = await freePorts(5);
  const at = (place: number): string => `127.0.0.1:${ports[place - 1]}`;
  const servers = new Map<number, HoldfastServer>();
  const start = async (
    id: number,
    knows: readonly number[],
    more: Partial<InternalServerOptions> = {},
  ) => {
    const server = await openServerInternally({
      id,
      dir: join(home, `${id}`),
      listen: at(id),
      peers: Object.fromEntries(knows.map((one) => [one, at(one)])),
      client: "127.0.0.1:0",
      advertise: [`http://db${id}.example:2379`],
      etcd: { name: `db${id}` },
      timing: { electionTimeoutMs: 400, electionTimeoutMaxMs: 800, heartbeatMs: 40 },
      log: QUIET,
      ...more,
    });
    servers.set(id, server);
    t.after(() => server.close());
  };
  const call = async (id: number, path: string, body: object = {}): Promise<Answer> => {
    const request = { method: "POST", body: JSON.stringify(body) };
    return (await (await fetch(`${url(id)}/v3/${path}`, request)).json()) as Answer;
  };
  const member = (id: number, verb: string, body?: object) =>
    call(id, `cluster/member/${verb}`, body);
  /** Waits until member `id` lists these names with their client URLs. */
  const lists = (id: number, expected: string): Promise<unknown> =>
    eventually(`member ${id} lists ${expected}`, async () => {
      const { members = [] } = await member(id, "list");
      return members.map((one) => `${one.name}@${one.clientURLs}`).join(" ") === expected;
    });
  const stop = async (id: number): Promise<void> => await servers.get(id)?.close();
  const url = (id: number): string => `http://${servers.get(id)?.address}`;
  return { at, start, stop, call, member, lists, url };
}

function named(...ids: number[]): string {
  return ids.map((id) => `db${id}@http://db${id}.example:2379`).join(" ");
}

function assertRefused({ code, message }: Answer, expected: number, text: string): void {
  assert.deepEqual([code, message], [expected, `etcdserver: ${text}`]);
}

test("a cluster grows, changes and shrinks by etcd's requests, with etcd's errors", async (t) => {
  const { at, start, stop, call, member, lists } = await scene(t);
  const urls = (place: number) => ({ peerURLs: [`http://${at(place)}`] });
  const lines: string[] = [];
  await start(1, [1], { log: { ...QUIET, info: (_fields, line) => lines.push(line) } });

  const added = await member(1, "add", { ...urls(2), isLearner: true });
  assert.deepEqual(added.member, { ID: "2", ...urls(2), isLearner: true });
  assert.deepEqual((await member(1, "list")).members, added.members);
  assertRefused(await member(1, "add", urls(2)), 9, "Peer URLs already exists");
  assertRefused(await member(1, "add", { peerURLs: [at(3)] }), 3, "given member URLs are invalid");
  const secure = { peerURLs: [`https://${at(3)}`] };
  assert.match(JSON.stringify(await member(1, "add", secure)), /begin with http:/);
  assertRefused(
    await member(1, "promote", { ID: 2 }),
    9,
    "can only promote a learner member which is in sync with leader",
  );
  assertRefused(await member(1, "promote", { ID: 1 }), 9, "can only promote a learner member");
  assertRefused(await member(1, "remove", { ID: "18446744073709551615" }), 5, "member not found");
  assertRefused(
    await member(1, "remove", { ID: 1 }),
    9,
    "re-configuration failed due to not enough started members",
  );
  const move = (id: number, targetID: number) =>
    call(id, "maintenance/transfer-leadership", { targetID });
  assertRefused(await move(1, 2), 9, "bad leader transferee");

  await start(2, [1, 2]);
  await lists(2, named(1, 2));
  await eventually("it is promoted", async () => !(await member(2, "promote", { ID: 2 })).code);
  assertRefused(await move(2, 2), 9, "not leader");
  await eventually("it can lead", async () => !(await move(1, 2)).code);
  assert.ok(lines.includes("hands over to member 2"));
  const { header, leader } = await call(2, "maintenance/status");
  assert.deepEqual([header?.member_id, leader, header?.revision], ["2", "2", "1"]);

  // The leader has heard where member 1 is, and must not record that again.
  assertRefused(await member(1, "update", { ID: 1, ...urls(2) }), 9, "Peer URLs already exists");
  await member(1, "update", { ID: 1, ...urls(5) });
  const both = await Promise.all([member(1, "add", urls(3)), member(2, "add", urls(4))]);
  assert.deepEqual(both.map((one) => one.member?.ID).sort(), ["3", "4"]);
  const listed = await member(1, "list", { linearizable: true });
  assert.deepEqual(listed.members?.[0]?.peerURLs, urls(5).peerURLs);
  assert.ok(listed.members?.every(({ isLearner }) => isLearner === undefined));

  // While the addition of 4 is in flight.
  await member(1, "remove", { ID: 3 });
  assert.deepEqual(
    (await member(1, "list")).members?.map(({ ID }) => ID),
    ["1", "2", "4"],
  );
  await member(1, "remove", { ID: 4 });
  const left = await member(2, "remove", { ID: 2 });
  await stop(2);
  assert.deepEqual(
    left.members?.map(({ ID }) => ID),
    ["1"],
  );
  assert.equal((await member(1, "add", urls(2))).member?.ID, "5");
});

test("names and client URLs are known of members that are down, and without a leader", async (t) => {
  const { at, start, stop, member, lists } = await scene(t);
  await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])));
  await Promise.all([1, 2, 3].map((id) => lists(id, named(1, 2, 3))));

  // What a caller says of a member only makes this one ask there.
  const roster = (await callAt(at(1), { call: "roster" })) as { members: object[] };
  const forged = { ...roster.members[1], call: "roster", profile: { name: "x", clientUrls: [] } };
  assert.deepEqual(await callAt(at(1), forged), roster);

  await stop(3);
  const learner = { peerURLs: [`http://${at(4)}`], isLearner: true };
  await eventually(
    "there is a leader",
    async () => !(await member(1, "list", { linearizable: true })).code,
  );
  await member(1, "add", learner);
  await start(4, [1, 4]);
  await lists(4, named(1, 2, 3, 4));
  assert.equal(
    (await member(1, "update", { ID: 2, peerURLs: [`http://${at(5)}`] })).code,
    undefined,
  );
  await stop(2);
  await start(2, [1, 2, 3], { advertise: ["http://0.0.0.0:1"], etcd: {} });
  const changed = `${named(1)} 2@http://127.0.0.1:1 ${named(3, 4)}`;
  await lists(1, changed);
  await eventually("the address of its new start is recorded", async () => {
    return (await member(1, "list")).members?.[1]?.peerURLs[0] === `http://${at(2)}`;
  });

  await Promise.all([1, 2, 4].map(stop));
  await start(1, [1, 2, 3]);
  await lists(1, changed);
});

test("a removed member serves only operators, until it is added again", async (t) => {
  const { at, start, stop, call, member, lists, url } = await scene(t);
  await Promise.all([1, 2, 3, 4].map((id) => start(id, [1, 2, 3, 4])));
  await Promise.all([1, 3].map((id) => lists(id, named(1, 2, 3, 4))));
  const dial = (id: number): GrpcClient => {
    const client = new GrpcClient(url(id));
    t.after(() => client.close());
    return client;
  };
  const range = ["etcdserverpb.KV/Range", RANGE_REQUEST, RANGE_RESPONSE] as const;
  const read = (client: GrpcClient) =>
    client.call(range, { kind: "range", key: Uint8Array.of(1), serializable: true });
  const readsJson = (id: number): Promise<boolean> =>
    call(id, "kv/range", { key: "AQ==", serializable: true }).then(
      () => true,
      () => false,
    );
  const before = dial(3);
  await read(before);
  const client = await connect({ members: [at(3)], log: QUIET });
  t.after(() => client.close());
  await client.kv.put("k", "before");

  await stop(4);
  await eventually("4 is removed", async () => (await member(1, "remove", { ID: 4 })).code === 5);
  assert.equal((await member(3, "remove", { ID: 3 })).members?.length, 2);
  await start(4, [1, 2, 3, 4]);

  await eventually("its connection ends", async () => !(await before.isOpen()));
  for (const id of [3, 4]) {
    await eventually(`${id} drops requests`, async () => !(await readsJson(id)));
    const after = dial(id);
    await assert.rejects(read(after));
    await eventually("it takes no connection", async () => !(await after.isOpen()));
    const health = await (await fetch(`${url(id)}/health`)).text();
    assert.match(health, /was removed from the cluster|isn't a member of the cluster/);
    const status = await callAt(at(id), { call: "status" });
    assert.match(JSON.stringify(status), /holdfast member add/);
  }

  const newcomer = await connect({ members: [at(3)], log: QUIET });
  t.after(() => newcomer.close());
  for await (const { kind, text } of newcomer.events()) {
    assert.ok(kind !== "connected" || !text.includes(at(3)), text);
    if (kind === "connected") break;
  }
  await client.kv.put("k", "afterwards");

  const change = { do: "add", id: 3, address: at(3) };
  await callAt(at(1), { call: "change-members", change });
  await eventually("it serves again", () => readsJson(3));
  await read(dial(3));
});

test("a server with automatic compaction compacts its store", async (t) => {
  const url = await openAlone(t, { etcd: { autoCompaction: { mode: "periodic", retention: 30 } } });
  const post = (path: string, body: object): Promise<string> =>
    fetch(`${url}/v3/kv/${path}`, { method: "POST", body: JSON.stringify(body) }).then((one) =>
      one.text(),
    );
  await post("put", { key: "YQ==" });
  await post("put", { key: "YQ==" });
  await eventually("revision 2 is gone", async () =>
    (await post("range", { key: "YQ==", revision: 2 })).includes("has been compacted"),
  );
});
