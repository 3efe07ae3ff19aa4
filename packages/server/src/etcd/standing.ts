/** What a member says about itself in etcd's terms: in its status, its health and its metrics. */

import type { Alarm } from "@holdfast/kv";
import type { KvService } from "../service/kv-service.ts";

/** The version of etcd whose API this is. Clients use only what that version has. */
export const SERVER_VERSION = "3.6.5";
export const CLUSTER_VERSION = "3.6.0";

/** Those that were raised, and NOSPACE for as long as the store is at its quota. */
export function alarmsOf(service: KvService): readonly Alarm[] {
  const { local, quota } = service.store;
  const { alarms, revision } = local;
  if (!quota.isFull || alarms.some(({ type }) => type === "nospace")) return alarms;
  return [...alarms, { member: service.headerAt(revision).memberId, type: "nospace" }];
}

/** Whether it receives the log without voting. */
export function isLearner(service: KvService): boolean {
  const { memberId } = service.headerAt(0);
  const part = service.node.members.list().find(({ id }) => id === memberId)?.part;
  return part === "learner" || part === "joining";
}

/** 0 if there is none. */
export function quotaBytesOf({ store }: KvService): number {
  return Number.isFinite(store.quota.bytes) ? Math.floor(store.quota.bytes) : 0;
}
