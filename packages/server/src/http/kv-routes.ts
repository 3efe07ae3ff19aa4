/** The routes of the HTTP API of a server. */

import type { Command } from "@holdfast/kv";
import {
  DELETE_RANGE_REQUEST,
  type Message,
  PUT_REQUEST,
  RANGE_REQUEST,
  repliesOf,
  TXN_REQUEST,
} from "@holdfast/kv/internal";
import { formatAddress } from "holdfast/internal";
import type { KvService } from "../service/kv-service.ts";
import { eventStream } from "./event-stream.ts";
import { rangeBody, replyBody } from "./kv-responses.ts";
import { leaseRoutes } from "./lease-routes.ts";
import { maintenanceRoutes } from "./maintenance-routes.ts";
import { readJson } from "./request-json.ts";
import { post, type Route, type Routes } from "./routes.ts";
import { healthOf, historyOf, metricsOf, statusOf, storePageOf } from "./status-routes.ts";
import { watchStream } from "./watch-route.ts";

/** `responseBytesMax`: approximate maximum size of the response to a read. */
export function kvRoutes(service: KvService, responseBytesMax: number): Routes {
  return new Map<string, Route>([
    ["/v3/kv/range", rangeRoute(service, responseBytesMax)],
    ["/v3/kv/put", change(service, PUT_REQUEST)],
    ["/v3/kv/deleterange", change(service, DELETE_RANGE_REQUEST)],
    ["/v3/kv/txn", post((body, signal) => transact(service, body, signal))],
    ["/v3/watch", watchRoute(service)],
    ...leaseRoutes(service),
    ...maintenanceRoutes(service),
    ["/health", { method: "GET", handle: () => healthOf(service) }],
    ["/status", { method: "GET", handle: () => statusOf(service) }],
    ["/store", { method: "GET", handle: () => storePageOf(service) }],
    ["/history", { method: "POST", handle: (body) => historyOf(service, body) }],
    ["/metrics", { method: "GET", handle: () => metricsOf(service) }],
    [
      "/events",
      {
        method: "GET",
        handle: (_body, signal, { headers: { "last-event-id": lastEventId } }) =>
          eventStream(service.node.eventLog, lastEventId?.toString(), signal),
      },
    ],
  ]);
}

function rangeRoute(service: KvService, responseBytesMax: number): Route {
  return {
    method: "POST",
    handle: async (body) => {
      const answer = await service.range(readJson(RANGE_REQUEST, body), responseBytesMax);
      return { status: 200, isRead: true, body: rangeBody(answer) };
    },
  };
}

function change<K extends "put" | "delete-range">(
  service: KvService,
  message: Message<Extract<Command, { readonly kind: K }>>,
): Route {
  return post(async (body, signal) => {
    const { header, response } = await service.execute(readJson(message, body), signal);
    return replyBody({ ...response, header });
  });
}

async function transact(service: KvService, body: string, signal: AbortSignal): Promise<object> {
  const { header, response } = await service.execute(readJson(TXN_REQUEST, body), signal);
  const responses = repliesOf(response, header.revision);
  return replyBody({ ...response, header, responses });
}

function watchRoute(service: KvService): Route {
  return {
    method: "POST",
    handle: (body, signal, { socket }) => {
      const { remoteAddress: host = "", remotePort: port = 0 } = socket;
      return watchStream(service, body, { address: formatAddress({ host, port }), signal });
    },
  };
}
