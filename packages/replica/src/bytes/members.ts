/**
 * The encoding of a configuration, which is the same in packets, in the log and in snapshots.
 * Layout: docs/internals/wire-format.md, "Members".
 */

import type { Entry, EntryKind, Index, Members, NodeId, NodeRecord, Term } from "@holdfast/raft";
import { EMPTY, flawOf, isNodeText, NODE_TEXT_MAX } from "@holdfast/raft";
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";

const writer = new ByteWriter(1 << 10);

export function encodeMembers(members: Members): Uint8Array {
  writer.reset();
  writeIds(writer, members.voters);
  writeIds(writer, members.outgoing);
  writeIds(writer, members.learners);
  writeIds(writer, members.goal);
  writer.count(members.version);
  writer.count(members.nodes.length);
  for (const { id, storeId, name, address } of members.nodes) {
    writer.count(id);
    writer.count(storeId);
    writeText(writer, name);
    writeText(writer, address);
  }
  return writer.take();
}

/** Undefined if the bytes are not exactly one valid configuration. */
export function decodeMembers(bytes: Uint8Array): Members | undefined {
  const reader = new ByteReader(bytes);
  const members = {
    voters: readIds(reader),
    outgoing: readIds(reader),
    learners: readIds(reader),
    goal: readIds(reader),
    version: reader.count(),
    nodes: reader.list(() => readNode(reader)),
  };
  return reader.isDone && flawOf(members) === "" ? members : undefined;
}

/** What an entry carries, as bytes. */
export function payloadOf({ members, data }: Entry): Uint8Array {
  return members === undefined ? data : encodeMembers(members);
}

/** The counterpart of {@link payloadOf}. Undefined if the payload is invalid. */
export function entryWith(
  index: Index,
  term: Term,
  time: number,
  kind: EntryKind,
  payload: Uint8Array,
): Entry | undefined {
  if (kind !== "members") return { index, term, time, kind, data: payload };
  const members = decodeMembers(payload);
  return members && { index, term, time, kind, data: EMPTY, members };
}

/** The entry with other data. A spread would give it a hidden class of its own. */
export function withData(entry: Entry, data: Uint8Array): Entry {
  const { index, term, time, kind, members } = entry;
  return members ? { index, term, time, kind, data, members } : { index, term, time, kind, data };
}

/** Ids are in ascending order, so each is written as its difference from the one before. */
function writeIds(target: ByteWriter, ids: readonly NodeId[]): void {
  target.count(ids.length);
  let before = 0;
  for (const id of ids) {
    target.count(id - before);
    before = id;
  }
}

function readIds(reader: ByteReader): readonly NodeId[] {
  let before = 0;
  return reader.list(() => {
    before = reader.countAbove(before);
    return before;
  });
}

function readNode(reader: ByteReader): NodeRecord {
  return {
    id: reader.count(),
    storeId: reader.count(),
    name: readText(reader),
    address: readText(reader),
  };
}

/** `text` must satisfy `isNodeText`. */
export function writeText(target: ByteWriter, text: string): void {
  target.count(text.length);
  target.ascii(text);
}

export function readText(reader: ByteReader): string {
  const length = reader.count();
  const text = length <= NODE_TEXT_MAX ? reader.ascii(length) : "";
  if (length !== text.length || !isNodeText(text)) reader.fail("Invalid name or address");
  return text;
}
