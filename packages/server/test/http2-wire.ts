/** Frames and header blocks as a client writes them. It shares no code with an engine. */

export const [DATA, HEADERS, PRIORITY, RESET, SETTINGS, PUSH, PING, GOAWAY, WINDOW, CONTINUATION] =
  [0, 1, 2, 3, 4, 5, 6, 7, 8, 9] as const;
export const [END_STREAM, ACK, END_HEADERS, PADDED, HAS_PRIORITY] = [1, 1, 4, 8, 32] as const;
export const [PROTOCOL, INTERNAL, FLOW_CONTROL, STREAM_CLOSED, FRAME_SIZE] = [
  1, 2, 3, 5, 6,
] as const;
export const [REFUSED, CANCEL, COMPRESSION, CALM] = [7, 8, 9, 11] as const;
export const [ENABLE_PUSH, INITIAL_WINDOW, FRAME_MAX] = [2, 4, 5] as const;

export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

export type Bytes = Uint8Array | readonly number[] | string;
export type Fields = readonly (readonly [string, string])[];

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

export function join(...parts: readonly Bytes[]): Buffer {
  return Buffer.concat(parts.map(bufferOf));
}

function bufferOf(part: Bytes): Uint8Array {
  if (part instanceof Uint8Array) return part;
  return typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from(part);
}

export function word(value: number): number[] {
  return [value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255];
}

export function frame(type: number, flags: number, id: number, ...parts: readonly Bytes[]): Buffer {
  const payload = join(...parts);
  return join([...word(payload.length).slice(1), type, flags, ...word(id)], payload);
}

export function settings(...entries: readonly (readonly [number, number])[]): Buffer {
  return frame(SETTINGS, 0, 0, ...entries.map(([name, value]) => [0, name, ...word(value)]));
}

export const grant = (id: number, bytes: number) => frame(WINDOW, 0, id, word(bytes));
export const reset = (id: number, code: number = CANCEL) => frame(RESET, 0, id, word(code));
export const ping = (text = "12345678") => frame(PING, 0, 0, text);

/** RFC 7541, 5.1. */
export function integer(first: number, bits: number, value: number): number[] {
  const full = (1 << bits) - 1;
  if (value < full) return [first | value];
  const bytes = [first | full];
  let rest = value - full;
  for (; rest >= 128; rest >>= 7) bytes.push(128 | (rest & 127));
  return [...bytes, rest];
}

export const plain = (text: string) => join(integer(0, 7, text.length), text);

/** `first` is 0x40 for a field that enters the table. */
export const literal = (name: string, value: string, first = 0) =>
  join([first], plain(name), plain(value));

export const block = (fields: Fields) =>
  join(...fields.map(([name, value]) => literal(name, value)));

export function fieldsFor(path = "/a/b"): Fields {
  return [
    [":method", "POST"],
    [":scheme", "http"],
    [":path", path],
    [":authority", "localhost"],
    ["content-type", "application/grpc"],
  ];
}

export const HEAD = block(fieldsFor());

/** Opens a stream, with further fields. */
export const open = (id: number, ...more: readonly Bytes[]) =>
  frame(HEADERS, END_HEADERS, id, HEAD, ...more);

/** The frames that are complete, and the rest. */
export function parse(bytes: Buffer): { frames: Frame[]; rest: Buffer } {
  const frames: Frame[] = [];
  let at = 0;
  while (at + 9 <= bytes.length) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    if (end > bytes.length) break;
    const [type, flags] = [bytes.readUInt8(at + 3), bytes.readUInt8(at + 4)];
    frames.push({
      type,
      flags,
      id: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return { frames, rest: bytes.subarray(at) };
}

/** Of RST_STREAM or GOAWAY. */
export const codeOf = ({ type, payload }: Frame) => payload.readUInt32BE(type === GOAWAY ? 4 : 0);

export function times(count: number, make: (id: number) => Bytes): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, at) => bufferOf(make(2 * at + 1))));
}
