/** The calls of each way in to a member, in one form. */

import type { TestContext } from "node:test";
import * as kv from "@holdfast/kv";
import type { Cluster } from "@holdfast/library";
import type { RunningServer } from "@holdfast/server";
import { runCli, startCli } from "@holdfast/testkit";
import { connect, type Member } from "holdfast";
import * as cluster from "../src/etcd/cluster-messages.ts";
import * as locks from "../src/etcd/lock-messages.ts";
import { GrpcClient } from "../src/grpc/grpc-client.ts";
import { readJson, toBase64 } from "../src/http/request-json.ts";

/** A member, with its addresses. */
export interface Target {
  readonly member: Member<object, object>;
  readonly server: RunningServer;
  readonly peer: string;
  readonly url: string;
  /** To be closed before the member. */
  readonly clients: Cluster<object, object>[];
  /** For etcd's API. */
  token?: string;
}

export interface Way {
  put(key: string, value: string, timeoutMs?: number): Promise<unknown>;
  /** Adds the values of a key since revision 1 to `seen`. Ends only with an error. */
  watch(key: string, seen: string[]): Promise<unknown>;
  /** Resolves when it holds the name. */
  lock(name: string, timeoutMs?: number): Promise<unknown>;
  campaign(name: string, timeoutMs?: number): Promise<unknown>;
  /** Like `watch`, for the values of an election's leaders. */
  observe(name: string, seen: string[]): Promise<unknown>;
  addMember(address: string, timeoutMs?: number): Promise<unknown>;
  /** The keys that a request in etcd's JSON finds, alone or in a transaction with `others`. */
  range(request: object, others?: readonly object[]): Promise<unknown>;
}

interface WayIn {
  /** The calls that it doesn't have. The rules for all others are tested on it. */
  readonly lacks: readonly (keyof Way)[];
  connect(t: TestContext, target: Target): Partial<Way> | Promise<Partial<Way>>;
}

export const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
const ONLY_ETCD = ["campaign", "observe", "range"] as const;

export const WAYS: Readonly<Record<string, WayIn>> = {
  handle: {
    lacks: ONLY_ETCD,
    connect: (_t, { member }) => ({
      ...handleCalls(member),
      addMember: (address) => member.members.add(9, address),
    }),
  },
  client: {
    lacks: [...ONLY_ETCD, "addMember"],
    async connect(_t, target) {
      const client = await connect({ members: [target.peer], log: SILENT });
      target.clients.push(client);
      return handleCalls(client);
    },
  },
  cli: { lacks: [...ONLY_ETCD, "lock"], connect: (t, { peer }) => command(t, peer) },
  grpc: {
    lacks: [],
    connect(t, target) {
      const client = new GrpcClient(target.url);
      t.after(() => client.close());
      return etcd(target, async function* (method, body, metadata) {
        const [name, request, response] = METHODS[method] as Remote;
        const stream = client.open([name, request, response], metadata);
        stream.end(readJson(request, JSON.stringify(body)));
        for await (const one of stream) yield response.toJson(one, toBase64);
      });
    },
  },
  json: { lacks: [], connect: (_t, target) => gateway(target) },
};

type Remote = readonly [string, kv.Message<object>, kv.Message<object>];
// biome-ignore lint/suspicious/noExplicitAny: whatever the response has
type Json = any;
type Send = (path: string, body: object, metadata: Record<string, string>) => AsyncIterable<Json>;

const METHODS: Record<string, unknown> = {
  "kv/put": ["etcdserverpb.KV/Put", kv.PUT_REQUEST, kv.PUT_RESPONSE],
  "kv/range": ["etcdserverpb.KV/Range", kv.RANGE_REQUEST, kv.RANGE_RESPONSE],
  "kv/txn": ["etcdserverpb.KV/Txn", kv.TXN_REQUEST, kv.TXN_RESPONSE],
  watch: ["etcdserverpb.Watch/Watch", kv.WATCH_REQUEST, kv.WATCH_RESPONSE],
  "lock/lock": ["v3lockpb.Lock/Lock", locks.LOCK_REQUEST, locks.LOCK_RESPONSE],
  "election/campaign": [
    "v3electionpb.Election/Campaign",
    locks.CAMPAIGN_REQUEST,
    locks.CAMPAIGN_RESPONSE,
  ],
  "election/observe": [
    "v3electionpb.Election/Observe",
    locks.LEADER_REQUEST,
    locks.LEADER_RESPONSE,
  ],
  "cluster/member/add": [
    "etcdserverpb.Cluster/MemberAdd",
    cluster.MEMBER_ADD_REQUEST,
    cluster.MEMBER_ADD_RESPONSE,
  ],
};

