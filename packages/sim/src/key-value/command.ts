/** Binary format of key-value commands: a fixed header, then padding up to the wanted size. */

import { assert } from "@holdfast/raft";
import { putU32At, u32At } from "@holdfast/replica";

const KINDS = ["get", "put", "delete", "cas"] as const;

/** Keys and values are 32-bit unsigned integers; value 0 means absent. */
export interface Command {
  readonly kind: (typeof KINDS)[number];
  /** Unique within a run. */
  readonly serial: number;
  readonly key: number;
  /** The new value for `put`, the expected one for `cas`. */
  readonly value: number;
  /** The new value for `cas`. */
  readonly to: number;
}

const HEAD_BYTES = 21;

/** Pads the command to `bytes`, if it is shorter. */
export function encodeCommand(command: Command, bytes: number): Uint8Array {
  const out = new Uint8Array(Math.max(bytes, HEAD_BYTES + 1));
  const { kind, serial, key, value, to } = command;
  out[0] = KINDS.indexOf(kind);
  putU32At(out, 1, serial);
  putU32At(out, 5, key);
  putU32At(out, 9, value);
  putU32At(out, 13, to);
  putU32At(out, 17, out.length);
  return out.fill(serial & 0xff, HEAD_BYTES);
}

/** Throws `InvariantError` if the bytes are not what a client sent. */
export function decodeCommand(bytes: Uint8Array): Command {
  assert(bytes.length > HEAD_BYTES, "command: shorter than its head");
  const word = (at: number): number => u32At(bytes, 1 + 4 * at);
  const kind = KINDS[bytes[0] ?? KINDS.length];
  assert(kind !== undefined && word(4) === bytes.length, "command: cut, stretched or of no kind");
  const serial = word(0);
  const padding = serial & 0xff;
  const isWhole = bytes[HEAD_BYTES] === padding && bytes[bytes.length - 1] === padding;
  assert(isWhole, "command: padding of another one");
  return { kind, serial, key: word(1), value: word(2), to: word(3) };
}
