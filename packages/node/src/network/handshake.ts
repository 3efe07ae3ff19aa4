/**
 * The first bytes of a connection: an envelope around the replicas' hello and its answer. Layout:
 * docs/internals/wire-format.md.
 */

import { crc32 } from "node:zlib";
import type { Lane } from "@holdfast/replica";
import { RELEASE, type ReleaseNumber } from "../basics/release.ts";

/** Version of the handshake, the frames and the packets. */
export const PROTOCOL_VERSION = 3;

const MAGIC = Buffer.from("HOLDFAST", "latin1");
const HEAD_BYTES = 16;
const CRC_BYTES = 4;
/** More than the hello of a large cluster needs, with what it says about its program. */
const BODY_BYTES_MAX = 64 << 10;
/** The first byte of a TLS connection, and of an alert. */
const TLS_RECORDS: readonly (number | undefined)[] = [0x16, 0x15];
const LANES: readonly ConnectionLane[] = ["vote", "append", "snapshot", "client"];

/** What a connection is for: a lane between nodes, or requests of an operator or a client. */
export type ConnectionLane = Lane | "client";

/** Why the bytes are not a valid handshake. With `tls` and `no-secret`, this side has neither. */
export type HandshakeFault = "not-a-peer" | "tls" | "no-secret" | "other-version" | "damaged";

/** Fatal alerts of TLS (RFC 8446, section 6), which tell a caller why it is refused. */
export const ALERTS: Readonly<Record<"needsTls" | "needsCertificate" | "needsSecret", Buffer>> = {
  needsTls: fatalAlert(70),
  needsCertificate: fatalAlert(116),
  needsSecret: fatalAlert(49),
};

/** The first bytes of a connection are not a handshake of this version. */
export class HandshakeError extends Error {
  readonly code = "WIRE_BAD_HANDSHAKE";
  readonly why: HandshakeFault;

  constructor(why: HandshakeFault, message: string) {
    super(message);
    this.name = "HandshakeError";
    this.why = why;
  }
}

export interface Handshake {
  /** Traffic class of the connection, the same in both directions. */
  readonly lane: ConnectionLane;
  /** A hello or the answer to one. The replica decodes it. */
  readonly body: Uint8Array;
}

export interface ReceivedHandshake {
  readonly handshake: Handshake;
  /** The release of the sender. Both numbers are 0 up to release 0.10. */
  readonly release: ReleaseNumber;
  /** The bytes after the handshake. */
  readonly rest: Buffer;
}

export function encodeHandshake({ lane, body }: Handshake): Buffer {
  const bytes = Buffer.alloc(HEAD_BYTES + body.length + CRC_BYTES);
  MAGIC.copy(bytes);
  bytes.writeUInt8(PROTOCOL_VERSION, 8);
  bytes.writeUInt8(LANES.indexOf(lane), 9);
  bytes.set(RELEASE, 10);
  bytes.writeUInt32LE(body.length, 12);
  bytes.set(body, HEAD_BYTES);
  const end = HEAD_BYTES + body.length;
  bytes.writeUInt32LE(crc32(bytes.subarray(0, end)), end);
  return bytes;
}

/**
 * Collects the first bytes of a connection. Rejects them at the first byte that can't be part of a
 * handshake.
 */
export class HandshakeReader {
  private received: Buffer = Buffer.alloc(0);

  /**
   * Returns undefined until the handshake is complete, then the handshake and any bytes after it.
   * Throws {@link HandshakeError}.
   */
  push(chunk: Buffer): ReceivedHandshake | undefined {
    this.received = this.received.length === 0 ? chunk : Buffer.concat([this.received, chunk]);
    const bytes = this.received;
    if (TLS_RECORDS.includes(bytes[0])) {
      if (bytes.equals(ALERTS.needsSecret)) {
        throw new HandshakeError("no-secret", "Peer needs a secret, and this member has none");
      }
      throw new HandshakeError("tls", "Peer uses TLS, and this member doesn't");
    }
    const magicBytes = Math.min(bytes.length, MAGIC.length);
    if (MAGIC.compare(bytes, 0, magicBytes, 0, magicBytes) !== 0) {
      throw new HandshakeError("not-a-peer", "Connection doesn't start with a replica's handshake");
    }
    // Magic and version stay at the same offset in all future versions. The rest may change.
    if (bytes.length > 8) checkVersion(bytes.readUInt8(8));
    if (bytes.length < HEAD_BYTES) return undefined;
    const end = HEAD_BYTES + bytes.readUInt32LE(12);
    if (end > HEAD_BYTES + BODY_BYTES_MAX) {
      throw new HandshakeError("damaged", "Handshake is too long");
    }
    if (bytes.length < end + CRC_BYTES) return undefined;
    const release = [bytes.readUInt8(10), bytes.readUInt8(11)] as const;
    return { handshake: decode(bytes, end), release, rest: bytes.subarray(end + CRC_BYTES) };
  }
}

function fatalAlert(description: number): Buffer {
  return Buffer.of(0x15, 3, 3, 0, 2, 2, description);
}

function checkVersion(version: number): void {
  if (version === PROTOCOL_VERSION) return;
  throw new HandshakeError("other-version", `Peer speaks protocol version ${version}`);
}

function decode(bytes: Buffer, end: number): Handshake {
  if (bytes.readUInt32LE(end) !== crc32(bytes.subarray(0, end))) {
    throw new HandshakeError("damaged", "Handshake has a wrong checksum");
  }
  const lane = LANES[bytes.readUInt8(9)];
  if (lane === undefined) throw new HandshakeError("damaged", "Handshake has an unknown lane");
  return { lane, body: bytes.subarray(HEAD_BYTES, end) };
}
