/**
 * Encoding of log entries in packets (paper §5.3). Indexes are left out. Terms and
 * times are written as differences.
 */

import type { Entry, EntryKind, Index, Term } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { ByteReader } from "../bytes/byte-reader.ts";
import { type ByteWriter, COUNT_BYTES_MAX } from "../bytes/byte-writer.ts";
import { entryWith, payloadOf } from "../bytes/members.ts";

/** The position in this list is the code. */
const KINDS: readonly EntryKind[] = ["command", "noop", "members", "service"];
const CODE_OF: Readonly<Record<EntryKind, number>> = {
  command: 0,
  noop: 1,
  members: 2,
  service: 3,
};
const KIND_BITS = 0b011;
const OTHER_TERM = 0b100;

/** A tag, a time and a length, one byte each. */
const ENTRY_BYTES_MIN = 3;

/** Writes contiguous entries, the first at `prevIndex + 1`. */
export function writeEntries(
  writer: ByteWriter,
  prevIndex: Index,
  prevTerm: Term,
  entries: readonly Entry[],
): void {
  // For a single entry, the writer grows at most once anyway.
  if (entries.length > 1) writer.reserve(bytesAtMost(entries));
  writer.count(entries.length);
  let index = prevIndex;
  let term = prevTerm;
  let time = 0;
  for (const entry of entries) {
    index++;
    assert(entry.index === index, "codec: entries with a gap");
    if (entry.term === term) {
      writer.byte(CODE_OF[entry.kind]);
    } else {
      writer.byte(CODE_OF[entry.kind] | OTHER_TERM);
      writer.difference(term, entry.term);
      term = entry.term;
    }
    writer.count(entry.time - time);
    time = entry.time;
    writer.span(payloadOf(entry));
  }
}

export function readEntries(reader: ByteReader, prevIndex: Index, prevTerm: Term): Entry[] {
  const count = reader.countOf(ENTRY_BYTES_MIN);
  const entries: Entry[] = [];
  if (count > Number.MAX_SAFE_INTEGER - prevIndex) {
    reader.fail("Number out of range");
    return entries;
  }
  let term = prevTerm;
  let time = 0;
  for (let index = prevIndex + 1; index <= prevIndex + count; index++) {
    const tag = reader.flags(KIND_BITS | OTHER_TERM);
    if ((tag & OTHER_TERM) !== 0) term = otherTerm(reader, term);
    time += reader.count();
    const kind = KINDS[tag & KIND_BITS] as EntryKind;
    const entry = entryWith(index, term, time, kind, reader.span());
    if (entry === undefined) reader.fail("Invalid members");
    else entries.push(entry);
  }
  return entries;
}

/**
 * An upper limit for the encoded size: a count, and for each entry a tag, a term, a time, a length
 * and the payload. Members take more, and the writer grows for them.
 */
function bytesAtMost(entries: readonly Entry[]): number {
  let bytes = COUNT_BYTES_MAX;
  for (const entry of entries) bytes += 2 + 3 * COUNT_BYTES_MAX + entry.data.length;
  return bytes;
}

function otherTerm(reader: ByteReader, term: Term): Term {
  const other = reader.difference(term);
  if (other === term) reader.fail("Number is not in its shortest form");
  return other;
}
