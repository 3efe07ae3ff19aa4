/** The routes that are not methods of etcd's API. */

import type { KvService } from "../service/kv-service.ts";
import { eventStream } from "./event-stream.ts";
import { healthRoutes } from "./health-routes.ts";
import type { Route } from "./routes.ts";
import { historyOf, metricsOf, statusOf, storePageOf } from "./status-routes.ts";

export function memberRoutes(service: KvService): [string, Route][] {
  return [
    ...healthRoutes(service),
    ["/metrics", { method: "GET", handle: () => metricsOf(service) }],

    ["/status", { method: "GET", handle: () => statusOf(service) }],
    ["/store", { method: "GET", handle: () => storePageOf(service) }],
    [
      "/history",
      {
        method: "POST",
        access: "user",
        handle: (body, { caller }) => historyOf(service, body, caller),
      },
    ],
    [
      "/events",
      {
        method: "GET",
        handle: (_body, { signal }, { headers: { "last-event-id": lastEventId } }) =>
          eventStream(service.node.eventLog, lastEventId?.toString(), signal),
      },
    ],
  ];
}
