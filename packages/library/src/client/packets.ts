/**
 * The packets between clients and members. Each is a list in the value format: the number of a
 * call, a word, and what belongs to it. Layout: docs/internals/client-protocol.md.
 */

import type { Signal } from "@holdfast/replica";
import { decodeList } from "../values/value-codec.ts";
import type { Purpose } from "../values/value-errors.ts";
import { encodeList, encodeListUpTo } from "../values/value-list.ts";
import type { LineLender } from "./line.ts";

/** Raise it when older clients or members can't read the new packets. */
export const CLIENT_PROTOCOL = 1;
/** The version from which on a member knows the call `write`. A client with a handle needs it. */
export const WRITE_PROTOCOL = 2;
/**
 * The call for a command with an idempotency key. A member of 0.11 would ignore further arguments.
 */
export const KEYED_RUN = "run-keyed";
/** The releases that this one doesn't work beside, and the remedy. It ends a sentence. */
export const TOO_OLD = "Holdfast 0.10 or earlier: upgrade it to 0.11 or later";

export type Packet = readonly [call: number, word: string, ...content: unknown[]];

/** What a member says about the leader: `true` if it leads, or the address, if it knows one. */
export type Leader = true | string | undefined;

/** Largest packet. The other end breaks the connection at one that is a little larger. */
export const PACKET_BYTES_MAX: number = 16 << 20;

/** A sign of life. Either side answers none. */
export const SIGN_OF_LIFE: Uint8Array = new Uint8Array();

/** The reason if the store or the machine has refused, and not the member. */
export const REFUSED = "refused";
/** The command was carried out, or may have been, and the cluster has no answer to it any more. */
export const LOST = "lost";
/** The session has ended, so the command isn't carried out from now on. */
export const EXPIRED = "expired";
/** The message with which a member puts off a watch. The client recognizes it, and warns. */
export const TOO_MANY_WATCHES = "This client has too many maps and watches";

const PACKET: Purpose = {
  root: "answer",
  refusal: "can't be sent",
  remedy: "return plain data",
  // The values of programs are in packets as bytes.
  isPlain: true,
};

export function encodePacket(...packet: Packet): Uint8Array {
  return encodeList(packet, PACKET);
}

/** Undefined if it is too large. */
export function encodeLimited(packet: Packet): Uint8Array | undefined {
  return encodeListUpTo(PACKET_BYTES_MAX, packet, PACKET);
}

/** Undefined if the bytes are not a packet: close the connection. */
export function decodePacket(bytes: Uint8Array): Packet | undefined {
  const packet = decodeList(bytes);
  const [call, word] = packet ?? [];
  const isValid = Number.isSafeInteger(call) && typeof word === "string";
  return isValid ? (packet as unknown as Packet) : undefined;
}

/** An operator's call, and its arguments. Everything must be a value of the codec. */
export interface OperatorRequest {
  readonly call: string;
  /** Ends the call. It isn't sent. */
  readonly signal?: Signal;
  /** Lends the connection. It isn't sent either. */
  readonly pool?: LineLender;
  readonly [argument: string]: unknown;
}
