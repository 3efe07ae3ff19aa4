/** Long lists of keys as protobuf. Fields may follow each other in any parts, so none is joined. */

import type { KeyValue } from "@holdfast/kv";
import {
  DELETE_RANGE_RESPONSE,
  type Message,
  type OperationReply,
  PUT_RESPONSE,
  pairBytes,
  RANGE_RESPONSE,
  TXN_RESPONSE,
} from "@holdfast/kv";
import type { Paced, SizeLimit } from "@holdfast/member";
import type { LongMessage } from "../rpc/method.ts";
import type { RangeReply, Reply } from "./kv-json.ts";

/** A part of a long message ends with the item that exceeds this. */
export const PART_BYTES: number = 64 << 10;

/** The response to a transaction or a deletion is encoded in parts beyond this size. */
const LONG_BYTES = 1 << 20;

/** The tags of `responses` in a `TxnResponse`, and of the choices in each of those. */
const TAGS = { responses: 0x1a, range: 0x0a, put: 0x12, "delete-range": 0x1a, txn: 0x22 } as const;

/** A part of a long message that hasn't been encoded yet. */
interface Chunk {
  readonly length: number;
  encode(): Uint8Array;
}

/** Clients accept 2 GiB, and the other fields need a little. */
export const RANGE_LIMIT: SizeLimit = { bytesMax: 2 ** 31 - 1024, isProtobuf: true };

/** `bytes` must have been measured with `RANGE_LIMIT`. */
export function encodeRange(reply: RangeReply): Uint8Array | LongMessage {
  const { header, kvs, encoded, more, count, bytes } = reply;
  const kind = "range";
  if (bytes <= PART_BYTES && Array.isArray(kvs))
    return RANGE_RESPONSE.encode({ kind, header, kvs, more, count });
  const rest = RANGE_RESPONSE.encode({ kind, header, kvs: [], more, count });
  function* parts(): Paced<Uint8Array> {
    yield rest;
    yield* encoded?.parts ?? encodePairs(kvs);
  }
  // A sorted range was read as a whole. Otherwise, the first part and the current one are kept.
  const heldBytes = encoded === undefined ? bytes : 2 * PART_BYTES;
  const onSent = (part: Uint8Array): void => encoded?.recycle(part);
  return { length: rest.length + bytes, heldBytes, parts: parts(), onSent };
}

/** Encoding a long response at once would take four times its memory, and block the event loop. */
export function encodeReply<R extends Reply>(
  message: Message<R>,
  reply: R,
): Uint8Array | LongMessage {
  if (reply.kind === "put" || pairBytesIn(reply) <= LONG_BYTES) return message.encode(reply);
  const chunks = chunksOf(reply);
  function* parts(): Paced<Uint8Array> {
    for (const chunk of chunks) yield chunk.encode();
  }
  return { length: lengthOf(chunks), parts: parts() };
}

/** The field `kvs` of a range that is in memory as a whole, in parts. */
function* encodePairs(all: Paced<KeyValue>): Paced<Uint8Array> {
  for (const kvs of groupsOf(all, pairBytes, PART_BYTES)) {
    yield kvs instanceof Promise
      ? kvs
      : RANGE_RESPONSE.encodeLong({ kind: "range", kvs, more: false, count: 0 }, sizeOfPairs(kvs));
  }
}

function pairBytesIn(reply: OperationReply): number {
  if (reply.kind === "txn") return reply.responses.reduce((sum, one) => sum + pairBytesIn(one), 0);
  if (reply.kind === "empty") return 0;
  if (reply.kind === "put") return reply.prevKv ? pairBytes(reply.prevKv) : 0;
  return sizeOfPairs(reply.kind === "range" ? reply.kvs : reply.prevKvs);
}

function chunksOf(reply: Reply): readonly Chunk[] {
  const { kind } = reply;
  switch (kind) {
    case "put":
      return withPairs(
        PUT_RESPONSE.encode({ ...reply, prevKv: undefined }),
        reply.prevKv ? [reply.prevKv] : [],
        ([prevKv]) => PUT_RESPONSE.encode({ kind, prevKv }),
      );
    case "range":
      return withPairs(RANGE_RESPONSE.encode({ ...reply, kvs: [] }), reply.kvs, (kvs) =>
        RANGE_RESPONSE.encode({ kind, kvs, more: false, count: 0 }),
      );
    case "delete-range":
      return withPairs(
        DELETE_RANGE_RESPONSE.encode({ ...reply, prevKvs: [] }),
        reply.prevKvs,
        (prevKvs) => DELETE_RANGE_RESPONSE.encode({ kind, prevKvs, deleted: 0 }),
      );
    case "txn": {
      const responses = reply.responses.flatMap((one) =>
        asField(TAGS.responses, one.kind === "empty" ? [] : asField(TAGS[one.kind], chunksOf(one))),
      );
      return [chunkOf(TXN_RESPONSE.encode({ ...reply, responses: [] })), ...responses];
    }
  }
}

/** `head` has the other fields of a message, and `encode` makes one with nothing but pairs. */
function withPairs(
  head: Uint8Array,
  kvs: readonly KeyValue[],
  encode: (group: KeyValue[]) => Uint8Array,
): readonly Chunk[] {
  const groups = kvs.length > 0 ? ([...groupsOf(kvs, pairBytes, PART_BYTES)] as KeyValue[][]) : [];
  const rest = groups.map((group) => ({ length: sizeOfPairs(group), encode: () => encode(group) }));
  return [chunkOf(head), ...rest];
}

/** Puts the tag and the length, which is a varint, before the chunks of an inner message. */
function asField(tag: number, chunks: readonly Chunk[]): readonly Chunk[] {
  const head = [tag];
  let rest = lengthOf(chunks);
  for (; rest >= 128; rest = Math.floor(rest / 128)) head.push((rest % 128) | 128);
  return [chunkOf(Uint8Array.of(...head, rest)), ...chunks];
}

function chunkOf(bytes: Uint8Array): Chunk {
  return { length: bytes.length, encode: () => bytes };
}

function lengthOf(chunks: readonly Chunk[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0);
}

function sizeOfPairs(kvs: readonly KeyValue[]): number {
  return kvs.reduce((sum, kv) => sum + pairBytes(kv), 0);
}

/** Each group has at most `bytesMax`, or a single item. Waits are passed on. */
export function* groupsOf<T>(
  items: Paced<T>,
  sizeOf: (item: T) => number,
  bytesMax: number,
): Paced<T[]> {
  let group: T[] = [];
  let bytes = 0;
  for (const item of items) {
    if (item instanceof Promise) {
      yield item;
      continue;
    }
    const size = sizeOf(item);
    if (bytes + size > bytesMax && group.length > 0) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(item);
    bytes += size;
  }
  yield group;
}
