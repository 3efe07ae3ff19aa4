/** Header fields, and the rules for those of a request (RFC 9113, sections 8.1 to 8.3). */

import { isGrpcType } from "../grpc/engine.ts";

/** A field is checked once, however often a client refers to it. */
export interface Field {
  readonly name: string;
  readonly value: string;
  /** As HPACK counts it. */
  readonly size: number;
  /** One of the bits below, or 0. */
  readonly role: number;
}

export interface RequestHead {
  readonly path: string;
  readonly fields: readonly Field[];
  readonly size: number;
  readonly isGrpc: boolean;
  /** It names a compression for the messages of gRPC. */
  readonly isEncoded: boolean;
  readonly contentLength: number | undefined;
}

const METHOD = 1;
const SCHEME = 2;
const PATH = 4;
const AUTHORITY = 8;
const LENGTH = 16;
const IS_POST = 32;
const HAS_GRPC_TYPE = 64;
const IS_ENCODED = 128;
const MALFORMED = 256;

const REQUIRED = METHOD | SCHEME | PATH;
const PSEUDO = REQUIRED | AUTHORITY;
const ONLY_ONCE = PSEUDO | LENGTH;
const GRPC = IS_POST | HAS_GRPC_TYPE;

const OVERHEAD_BYTES = 32;
const NAME = /^[!-9;-@[-~]+$/;
const WRONG_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;

export function fieldOf(name: string, value: string): Field {
  return {
    name,
    value,
    size: name.length + value.length + OVERHEAD_BYTES,
    role: roleOf(name, value),
  };
}

/** Undefined if the request is malformed. */
export function requestHead(fields: readonly Field[]): RequestHead | undefined {
  let seen = 0;
  let size = 0;
  let path = "";
  let contentLength: number | undefined;
  let forbidden = MALFORMED;
  for (const field of fields) {
    const { role } = field;
    if (role & (forbidden | (seen & ONLY_ONCE))) return undefined;
    if ((role & PSEUDO) === 0) forbidden |= PSEUDO;
    if (role === PATH) path = field.value;
    if (role === LENGTH) contentLength = Number(field.value);
    seen |= role;
    size += field.size;
  }
  if ((seen & REQUIRED) !== REQUIRED) return undefined;
  const isGrpc = (seen & GRPC) === GRPC;
  return { path, fields, size, isGrpc, isEncoded: (seen & IS_ENCODED) !== 0, contentLength };
}

export function areTrailers(fields: readonly Field[]): boolean {
  return fields.every(({ role }) => (role & (PSEUDO | MALFORMED)) === 0);
}

function roleOf(name: string, value: string): number {
  // Only routes check it, as clients of etcd put URLs and lists of endpoints there.
  if (name === ":authority") return AUTHORITY;
  return WRONG_VALUE.test(value) ? MALFORMED : roleByName(name, value);
}

function roleByName(name: string, value: string): number {
  switch (name) {
    case ":method":
      return value === "POST" ? METHOD | IS_POST : METHOD;
    case ":scheme":
      return SCHEME;
    case ":path":
      return value === "" ? MALFORMED : PATH;
    case "content-type":
      return isGrpcType(value) ? HAS_GRPC_TYPE : 0;
    case "grpc-encoding":
      return value === "identity" ? 0 : IS_ENCODED;
    case "content-length":
      return /^\d{1,15}$/.test(value) ? LENGTH : MALFORMED;
    case "te":
      return value === "trailers" ? 0 : MALFORMED;
    case "connection":
    case "keep-alive":
    case "proxy-connection":
    case "transfer-encoding":
    case "upgrade":
      return MALFORMED;
    default:
      return NAME.test(name) ? 0 : MALFORMED;
  }
}
