/** Encoding of InstallSnapshot, one chunk per packet (§7, Fig. 13). */

import type { SnapshotRequest, SnapshotResponse } from "@holdfast/raft";
import { membersOf } from "@holdfast/raft";
import { decodeMembers, encodeMembers } from "../bytes/members.ts";
import type { PacketCodec } from "./packet-codec.ts";

/** Stands for members that can't be read. The packet is dropped. */
const NO_MEMBERS = membersOf([]);

const DONE = 0b01;
const INSTALLED = 0b01;
const HAS_MATCH_INDEX = 0b10;

/**
 * Upper limit for a request without its data, in bytes. Space for all of it is reserved at once.
 */
const OTHER_FIELDS_BYTES = 128;

export const SNAPSHOT_REQUEST: PacketCodec<SnapshotRequest> = {
  code: 5,
  lane: "snapshot",
  write(writer, message) {
    writer.reserve(message.data.length + OTHER_FIELDS_BYTES);
    writer.byte(message.done ? DONE : 0);
    writer.count(message.term);
    writer.count(message.seq);
    writer.count(message.lastIndex);
    writer.difference(message.term, message.lastTerm);
    writer.count(message.lastTime);
    writer.span(encodeMembers(message.members));
    writer.count(message.offset);
    writer.span(message.data);
  },
  read(reader, from, to) {
    const done = reader.flags(DONE) !== 0;
    const term = reader.count();
    const seq = reader.count();
    const lastIndex = reader.count();
    const lastTerm = reader.difference(term);
    const lastTime = reader.count();
    const members = decodeMembers(reader.span());
    if (members === undefined) reader.fail("Invalid members");
    const offset = reader.count();
    const data = reader.span();
    return {
      kind: "snapshot-request",
      from,
      to,
      term,
      seq,
      lastIndex,
      lastTerm,
      lastTime,
      members: members ?? NO_MEMBERS,
      offset,
      data,
      done,
    };
  },
};

export const SNAPSHOT_RESPONSE: PacketCodec<SnapshotResponse> = {
  code: 6,
  lane: "snapshot",
  write(writer, message) {
    const hasMatchIndex = message.matchIndex !== 0;
    writer.byte((message.installed ? INSTALLED : 0) | (hasMatchIndex ? HAS_MATCH_INDEX : 0));
    writer.count(message.term);
    writer.count(message.seq);
    writer.count(message.lastIndex);
    writer.count(message.offset);
    if (hasMatchIndex) writer.count(message.matchIndex);
  },
  read(reader, from, to) {
    const flags = reader.flags(INSTALLED | HAS_MATCH_INDEX);
    const term = reader.count();
    const seq = reader.count();
    const lastIndex = reader.count();
    const offset = reader.count();
    const matchIndex = (flags & HAS_MATCH_INDEX) === 0 ? 0 : reader.countAbove(0);
    const installed = (flags & INSTALLED) !== 0;
    return {
      kind: "snapshot-response",
      from,
      to,
      term,
      seq,
      lastIndex,
      offset,
      installed,
      matchIndex,
    };
  },
};
