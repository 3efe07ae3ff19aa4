/** The numbers of HTTP/2 (RFC 9113, sections 4, 6 and 7). */

export const PREFACE: Buffer = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

export const FRAME_HEAD_BYTES = 9;
/** For both directions. A peer can't set less. */
export const PAYLOAD_BYTES_MAX = 16_384;
export const DEFAULT_WINDOW = 65_535;
/** Also the largest id of a stream. */
export const WINDOW_MAX = 0x7fff_ffff;

export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PUSH_PROMISE = 5;
export const PING = 6;
export const GOAWAY = 7;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;

export const END_STREAM = 1;
export const ACK = 1;
export const END_HEADERS = 4;
export const PADDED = 8;
export const HAS_PRIORITY = 32;

export const NO_ERROR = 0;
export const PROTOCOL_ERROR = 1;
export const INTERNAL_ERROR = 2;
export const FLOW_CONTROL_ERROR = 3;
export const STREAM_CLOSED = 5;
export const FRAME_SIZE_ERROR = 6;
export const REFUSED_STREAM = 7;
export const COMPRESSION_ERROR = 9;
export const ENHANCE_YOUR_CALM = 11;

/** Ends the connection. The client gets the code and the message in a GOAWAY frame. */
export class ConnectionError extends Error {
  readonly http2Code: number;

  constructor(http2Code: number, message: string) {
    super(message);
    this.name = "ConnectionError";
    this.http2Code = http2Code;
  }
}

/** One object serves for all frames of a connection, so a handler must copy what it keeps. */
export interface Frame {
  type: number;
  flags: number;
  id: number;
  /** Of the payload, with its padding. */
  length: number;
  /** The payload without padding and priority is from `from` to `to`. */
  bytes: Buffer;
  from: number;
  to: number;
}

export const NO_BYTES: Buffer = Buffer.alloc(0);
