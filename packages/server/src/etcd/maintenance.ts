/** The service Maintenance, for operators. */

import {
  ALARM_REQUEST,
  ALARM_RESPONSE,
  EMPTY_REQUEST,
  STATUS_RESPONSE,
} from "@holdfast/kv/internal";
import { type Method, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";

/** The version of etcd whose API this is. Clients use only what that version has. */
const ETCD_VERSION = "3.6.5";

export function maintenanceMethods(service: KvService): Method[] {
  return [
    unary({
      name: "etcdserverpb.Maintenance/Alarm",
      paths: ["maintenance/alarm"],
      request: ALARM_REQUEST,
      response: ALARM_RESPONSE,
      // Without a header, as in etcd.
      answer: async (request, call) => ({ alarms: (await service.execute(request, call)).alarms }),
    }),
    unary({
      name: "etcdserverpb.Maintenance/Status",
      paths: ["maintenance/status"],
      request: EMPTY_REQUEST,
      response: STATUS_RESPONSE,
      answer: () => statusOf(service),
    }),
  ];
}

function statusOf(service: KvService): Parameters<typeof STATUS_RESPONSE.encode>[0] {
  const store = service.store.local;
  const { leader, term, commit, applied } = service.node.status();
  const alarms = store.alarms.map(
    ({ member, type }) => `memberID:${member} alarm:${type.toUpperCase()} `,
  );
  return {
    header: service.headerAt(store.revision),
    version: ETCD_VERSION,
    size: store.heldBytes,
    sizeInUse: store.liveBytes,
    leader,
    raftIndex: commit,
    raftTerm: term,
    raftAppliedIndex: applied,
    errors: leader === 0 ? ["etcdserver: no leader", ...alarms] : alarms,
  };
}
