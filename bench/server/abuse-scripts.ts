/** What bad clients of gRPC send, as frames of HTTP/2. */

import { PUT, RANGE, WATCH } from "@holdfast/server";

export interface Script {
  /** Default 1. */
  readonly connections?: number;
  /** The window that it grants each stream. Default: the largest. */
  readonly window?: number;
  /** It never reads from its sockets. */
  readonly isDeaf?: boolean;
  /** How often `next` is sent on each connection. Default: as fast as possible, until the end. */
  readonly count?: number;
  /** Follows the settings. */
  readonly first?: Buffer;
  /** `id` is that of a new stream. */
  next(id: number): Buffer;
}

const [DATA, HEADERS, PRIORITY, RESET, SETTINGS, PING, GOAWAY, WINDOW, CONTINUATION] = [
  0, 1, 2, 3, 4, 6, 7, 8, 9,
];
const [END_STREAM, END_HEADERS] = [1, 4];
const NONE = Buffer.alloc(0);

const join = (...parts: Uint8Array[]): Buffer => Buffer.concat(parts);
const word = (value: number): Buffer => Buffer.of(value >> 24, value >> 16, value >> 8, value);
const text = (value: string): Buffer => join(Buffer.of(value.length), Buffer.from(value));
const message = (bytes: Uint8Array): Buffer => join(Buffer.of(0), word(bytes.length), bytes);

function frame(type: number, flags: number, id: number, payload: Uint8Array = NONE): Buffer {
  return join(word((payload.length << 8) | type), Buffer.of(flags), word(id), payload);
}

function data(id: number, bytes: Buffer): Buffer {
  const frames: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += 16_384) {
    frames.push(frame(DATA, 0, id, bytes.subarray(at, at + 16_384)));
  }
  return Buffer.concat(frames);
}

export function preface(window: number = 2 ** 30): Buffer {
  const settings = frame(SETTINGS, 0, 0, join(Buffer.of(0, 4), word(window)));
  const start = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  return join(start, settings, frame(SETTINGS, 1, 0), frame(WINDOW, 0, 0, word(2 ** 30)));
}

function open(id: number, method: string, more: Buffer = NONE): Buffer {
  const pseudo = join(Buffer.of(0x83, 0x86, 1), text("a"), Buffer.of(4), text(`/${method}`));
  return frame(
    HEADERS,
    END_HEADERS,
    id,
    join(pseudo, Buffer.of(15, 16), text("application/grpc"), more),
  );
}

function range(key: string, rangeEnd = ""): (id: number) => Buffer {
  const request = message(
    RANGE[1].encode({ kind: "range", key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) }),
  );
  return (id) => join(open(id, RANGE[0]), frame(DATA, END_STREAM, id, request));
}

function watch(key: string, startRevision = 0): Buffer {
  const rest = { rangeEnd: NONE, progressNotify: false, filters: [], prevKv: false, watchId: 0 };
  return message(WATCH[1].encode({ create: { key: Buffer.from(key), startRevision, ...rest } }));
}

const always = (bytes: Buffer) => (): Buffer => bytes;
const watcher =
  (request: Buffer) =>
  (id: number): Buffer =>
    join(open(id, WATCH[0]), data(id, request));
const small = range("small");
const A_WATCH = open(1, WATCH[0]);
const HALF_A_PUT = message(Buffer.alloc(120_000)).subarray(0, 60_000);
/** Refers to the static entry `accept-encoding`. */
const references = (count: number): Buffer => Buffer.alloc(count, 0x90);

export const SCRIPTS: Readonly<Record<string, Script>> = {
  none: { connections: 0, next: always(NONE) },
  "rapid reset": { next: (id) => join(small(id), frame(RESET, 0, id, word(8))) },
  "provoked reset": { next: (id) => join(small(id), frame(WINDOW, 0, id, word(0))) },
  "malformed requests": { next: (id) => frame(HEADERS, END_HEADERS, id, Buffer.of(0x83)) },
  "unknown methods": { next: (id) => open(id, "no.Such/Method") },
  "messages of 2 GB": {
    next: (id) => join(open(id, PUT[0]), data(id, Buffer.of(0, 127, 0, 0, 0))),
  },
  settings: { next: always(frame(SETTINGS, 0, 0)) },
  "settings of 2,700 entries": { next: always(frame(SETTINGS, 0, 0, Buffer.alloc(16_200, 9))) },
  "pings, unread": { isDeaf: true, next: always(frame(PING, 0, 0, Buffer.alloc(8))) },
  continuations: {
    first: frame(HEADERS, 0, 1),
    next: always(frame(CONTINUATION, 0, 1, references(100))),
  },
  "empty data": { first: A_WATCH, next: always(frame(DATA, 0, 1)) },
  priorities: { next: (id) => frame(PRIORITY, 0, id, Buffer.alloc(5)) },
  GOAWAY: { first: A_WATCH, next: always(frame(GOAWAY, 0, 0, Buffer.alloc(8))) },
  "header bombs": { next: (id) => open(id, PUT[0], references(16_000)) },
  "window overflow": { connections: 20, next: always(frame(WINDOW, 0, 0, word(2 ** 31 - 1))) },
  "windows of 1 byte": {
    window: 0,
    first: range("large")(1),
    next: always(frame(WINDOW, 0, 1, word(1))),
  },
  "40,000 half-open calls": { connections: 10, count: 4000, next: (id) => open(id, PUT[0]) },
  "the same with 90 fields": {
    connections: 10,
    count: 4000,
    next: (id) => open(id, PUT[0], references(90)),
  },
  "5,000 unfinished messages": {
    connections: 10,
    count: 500,
    next: (id) => join(open(id, PUT[0]), data(id, HALF_A_PUT)),
  },
  "1,000 large answers, unread": {
    connections: 10,
    count: 100,
    isDeaf: true,
    next: range("large"),
  },
  "2,000 long ranges, no window": { count: 2000, window: 0, next: range("list/", "list0") },
  "1,000 watchers, no window": { count: 1000, window: 0, next: watcher(watch("large", 1)) },
  "watch keys of 1 MB": { count: 200, next: watcher(watch("k".repeat(1_000_000))) },
  "10,000 watchers": { count: 10_000, next: watcher(watch("quiet")) },
  "1,000 connections": { connections: 1000, count: 1, next: watcher(watch("quiet")) },
  "1,000 cut frames": {
    connections: 1000,
    count: 1,
    next: always(Buffer.of(0, 64, 0, 0, 0, 0, 0, 0, 1, 0)),
  },
};
