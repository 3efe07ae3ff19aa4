/** The routes for operators, with etcd's requests and responses: compactions, alarms, status. */

import {
  ALARM_REQUEST,
  ALARM_RESPONSE,
  COMPACTION_REQUEST,
  COMPACTION_RESPONSE,
  STATUS_RESPONSE,
} from "@holdfast/kv/internal";
import type { KvService } from "../service/kv-service.ts";
import { readJson, toBase64 } from "./request-json.ts";
import { post, type Route } from "./routes.ts";

/** The version of etcd whose API this is. Clients use only what that version has. */
const ETCD_VERSION = "3.4.0";

export function maintenanceRoutes(service: KvService): [string, Route][] {
  return [
    ["/v3/kv/compaction", post((body, signal) => compact(service, body, signal))],
    ["/v3/maintenance/alarm", post((body, signal) => changeAlarms(service, body, signal))],
    ["/v3/maintenance/status", post(() => statusOf(service))],
  ];
}

async function compact(service: KvService, body: string, signal: AbortSignal): Promise<object> {
  const { header } = await service.execute(readJson(COMPACTION_REQUEST, body), signal);
  return COMPACTION_RESPONSE.toJson({ header }, toBase64);
}

/** Without a header, as in etcd. */
async function changeAlarms(
  service: KvService,
  body: string,
  signal: AbortSignal,
): Promise<object> {
  const { response } = await service.execute(readJson(ALARM_REQUEST, body), signal);
  return ALARM_RESPONSE.toJson({ alarms: response.alarms }, toBase64);
}

function statusOf(service: KvService): object {
  const store = service.store.local;
  const { leader, term, commit, applied } = service.node.status();
  const alarms = store.alarms.map(
    ({ member, type }) => `memberID:${member} alarm:${type.toUpperCase()} `,
  );
  const status = {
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
  return STATUS_RESPONSE.toJson(status, toBase64);
}
