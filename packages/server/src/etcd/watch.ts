/** The service Watch. */

import { WATCH_REQUEST, type WatchStreamRequest } from "@holdfast/kv";
import type { Streaming } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { WATCH_ENCODING, type WatchReply } from "./watch-encoding.ts";
import { WatchFeeds } from "./watch-feeds.ts";
import { keyAllowance, WatchStream } from "./watch-stream.ts";

export function watchMethod(service: KvService): Streaming<WatchStreamRequest, WatchReply> {
  const parts = { service, keys: keyAllowance(), feeds: new WatchFeeds(service) };
  return {
    kind: "stream",
    name: "etcdserverpb.Watch/Watch",
    paths: ["watch"],
    access: "user",
    request: WATCH_REQUEST,
    response: WATCH_ENCODING,
    isEndless: true,
    serve: (requests, call, send) => new WatchStream(parts, call, send).serve(requests),
  };
}
