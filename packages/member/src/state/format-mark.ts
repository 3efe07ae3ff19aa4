/**
 * Marks the entries that need cluster format 6. The store of an earlier release refuses a command
 * that it doesn't know, so a member that was rolled back too late would silently lack the write.
 * But that member stops at a command for an unknown machine, which is what the mark looks like.
 */

import { EMPTY, receiversOf } from "@holdfast/raft/internal";
import { joinCommand, startsWith } from "@holdfast/replica/internal";
import type { MemberReplica } from "../basics/member-replica.ts";

const MARKED_FORMAT = 6;
const NAME = "format-6";
const MARK = joinCommand(NAME, EMPTY).slice();

/** Whether all members are known to read such entries. */
export function readsMarked(replica: MemberReplica): boolean {
  const { id, format } = replica.formatStatus();
  // A member that has yet to found or join its cluster knows no others, and counts only itself.
  return format >= MARKED_FORMAT && receiversOf(replica.members).includes(id);
}

/** `entry` is a command of the member's combined machines. */
export function marked(entry: Uint8Array): Uint8Array {
  return joinCommand(NAME, entry);
}

/** The entry without its mark, if it has one. */
export function unmarked(entry: Uint8Array): Uint8Array {
  return entry[0] === MARK[0] && startsWith(entry, MARK) ? entry.subarray(MARK.length) : entry;
}
