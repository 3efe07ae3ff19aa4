/** The service Watch, and the encodings of its responses. */

import type { WatchEvent } from "@holdfast/kv";
import { WATCH_REQUEST, WATCH_RESPONSE, type WatchResponse } from "@holdfast/kv/internal";
import { type JsonParts, listJson, objectJson, pairJson } from "../http/response-json.ts";
import { type Encoding, type Method, streaming } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { groupsOf, PART_BYTES } from "./kv-protobuf.ts";
import { eventBytes, type WatchReply } from "./watch-reader.ts";
import { keyAllowance, WatchStream } from "./watch-stream.ts";

const ENCODING: Encoding<WatchReply> = {
  encode(reply) {
    if (!("long" in reply)) return WATCH_RESPONSE.encode(reply);
    const head = WATCH_RESPONSE.encode(reply);
    return { length: head.length + reply.long.bytes, parts: partsOf(head, reply.long.events) };
  },
  toJson(reply, toBase64) {
    const { events = [], ...rest }: WatchResponse = reply;
    const json = WATCH_RESPONSE.toJson(rest, toBase64);
    if ("long" in reply) return { ...json, events: eventsJson(reply.long.events) };
    return events.length === 0 ? json : { ...json, events: eventsJson(events as WatchEvent[]) };
  },
};

export function watchMethod(service: KvService): Method {
  const keys = keyAllowance();
  return streaming({
    name: "etcdserverpb.Watch/Watch",
    paths: ["watch"],
    access: "user",
    request: WATCH_REQUEST,
    response: ENCODING,
    isEndless: true,
    answer: (requests, call) => new WatchStream(service, call, keys).replies(requests),
  });
}

function* partsOf(head: Uint8Array, events: Iterable<WatchEvent>): Generator<Uint8Array> {
  yield head;
  for (const group of groupsOf(events, eventBytes, PART_BYTES)) {
    yield WATCH_RESPONSE.encode({ events: group });
  }
}

function eventsJson(events: Iterable<WatchEvent>): JsonParts {
  function* items(): Generator<JsonParts> {
    for (const { type, kv, prevKv } of events) {
      yield objectJson({
        type: type === "delete" ? "DELETE" : undefined,
        kv: pairJson(kv),
        prev_kv: prevKv && pairJson(prevKv),
      });
    }
  }
  return listJson(items());
}
