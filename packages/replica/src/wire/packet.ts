/** Encodes and decodes packets: the messages of the core, forwarded commands, and reads. */

import type { Message, NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import type { Lane } from "../ports.ts";
import { APPEND_REQUEST, APPEND_RESPONSE } from "./append-packets.ts";
import { CodecError } from "./codec-error.ts";
import {
  FORWARD_REQUEST,
  FORWARD_RESPONSE,
  type ForwardRequest,
  type ForwardResponse,
} from "./forward-packets.ts";
import type { PacketCodec } from "./packet-codec.ts";
import {
  READ_REQUEST,
  READ_RESPONSE,
  type ReadRequest,
  type ReadResponse,
} from "./read-packets.ts";
import { SNAPSHOT_REQUEST, SNAPSHOT_RESPONSE } from "./snapshot-packets.ts";
import { TIMEOUT_NOW, VOTE_REQUEST, VOTE_RESPONSE } from "./vote-packets.ts";

export type Packet = Message | ForwardRequest | ForwardResponse | ReadRequest | ReadResponse;
type Kind = Packet["kind"];

/** The codec of each kind. */
const CODECS: { readonly [K in Kind]: PacketCodec<Extract<Packet, { kind: K }>> } = {
  "vote-request": VOTE_REQUEST,
  "vote-response": VOTE_RESPONSE,
  "timeout-now": TIMEOUT_NOW,
  "append-request": APPEND_REQUEST,
  "append-response": APPEND_RESPONSE,
  "snapshot-request": SNAPSHOT_REQUEST,
  "snapshot-response": SNAPSHOT_RESPONSE,
  "forward-request": FORWARD_REQUEST,
  "forward-response": FORWARD_RESPONSE,
  "read-request": READ_REQUEST,
  "read-response": READ_RESPONSE,
};

/** Whether it is a message of the core. The others are of the replica itself. */
export function isMessage(packet: Packet): packet is Message {
  const { kind } = packet;
  return !kind.startsWith("forward-") && !kind.startsWith("read-");
}

/** All kinds, in the order of the table. */
export const PACKET_KINDS: readonly Kind[] = Object.keys(CODECS) as Kind[];

/** Kinds by the first byte of a packet. */
const KIND_OF: readonly (Kind | undefined)[] = kindsByCode();
const CODEC_OF = KIND_OF.map((kind) => (kind === undefined ? undefined : CODECS[kind]));

/**
 * Shared by all packets. Allocating memory for each small packet would cost more than encoding it.
 */
const writer = new ByteWriter(16 << 10);

/** Encodes a packet. The result shares no memory with `packet` or with other packets. */
export function encodePacket(packet: Packet): Uint8Array {
  const codec: PacketCodec<Packet> = CODECS[packet.kind];
  writer.reset();
  writer.byte(codec.code);
  codec.write(writer, packet);
  return writer.take();
}

/**
 * Decodes a packet. Payloads are views of `bytes`. Checks only the encoding; the core checks
 * whether a message makes sense. Throws {@link CodecError}.
 */
export function decodePacket(bytes: Uint8Array, from: NodeId, to: NodeId): Packet {
  const codec = CODEC_OF[bytes[0] ?? 0];
  if (codec === undefined) throw new CodecError("Unknown packet kind");
  const reader = new ByteReader(bytes, 1);
  const packet = codec.read(reader, from, to);
  if (!reader.isDone) throw new CodecError(reader.fault || "Packet has bytes after its end");
  return packet;
}

/** The kind of an encoded packet, from its first byte; undefined if it is unknown. */
export function peekKind(bytes: Uint8Array): Kind | undefined {
  return KIND_OF[bytes[0] ?? 0];
}

/**
 * The lane for a packet. Votes and snapshots have their own, so that they and the log don't delay
 * each other. Reads share the lane of the votes.
 */
export function laneOf(packet: Packet): Lane {
  return CODECS[packet.kind].lane;
}

function kindsByCode(): readonly (Kind | undefined)[] {
  const kinds: (Kind | undefined)[] = new Array(256).fill(undefined);
  for (const kind of PACKET_KINDS) {
    const { code } = CODECS[kind];
    assert(code > 0 && code < 256 && kinds[code] === undefined, "packets: code");
    kinds[code] = kind;
  }
  return kinds;
}