/** Also has `call`, for any method. */
export function gateway(target: Pick<Target, "url" | "token">) {
  return etcd(target, async function* (path, body, headers) {
    const response = await fetch(`${target.url}/v3/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    for await (const chunk of response.body ?? []) {
      for (const line of Buffer.from(chunk).toString().trim().split("\n")) {
        const json = JSON.parse(line);
        if (json.error !== undefined) throw new Error(json.error.message ?? json.error);
        yield json.result ?? json;
      }
    }
  });
}

function handleCalls(handle: Cluster<object, object>): Partial<Way> {
  const limit = (waitMs: number | undefined) => (waitMs === undefined ? {} : { waitMs });
  return {
    put: (key, value, timeoutMs = 5000) => handle.kv.put(key, value, { timeoutMs }),
    async watch(key, seen) {
      for await (const change of handle.kv.watch(key, { revision: 1 })) {
        seen.push(`${change.item?.value}`);
      }
    },
    lock: (name, timeoutMs) => handle.lock(name, { ttlMs: 5000, ...limit(timeoutMs) }),
  };
}

function command(t: TestContext, peer: string): Partial<Way> {
  const run = async (...args: readonly string[]): Promise<void> => {
    const { code, stderr } = await runCli(t, [...args, `--members=${peer}`]);
    if (code !== 0) throw new Error(stderr);
  };
  return {
    put: (key, value, timeoutMs = 5000) => run("put", key, value, `--timeout-ms=${timeoutMs}`),
    async watch(key, seen) {
      const program = startCli(t, ["watch", key, "--revision=1", "--json", `--members=${peer}`]);
      program.child.stdout?.on("data", (lines) => {
        for (const line of `${lines}`.trim().split("\n")) seen.push(JSON.parse(line).value);
      });
      throw new Error((await program.ended()).stderr);
    },
    addMember: (address) => run("member", "add", "9", address),
  };
}

function etcd(target: Pick<Target, "token">, send: Send) {
  const open = (path: string, body: object, timeoutMs?: number) =>
    send(path, body, {
      ...(target.token !== undefined && { authorization: target.token }),
      ...(timeoutMs !== undefined && { "grpc-timeout": `${timeoutMs}m` }),
    });
  const call = async (path: string, body: object, timeoutMs?: number): Promise<Json> => {
    let last: Json;
    for await (last of open(path, body, timeoutMs));
    return last;
  };
  const way: Way = {
    put: (key, value, ms) => call("kv/put", { key: btoa(key), value: btoa(value) }, ms),
    async watch(key, seen) {
      const request = { create_request: { key: btoa(key), start_revision: 1 } };
      for await (const { events = [], cancel_reason } of open("watch", request)) {
        if (cancel_reason !== undefined) throw new Error(cancel_reason);
        for (const event of events) seen.push(atob(event.kv.value));
      }
    },
    lock: (name, ms) => call("lock/lock", { name: btoa(name) }, ms),
    campaign: (name, ms) => call("election/campaign", { name: btoa(name) }, ms),
    async observe(name, seen) {
      for await (const found of open("election/observe", { name: btoa(name) })) {
        seen.push(atob(found.kv.value));
      }
    },
    addMember: (address, ms) => call("cluster/member/add", { peerURLs: [`http://${address}`] }, ms),
    async range(request, others) {
      const success = [{ request_range: request }, ...(others ?? [])];
      const { kvs, count, more } =
        others === undefined
          ? await call("kv/range", request)
          : (await call("kv/txn", { success })).responses[0].response_range;
      return { kvs, count, more };
    },
  };
  return { ...way, call };
}
