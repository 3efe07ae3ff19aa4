/** The settings of both ends (RFC 9113, 6.5). */

import { HEAD_BYTES_MAX, STREAMS_MAX } from "../grpc/engine.ts";
import * as h2 from "./frames.ts";
import { STREAM_WINDOW } from "./stream.ts";
import type { Streams } from "./streams.ts";

const HEADER_TABLE_SIZE = 1;
const ENABLE_PUSH = 2;
const MAX_CONCURRENT_STREAMS = 3;
const INITIAL_WINDOW_SIZE = 4;
const MAX_FRAME_SIZE = 5;
const MAX_HEADER_LIST_SIZE = 6;

const ENTRY_BYTES = 6;
const ENTRIES_MAX = 32;

export const SERVER_SETTINGS: Buffer = Buffer.concat([
  entry(MAX_CONCURRENT_STREAMS, STREAMS_MAX),
  entry(INITIAL_WINDOW_SIZE, STREAM_WINDOW),
  entry(MAX_HEADER_LIST_SIZE, HEAD_BYTES_MAX),
]);

/** Applies and acknowledges those of a client. Throws `ConnectionError`. */
export function onSettings({ flags, length, bytes, from, to }: h2.Frame, streams: Streams): void {
  const isAck = (flags & h2.ACK) !== 0;
  if (isAck ? length > 0 : length % ENTRY_BYTES > 0) {
    throw new h2.ConnectionError(h2.FRAME_SIZE_ERROR, `SETTINGS can't have ${length} bytes`);
  }
  if (length > ENTRIES_MAX * ENTRY_BYTES) {
    throw new h2.ConnectionError(h2.ENHANCE_YOUR_CALM, `SETTINGS has over ${ENTRIES_MAX} entries`);
  }
  for (let at = from; at < to; at += ENTRY_BYTES) {
    apply(bytes.readUInt16BE(at), bytes.readUInt32BE(at + 2), streams);
  }
  if (!isAck) streams.outbox.frame(h2.SETTINGS, h2.ACK, 0, h2.NO_BYTES);
}

function apply(name: number, value: number, streams: Streams): void {
  if (name === HEADER_TABLE_SIZE) streams.outbox.dropTable();
  if (name === INITIAL_WINDOW_SIZE) streams.setInitialWindow(value);
  const isFrameSize = value >= h2.PAYLOAD_BYTES_MAX && value < 2 ** 24;
  if ((name === ENABLE_PUSH && value > 1) || (name === MAX_FRAME_SIZE && !isFrameSize)) {
    throw new h2.ConnectionError(h2.PROTOCOL_ERROR, `Setting ${name} can't be ${value}`);
  }
}

function entry(name: number, value: number): Buffer {
  const bytes = Buffer.alloc(ENTRY_BYTES);
  bytes.writeUInt32BE(value, bytes.writeUInt16BE(name));
  return bytes;
}
