/** The service Election: a lock whose holder publishes a value. Its errors have etcd's code, 2. */

import type { KeyValue, Operation } from "@holdfast/kv";
import { compareBytes, type WithHeader } from "@holdfast/kv";
import type { Call } from "../rpc/call.ts";
import { type Method, streaming, unary } from "../rpc/method.ts";
import { onlyRequest } from "../rpc/only-request.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError } from "../service/rpc-error.ts";
import {
  CAMPAIGN_REQUEST,
  CAMPAIGN_RESPONSE,
  LEADER_REQUEST,
  LEADER_RESPONSE,
  type LeaderKey,
  type LeaderResponse,
  PROCLAIM_REQUEST,
  RESIGN_REQUEST,
} from "./lock-messages.ts";
import { LockQueue } from "./lock-queue.ts";
import { HEADER_RESPONSE } from "./maintenance-messages.ts";

export function electionMethods(service: KvService): Method[] {
  return [...candidateMethods(service), ...observerMethods(service)];
}

function candidateMethods(service: KvService): Method[] {
  return [
    unary({
      name: "v3electionpb.Election/Campaign",
      paths: ["election/campaign"],
      access: "user",
      request: CAMPAIGN_REQUEST,
      response: CAMPAIGN_RESPONSE,
      isEndless: true,
      answer: ({ name, lease, value }, call) =>
        new LockQueue(service, name, call).acquire(lease, value),
    }),
    unary({
      name: "v3electionpb.Election/Proclaim",
      paths: ["election/proclaim"],
      access: "user",
      request: PROCLAIM_REQUEST,
      response: HEADER_RESPONSE,
      async answer({ leader, value }, call) {
        const put = ({ key, lease }: LeaderKey): Operation => ({ kind: "put", key, value, lease });
        const response = await asLeader(service, leader, put, call);
        if (!response.succeeded) throw new RpcError("unknown", "election: not leader");
        return response;
      },
    }),
    unary({
      name: "v3electionpb.Election/Resign",
      paths: ["election/resign"],
      access: "user",
      request: RESIGN_REQUEST,
      response: HEADER_RESPONSE,
      answer: ({ leader }, call) =>
        asLeader(service, leader, ({ key }) => ({ kind: "delete-range", key }), call),
    }),
  ];
}

function observerMethods(service: KvService): Method[] {
  return [
    unary({
      name: "v3electionpb.Election/Leader",
      paths: ["election/leader"],
      access: "user",
      request: LEADER_REQUEST,
      response: LEADER_RESPONSE,
      async answer({ name }, call) {
        const found = await new LockQueue(service, name, call).holder();
        if (found.kv === undefined) throw new RpcError("unknown", "election: no leader");
        return found;
      },
    }),
    streaming({
      name: "v3electionpb.Election/Observe",
      paths: ["election/observe"],
      access: "user",
      request: LEADER_REQUEST,
      response: LEADER_RESPONSE,
      isEndless: true,
      async *answer(requests, call) {
        const queue = new LockQueue(service, (await onlyRequest(requests)).name, call);
        let shown: KeyValue | undefined;
        while (!call.signal.aborted) {
          for await (const found of holders(service, queue, call)) {
            if (found.kv === undefined || isSameVersion(found.kv, shown)) continue;
            shown = found.kv;
            yield found;
          }
        }
      },
    }),
  ];
}

/** Carries out the operation if the key is still the one that the campaign has created. */
async function asLeader(
  service: KvService,
  leader: LeaderKey | undefined,
  operation: (leader: LeaderKey) => Operation,
  call: Call,
): Promise<WithHeader & { readonly succeeded: boolean }> {
  if (leader === undefined) throw new RpcError("unknown", '"leader" field must be provided');
  const { key, revision: operand } = leader;
  const compare = [{ key, target: "create", result: "equal", operand }] as const;
  return await service.execute({ kind: "txn", compare, success: [operation(leader)] }, call);
}

/** The holder now, and after each change of it. Ends early if the history is compacted. */
async function* holders(
  service: KvService,
  queue: LockQueue,
  call: Call,
): AsyncGenerator<LeaderResponse, void> {
  const found = await queue.holder();
  let holder = found.kv;
  const request = { ...queue.keys, startRevision: found.header.revision + 1 };
  yield found;
  try {
    for await (const { events } of service.store.watch(request, call.signal, call)) {
      for (const { type, kv } of events) {
        if (!affects(kv, holder)) continue;
        // A new value needs no read, which would fail if its revision is compacted by now.
        const isProclaimed = type === "put" && holder !== undefined;
        holder = isProclaimed ? kv : (await queue.holder(kv.modRevision)).kv;
        yield { header: service.headerAt(kv.modRevision), kv: holder };
      }
    }
  } catch (error) {
    if (!(error instanceof RpcError && error.reason === "compacted")) throw error;
  }
}

/** A new leader's key may have been written before the old leader's, or in the same revision. */
function isSameVersion(kv: KeyValue, other: KeyValue | undefined): boolean {
  return kv.modRevision === other?.modRevision && compareBytes(kv.key, other.key) === 0;
}

function affects(changed: KeyValue, holder: KeyValue | undefined): boolean {
  return holder === undefined || compareBytes(changed.key, holder.key) === 0;
}
