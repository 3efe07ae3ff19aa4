/** The responses of Watch as protobuf and as JSON. An event is encoded once for all watchers. */

import type { WatchEvent } from "@holdfast/kv";
import {
  pairBytes,
  type ResponseHeader,
  spanBytes,
  WATCH_RESPONSE,
  type WatchResponse,
} from "@holdfast/kv";
import type { Paced } from "@holdfast/member";
import { JsonParts, listJson, objectJson, pairJson } from "../http/response-json.ts";
import type { StreamEncoding } from "../rpc/method.ts";
import { groupsOf, PART_BYTES } from "./kv-protobuf.ts";

export type WatchReply = { readonly header: ResponseHeader; readonly label: Label } & (
  | { readonly events: readonly WatchEvent[]; readonly longBytes?: undefined }
  /** The events are read from the history while they are sent, and have this size as protobuf. */
  | { readonly events: Paced<WatchEvent>; readonly longBytes: number }
);

/** The fields of a response between its header and its events. A watch has one for all events. */
export class Label {
  readonly fields: WatchResponse;
  #bytes: Uint8Array | undefined;

  constructor(fields: Omit<WatchResponse, "header" | "events">) {
    this.fields = fields;
  }

  /** A copy, as a view would keep a block of the encoder in memory. */
  get bytes(): Uint8Array {
    this.#bytes ??= WATCH_RESPONSE.encode(this.fields).slice();
    return this.#bytes;
  }
}

/** Both last as long as the store shares the event. */
const AS_PROTOBUF = new WeakMap<WatchEvent, Uint8Array>();
const AS_JSON = new WeakMap<WatchEvent, string>();

/** A feed sends one reply to many streams. */
let lastReply: { readonly reply: WatchReply; readonly parts: readonly Uint8Array[] } | undefined;

export const WATCH_ENCODING: StreamEncoding<WatchReply> = {
  encode(reply) {
    if (reply === lastReply?.reply) return lastReply.parts;
    const { header, label, events, longBytes } = reply;
    // The fields of a message can be encoded one by one.
    const parts = [headerField(header), label.bytes];
    if (longBytes !== undefined) {
      const head = Buffer.concat(parts);
      return { length: head.length + longBytes, parts: partsOf(head, events) };
    }
    for (const event of events) parts.push(eventField(event));
    lastReply = { reply, parts };
    return parts;
  },
  toJson({ header, label, events, longBytes }, toBase64) {
    const json = WATCH_RESPONSE.toJson({ header, ...label.fields }, toBase64);
    if (longBytes !== undefined) return { ...json, events: listJson(eventsJson(events)) };
    const texts = Array.from(events, eventText);
    return texts.length === 0 ? json : { ...json, events: new JsonParts([`[${texts.join()}]`]) };
  },
};

let lastHeader: { readonly header: ResponseHeader; readonly bytes: Uint8Array } | undefined;

function headerField(header: ResponseHeader): Uint8Array {
  if (lastHeader === undefined || !isSameHeader(lastHeader.header, header)) {
    lastHeader = { header, bytes: WATCH_RESPONSE.encode({ header }) };
  }
  return lastHeader.bytes;
}

function isSameHeader(a: ResponseHeader, b: ResponseHeader): boolean {
  const isSameMember = a.clusterId === b.clusterId && a.memberId === b.memberId;
  return isSameMember && a.revision === b.revision && a.raftTerm === b.raftTerm;
}

function eventField(event: WatchEvent): Uint8Array {
  let bytes = AS_PROTOBUF.get(event);
  if (bytes === undefined) {
    bytes = WATCH_RESPONSE.encode({ events: [event] });
    AS_PROTOBUF.set(event, bytes);
  }
  return bytes;
}

function eventText(event: WatchEvent): string {
  let text = AS_JSON.get(event);
  if (text === undefined) {
    text = [...eventJson(event).parts].join("");
    AS_JSON.set(event, text);
  }
  return text;
}

function* partsOf(head: Uint8Array, events: Paced<WatchEvent>): Paced<Uint8Array> {
  yield head;
  for (const group of groupsOf(events, eventBytes, PART_BYTES)) {
    yield group instanceof Promise ? group : WATCH_RESPONSE.encode({ events: group });
  }
}

function* eventsJson(events: Paced<WatchEvent>): Paced<JsonParts> {
  for (const event of events) yield event instanceof Promise ? event : eventJson(event);
}

function eventJson({ type, kv, prevKv }: WatchEvent): JsonParts {
  return objectJson({
    type: type === "delete" ? "DELETE" : undefined,
    kv: pairJson(kv),
    prev_kv: prevKv && pairJson(prevKv),
  });
}

/** Exactly what an event takes in a response. */
export function eventBytes({ type, kv, prevKv }: WatchEvent): number {
  return spanBytes((type === "delete" ? 2 : 0) + pairBytes(kv) + (prevKv ? pairBytes(prevKv) : 0));
}

export function bytesOf(events: readonly WatchEvent[]): number {
  return events.reduce((sum, event) => sum + eventBytes(event), 0);
}
