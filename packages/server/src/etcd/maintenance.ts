/** The service Maintenance, for operators. */

import type { Alarm, Command, HistoryHash } from "@holdfast/kv";
import { ALARM_REQUEST, ALARM_RESPONSE, EMPTY_REQUEST, type WithHeader } from "@holdfast/kv";
import { messageOf } from "@holdfast/replica";
import type { Call } from "../rpc/call.ts";
import { type Method, streaming, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError, storeError } from "../service/rpc-error.ts";
import {
  FULL_STATUS_RESPONSE,
  HASH_KV_REQUEST,
  HASH_KV_RESPONSE,
  HASH_RESPONSE,
  HEADER_RESPONSE,
  SNAPSHOT_RESPONSE,
  type Status,
} from "./maintenance-messages.ts";
import { snapshotResponses } from "./maintenance-snapshot.ts";
import { alarmsOf, CLUSTER_VERSION, isLearner, quotaBytesOf, SERVER_VERSION } from "./standing.ts";

export function maintenanceMethods(service: KvService): Method[] {
  return [...stateMethods(service), ...dataMethods(service)];
}

function stateMethods(service: KvService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Maintenance/Alarm",
      paths: ["maintenance/alarm"],
      // The store lets only root raise and clear them.
      access: "user",
      request: ALARM_REQUEST,
      response: ALARM_RESPONSE,
      async answer(request, call) {
        const alarms = await alarm(service, request, call);
        return { header: service.headerAt(service.store.local.revision), alarms };
      },
    }),
    unary({
      name: "etcdserverpb.Maintenance/Status",
      paths: ["maintenance/status"],
      access: "user",
      request: EMPTY_REQUEST,
      response: FULL_STATUS_RESPONSE,
      answer: () => statusOf(service),
    }),
    unary({
      name: "etcdserverpb.Maintenance/Downgrade",
      paths: ["maintenance/downgrade"],
      request: EMPTY_REQUEST,
      response: HEADER_RESPONSE,
      answer() {
        throw new RpcError("unimplemented", "etcdserver: Holdfast has no downgrade to an etcd");
      },
    }),
  ];
}

function dataMethods(service: KvService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Maintenance/Defragment",
      paths: ["maintenance/defragment"],
      request: EMPTY_REQUEST,
      response: HEADER_RESPONSE,
      answer: (_, call) => defragment(service, call),
    }),
    unary({
      name: "etcdserverpb.Maintenance/Hash",
      paths: ["maintenance/hash"],
      request: EMPTY_REQUEST,
      response: HASH_RESPONSE,
      answer: (_, call) => hashOf(service, 0, call),
    }),
    unary({
      name: "etcdserverpb.Maintenance/HashKV",
      paths: ["maintenance/hashkv"],
      request: HASH_KV_REQUEST,
      response: HASH_KV_RESPONSE,
      answer: ({ revision }, call) => hashOf(service, revision, call),
    }),
    streaming({
      name: "etcdserverpb.Maintenance/Snapshot",
      paths: ["maintenance/snapshot"],
      request: EMPTY_REQUEST,
      response: SNAPSHOT_RESPONSE,
      answer: () => snapshotResponses(service),
    }),
  ];
}

async function alarm(
  service: KvService,
  request: Extract<Command, { readonly kind: "alarm" }>,
  call: Call,
): Promise<readonly Alarm[]> {
  if (request.action !== "get") {
    // NONE is the absence of an alarm, but the store would raise it like any other.
    const action = request.type === "none" ? "deactivate" : request.action;
    return (await service.execute({ ...request, action }, call)).alarms;
  }
  const alarms = await service.ask(() => alarmsOf(service));
  return alarms.filter(({ type }) => request.type === "none" || type === request.type);
}

async function defragment(service: KvService, { signal }: Call): Promise<WithHeader> {
  const options = { signal, timeoutMs: service.limits.requestTimeoutMs };
  await service.store.defragment(options).catch((cause: unknown) => {
    const message = `etcdserver: not defragmented: ${messageOf(cause)}`;
    throw new RpcError("unavailable", message, { cause });
  });
  return { header: service.headerAt(service.store.local.revision) };
}

function statusOf(service: KvService): Status {
  const store = service.store.local;
  const { leader, term, commit, applied } = service.node.status();
  const alarms = alarmsOf(service).map(
    ({ member, type }) => `memberID:${member} alarm:${type.toUpperCase()} `,
  );
  return {
    header: service.headerAt(store.revision),
    version: SERVER_VERSION,
    size: store.sizes.heldBytes,
    sizeInUse: store.sizes.liveBytes,
    leader,
    raftIndex: commit,
    raftTerm: term,
    raftAppliedIndex: applied,
    errors: leader === 0 ? ["etcdserver: no leader", ...alarms] : alarms,
    isLearner: isLearner(service),
    storageVersion: CLUSTER_VERSION,
    quotaBytes: quotaBytesOf(service),
    downgradeInfo: { enabled: false, targetVersion: "" },
  };
}

/** Of this member's copy, so that members can be compared. */
async function hashOf(
  service: KvService,
  revision: number,
  { signal }: Call,
): Promise<WithHeader & HistoryHash> {
  const header = service.peek((store) => service.headerAt(store.revision));
  const hash = await service.store.reads.hash(revision, signal);
  if ("error" in hash) throw storeError(hash.error);
  // The store may have moved on while the call waited for its turn.
  return { header: revision > 0 ? header : service.headerAt(hash.revision), ...hash };
}
