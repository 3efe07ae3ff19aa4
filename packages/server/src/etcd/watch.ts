/** The service Watch. */

import { WATCH_REQUEST, type WatchStreamRequest } from "@holdfast/kv/internal";
import type { Streaming } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { WATCH_ENCODING, type WatchReply } from "./watch-encoding.ts";
import { keyAllowance, WatchStream } from "./watch-stream.ts";

export function watchMethod(service: KvService): Streaming<WatchStreamRequest, WatchReply> {
  const keys = keyAllowance();
  return {
    kind: "stream",
    name: "etcdserverpb.Watch/Watch",
    paths: ["watch"],
    access: "user",
    request: WATCH_REQUEST,
    response: WATCH_ENCODING,
    isEndless: true,
    serve: (requests, call, send) => new WatchStream(service, call, keys, send).serve(requests),
  };
}
