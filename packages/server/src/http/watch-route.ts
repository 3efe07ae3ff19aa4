/**
 * `POST /v3/watch`: one watch, with a line of JSON for each message of etcd's watch stream. Nothing
 * is queued for a slow client: the next events are read from the history once it has received the
 * last ones.
 */

import type { OpenWatch } from "@holdfast/cluster/internal";
import type { WatchBatch, WatchEvent, WatchRequest } from "@holdfast/kv";
import { WATCH_REQUEST, type WatchCreateRequest } from "@holdfast/kv/internal";
import type { KvService } from "../service/kv-service.ts";
import { RpcError, storeError } from "../service/rpc-error.ts";
import { readJson } from "./request-json.ts";
import { headerJson, type JsonParts, objectJson, pairJson } from "./response-json.ts";
import type { StreamedResponse } from "./response-writer.ts";

/** Events are sent in chunks of about this length. */
const CHUNK_LENGTH = 64 * 1024;

/** With `progress_notify`, a message without events follows after this time without any. */
const PROGRESS_MS = 600_000;

/** For etcd, an empty key is the first possible one. */
const FIRST_KEY = new Uint8Array(1);

export interface WatchClient {
  readonly address: string;
  /** Aborted when it disconnects. */
  readonly signal: AbortSignal;
}

/** Throws `RpcError` if `body` is not a request for a watch. */
export function watchStream(
  service: KvService,
  body: string,
  client: WatchClient,
  progressMs: number = PROGRESS_MS,
): StreamedResponse {
  const { create } = readJson(WATCH_REQUEST, body);
  if (create === undefined) {
    throw new RpcError("invalid-argument", "Field create_request is missing");
  }
  const headers = { "content-type": "application/json" };
  const chunks = textOf(service, create, client, progressMs);
  return { status: 200, headers, chunks, isEndless: true };
}

async function* textOf(
  service: KvService,
  create: WatchCreateRequest,
  { address, signal }: WatchClient,
  progressMs: number,
): AsyncGenerator<string> {
  const store = service.store.local;
  const line = (revision: number, fields: object, id = create.watchId): string => {
    const header = headerJson(service.headerAt(revision));
    const result = { header, ...(id !== 0 && { watch_id: String(id) }), ...fields };
    return `${JSON.stringify({ result })}\n`;
  };
  if (isEmpty(create)) {
    const reason = "mvcc: watcher range is empty";
    yield line(store.revision, { created: true, canceled: true, cancel_reason: reason }, -1);
    return;
  }
  const watch = service.openWatch(requestOf(create), address);
  try {
    yield line(store.revision, { created: true });
    while (!signal.aborted) {
      const batch = await watch.read();
      if ("compactedRevision" in batch) {
        yield line(0, { canceled: true, compact_revision: String(batch.compactedRevision) });
        return;
      }
      if (batch.events.length > 0) {
        yield* eventsLine(watch, batch, (revision) => line(revision, { events: [] }));
      }
      if (batch.hasMore || (await watch.waitForChange(signal, progressMs))) continue;
      const isUseful = create.progressNotify && store.revision >= create.startRevision;
      if (isUseful && watch.isWaiting) yield line(store.revision, {});
    }
  } finally {
    service.closeWatch(watch);
  }
}

/**
 * Yields one line, with all events of `first`. Clients rely on getting those of a revision at once,
 * so if the last revision isn't complete, the following batches belong to the same line.
 */
async function* eventsLine(
  watch: OpenWatch,
  first: WatchBatch,
  frame: (revision: number) => string,
): AsyncGenerator<string> {
  let batch = first;
  let last = lastRevisionOf(batch, 0);
  const empty = frame(Math.max(batch.revision, last));
  const end = empty.lastIndexOf("]");
  let text = empty.slice(0, end);
  let before = "";
  for (;;) {
    for (const event of batch.events) {
      text += before;
      for (const part of eventJson(event).parts) {
        text += part;
        if (text.length < CHUNK_LENGTH) continue;
        yield text;
        text = "";
      }
      before = ",";
    }
    if (batch.revision >= last) break;
    const next = await watch.read();
    // The line can't be completed any more, so the connection ends.
    if ("compactedRevision" in next) throw storeError("compacted");
    batch = next;
    last = lastRevisionOf(batch, last);
  }
  yield text + empty.slice(end);
}

function lastRevisionOf({ events }: WatchBatch, before: number): number {
  return events.at(-1)?.kv.modRevision ?? before;
}

function eventJson({ type, kv, prevKv }: WatchEvent): JsonParts {
  return objectJson({
    ...(type === "delete" && { type: "DELETE" }),
    kv: pairJson(kv),
    ...(prevKv && { prev_kv: pairJson(prevKv) }),
  });
}

function requestOf(create: WatchCreateRequest): WatchRequest {
  const { key, rangeEnd, startRevision, prevKv, filters } = create;
  return {
    key: key.length === 0 ? FIRST_KEY : key,
    rangeEnd,
    startRevision,
    prevKv,
    noPut: filters.includes("noput"),
    noDelete: filters.includes("nodelete"),
  };
}

function isEmpty({ key, rangeEnd }: WatchCreateRequest): boolean {
  const hasEnd = rangeEnd.length > 1 || (rangeEnd[0] ?? 0) !== 0;
  return hasEnd && Buffer.compare(key, rangeEnd) >= 0;
}
