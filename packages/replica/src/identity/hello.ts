/**
 * The hello, which two nodes exchange on a new connection before any packet.
 * Layout: docs/internals/wire-format.md.
 */

import { type Index, NO_NODE, type NodeId, type Term } from "@holdfast/raft";
import type { Formats } from "../basics/formats.ts";
import { nameOf, numberOf } from "../basics/node-id.ts";
import { VERDICTS, type Verdict } from "../basics/verdict.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { readText, writeText } from "../bytes/members.ts";
import type { Sender } from "../ports.ts";
import type { Founding } from "../store/founding.ts";
import type { Start } from "../store/identity.ts";
import { putFounding, readFounding } from "../store/identity-bytes.ts";
import { CodecError } from "../wire/codec-error.ts";
import { isWait, type Listing, RECORDS } from "./waits.ts";

/** What one node remembers of another. The other must be able to confirm it. */
export interface Memory {
  readonly storeId: number;
  readonly start: Start;
  /** The highest term of its messages. */
  readonly term: Term;
  /** The last index that it reported as durable in that term; 0 if none. */
  readonly index: Index;
}

/** What the configuration of one node says about another. */
export interface Place {
  /** Empty if the other isn't a member, or the configuration may be old. */
  readonly address: string;
  /** How long the node has been calling there for a new directory; undefined if one took part. */
  readonly vacantMs: number | undefined;
  /** Its address in the options of the node, if that is another one. */
  readonly listed?: string | undefined;
}

export interface Hello {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly storeId: number;
  readonly start: Start;
  readonly formats: Formats;
  /** The name that the sender has or wants in the configuration. */
  readonly name: string;
  /** Where the sender can be reached; may be empty. */
  readonly address: string;
  /**
   * Undefined if the sender has no cluster yet, or hides it from a node that may not belong to it.
   */
  readonly founding: Founding | undefined;
  /** The founders in the options of the sender. Empty once it has a cluster. */
  readonly members: readonly NodeId[];
  /** Where the cluster of the sender has the receiver. Not in answers. */
  readonly place?: Place | undefined;
  /** What the sender remembers of the receiver. */
  readonly memory: Memory | undefined;
  /** See `ReplicaOptions`. */
  readonly release?: Uint8Array | undefined;
}

export interface Answer {
  readonly verdict: Verdict;
  readonly hello: Hello;
  /** With a welcome, or one of `WAITS`. */
  readonly listing?: Listing | undefined;
  /** With a listing: the IP addresses that other members call from. Empty except in a welcome. */
  readonly ips?: ReadonlyMap<NodeId, string>;
}

/**
 * The verdict `unproven` has no byte of its own. It is sent as `name-in-use`, with this code
 * instead of the record in the listing. Release 0.11 reads no other form.
 */
const UNPROVEN = RECORDS.length;

const shared = new ByteWriter(4 << 10);

export function encodeHello(hello: Hello): Uint8Array {
  shared.reset();
  putHello(shared, hello);
  return shared.take();
}

export function encodeAnswer({ verdict, hello, listing, ips = new Map() }: Answer): Uint8Array {
  shared.reset();
  const isUnproven = verdict === "unproven";
  shared.byte(VERDICTS.indexOf(isUnproven ? "name-in-use" : verdict));
  // Both are sent instead of the members, which no release reads in the answer of a member.
  const members = listing && [...countsOfListing(listing, isUnproven), ...countsOfIps(ips)];
  putHello(shared, members === undefined ? hello : { ...hello, members });
  return shared.take();
}

/** Throws `CodecError`. */
export function decodeHello(bytes: Uint8Array): Hello {
  const hello = readHello(new ByteReader(bytes, 0, bytes.length));
  if (hello.founding === undefined || hello.members.length === 0) return hello;
  const listed = hello.name === nameOf(numberOf(hello.from)) ? {} : { listed: hello.name };
  return { place: { ...placeIn(hello.members), ...listed }, ...hello, members: [] };
}

/** The node that a hello names as its sender, with id 0 if it can't be read. */
export function senderOf(bytes: Uint8Array): Sender {
  try {
    const { from, address } = decodeHello(bytes);
    return { id: from, address };
  } catch (error) {
    if (error instanceof CodecError) return { id: NO_NODE, address: "" };
    throw error;
  }
}

