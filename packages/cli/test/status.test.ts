/** `holdfast status`: which server's view of the leader counts. */

import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { StatusPage } from "@holdfast/server";
import { freeAddresses, runCli } from "@holdfast/testkit";
import { leaderOf, spareVotersOf } from "../src/commands/status.ts";
import type { EndpointStatus } from "../src/remote/endpoint-status.ts";

function statusWith(term: number, leader: number, more: Partial<StatusPage> = {}): EndpointStatus {
  const status: StatusPage = {
    id: 1,
    clusterId: 1,
    peerAddress: "",
    members: [],
    state: "running",
    explanation: [],
    role: "follower",
    term,
    leader,
    commit: 0,
    applied: 0,
    upMs: 0,
    log: { first: 1, last: 0, durable: 0, bytes: 0, runs: [] },
    snapshot: null,
    store: {
      revision: 1,
      compactedRevision: -1,
      keys: 0,
      historyBytes: 0,
      leases: 0,
      watchers: 0,
    },
    peers: [],
    commits: [],
    ...more,
  };
  return { endpoint: "127.0.0.1:1", status };
}

test("leaderOf uses only servers with the highest term", () => {
  assert.equal(leaderOf([statusWith(3, 2), statusWith(3, 2), statusWith(3, 0)]), 2);
  assert.equal(leaderOf([statusWith(3, 2), statusWith(4, 0)]), undefined);
  assert.equal(leaderOf([statusWith(3, 2), statusWith(4, 1)]), 1);
  assert.equal(leaderOf([{ endpoint: "a:1", error: "ECONNREFUSED" }, statusWith(2, 3)]), 3);
  assert.equal(leaderOf([{ endpoint: "a:1", error: "ECONNREFUSED" }]), undefined);
});

test("the current leader says how many voters may fail, or else the most cautious follower", () => {
  const [one, two] = [statusWith(3, 2, { spareVoters: 1 }), statusWith(3, 2, { spareVoters: 2 })];
  const leaderIn = (term: number) => statusWith(term, 2, { role: "leader", spareVoters: 2 });
  assert.equal(spareVotersOf([one, leaderIn(3)]), 2);
  assert.equal(spareVotersOf([leaderIn(2), two, one]), 1);
  assert.equal(spareVotersOf([statusWith(3, 2), leaderIn(2)]), undefined);
});

test("status says what is wrong with a server and why, and that it uses packs", async (t) => {
  const why = "Member 1 knows no leader: b:7101 has refused connections for 12 s.";
  const page = { ...statusWith(3, 0).status, explanation: [why], usesPacks: true };
  const server = createServer((_request, response) => response.end(JSON.stringify(page)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { code, stdout } = await runCli(t, ["status", `--endpoints=${endpoint}`]);
  assert.equal(code, 1);
  assert.match(stdout, /, uses packs$/m);
  assert.deepEqual(stdout.trimEnd().split("\n").slice(-2), [`${endpoint}: ${why}`, "no leader"]);
});

test("if no member answers, status says so, and has the errors below its table", async (t) => {
  const [address = ""] = await freeAddresses(1);
  const { code, stdout } = await runCli(t, ["status", `--members=${address}`]);
  assert.equal(code, 1);
  assert.deepEqual(stdout.trimEnd().split("\n").slice(1), [
    `${address}  -   unknown`,
    `${address}: connect ECONNREFUSED ${address}`,
    "no member answers",
  ]);
});

test("status shows a learner as such", async (t) => {
  const members = [{ id: 1, part: "learner", address: "a:7101", isLeader: false }] as const;
  const { status: page } = statusWith(3, 2, { members });
  const server = createServer((_request, response) => response.end(JSON.stringify(page)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { stdout } = await runCli(t, ["status", `--endpoints=${endpoint}`]);
  assert.match(stdout, / 1 +learner +3 /);
});

test("status shows the error message of a server", async (t) => {
  const server = createServer((_request, response) => {
    response.writeHead(403).end(JSON.stringify({ message: "host name db1 is not allowed" }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const { code, stdout } = await runCli(t, ["status", `--endpoints=127.0.0.1:${port}`]);
  assert.equal(code, 1);
  assert.match(stdout, /host name db1 is not allowed/);
});