/** Throws `CodecError`. */
export function decodeAnswer(bytes: Uint8Array): Answer {
  const verdict = VERDICTS[bytes[0] ?? VERDICTS.length];
  if (verdict === undefined) throw new CodecError("Unknown verdict");
  const hello = readHello(new ByteReader(bytes, 1, bytes.length));
  const isOfMember = verdict === "welcome" || isWait(verdict);
  if (!isOfMember || hello.members.length === 0) return { verdict, hello };
  const [record = 0, index = 0, isCurrent, ...ips] = hello.members;
  const listing = { record: RECORDS[record] ?? "none", index, isCurrent: isCurrent === 1 };
  const meant = verdict === "name-in-use" && record === UNPROVEN ? "unproven" : verdict;
  return { verdict: meant, hello: { ...hello, members: [] }, listing, ips: ipsIn(ips) };
}

function putHello(writer: ByteWriter, hello: Hello): void {
  const { from, to, storeId, start, formats, name, address, founding, place } = hello;
  for (const number of [from, to, storeId, start.number, start.word]) writer.count(number);
  writer.count(formats.oldest);
  writer.count(formats.newest);
  // No release reads the name of a dialer that has a cluster.
  writeText(writer, (founding && place?.listed) ?? name);
  writeText(writer, address);
  putFounding(writer, founding);
  const counts = founding === undefined || place === undefined ? hello.members : countsOf(place);
  writer.count(counts.length);
  for (const count of counts) writer.count(count);
  putMemory(writer, hello.memory);
  if (hello.release !== undefined) writer.span(hello.release);
}

/** A sender with a cluster sends a place instead of the members. */
function countsOf({ address, vacantMs }: Place): readonly number[] {
  return [vacantMs === undefined ? 0 : vacantMs + 1, ...codesOf(address)];
}

function placeIn([vacant = 0, ...codes]: readonly number[]): Place {
  return { address: textOf(codes), vacantMs: vacant === 0 ? undefined : vacant - 1 };
}

function countsOfListing({ record, index, isCurrent }: Listing, isUnproven: boolean): number[] {
  return [isUnproven ? UNPROVEN : RECORDS.indexOf(record), index, Number(isCurrent)];
}

function countsOfIps(ips: ReadonlyMap<NodeId, string>): readonly number[] {
  return [...ips].flatMap(([id, ip]) => [id, ip.length, ...codesOf(ip)]);
}

function ipsIn(counts: readonly number[]): ReadonlyMap<NodeId, string> {
  const ips = new Map<NodeId, string>();
  for (let at = 0; at < counts.length; ) {
    const [id = NO_NODE, length = 0] = counts.slice(at, at + 2);
    at += 2 + length;
    if (at > counts.length) throw new CodecError("Not a list of IP addresses");
    ips.set(id, textOf(counts.slice(at - length, at)));
  }
  return ips;
}

function codesOf(text: string): readonly number[] {
  return [...text].map((char) => char.charCodeAt(0));
}

function textOf(codes: readonly number[]): string {
  return codes.map((code) => String.fromCharCode(code)).join("");
}

function putMemory(writer: ByteWriter, memory: Memory | undefined): void {
  writer.byte(memory === undefined ? 0 : 1);
  if (memory === undefined) return;
  const { number, word } = memory.start;
  for (const field of [memory.storeId, number, word, memory.term, memory.index]) {
    writer.count(field);
  }
}

function readHello(reader: ByteReader): Hello {
  const hello = {
    from: reader.count(),
    to: reader.count(),
    storeId: reader.count(),
    start: readStart(reader),
    formats: { oldest: reader.count(), newest: reader.count() },
    name: readText(reader),
    address: readText(reader),
    founding: readFounding(reader),
    members: reader.list(() => reader.count()),
    memory: reader.byte() === 0 ? undefined : readMemory(reader),
    ...(reader.isDone ? {} : { release: reader.span() }),
  };
  if (!reader.isDone) throw new CodecError("Not a hello");
  return hello;
}

function readMemory(reader: ByteReader): Memory {
  return {
    storeId: reader.count(),
    start: readStart(reader),
    term: reader.count(),
    index: reader.count(),
  };
}

function readStart(reader: ByteReader): Start {
  return { number: reader.count(), word: reader.count() };
}
