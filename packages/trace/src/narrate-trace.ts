/** Describes each event of a trace in one line, in the wording of the golden traces. */

import { narrate } from "@holdfast/raft";
import type { NodeAction, TraceEvent, TraceWrite } from "./trace-event.ts";
import { narrateRuns, narrateTraceMessage } from "./trace-message.ts";

/**
 * For example `[186] 1: appends 2..2, last of term 1`. Events that don't concern a single node have
 * no node number.
 */
export function narrateTrace(event: TraceEvent): string {
  const who = event.node === 0 ? "" : ` ${event.node}:`;
  return `[${event.at}]${who} ${describe(event)}`;
}

function describe(event: TraceEvent): string {
  switch (event.kind) {
    case "opened": {
      const { start, last, vote, commit } = event;
      const voted = vote === 0 ? "" : `, voted for ${vote}`;
      return `opens with the log from ${start.index}^${start.term} to ${last.index}^${last.term}, commit ${commit}${voted}`;
    }
    case "closed":
      return "closes";
    case "failed":
      return `fails with ${event.code}: ${event.message}`;
    case "input":
      return describeInput(event);
    case "sent":
      return `sends ${narrateTraceMessage(event.message)}`;
    case "received":
      return `receives ${narrateTraceMessage(event.message)}`;
    case "write-begun":
      return `queues write ${describeWrite(event)}`;
    case "write-durable":
      return `syncs write ${describeWrite(event)}`;
    case "applied":
      return `applies ${event.index}^${event.term}, ${event.entry} of ${event.bytes} bytes`;
    case "restored":
      return `restores the state from snapshot ${event.index}^${event.term}`;
    case "snapshot-taken":
      return `takes snapshot ${event.index}`;
    case "timer-set":
      return event.deadline === undefined ? "sets no timer" : `sets its timer to ${event.deadline}`;
    case "crashed":
      return event.power ? "loses power" : "is killed";
    case "paused":
      return "is paused";
    case "resumed":
      return "resumes";
    case "lost":
      return `lost: packet ${event.id} (${event.why})`;
    case "repeated":
      return `packet ${event.of} is duplicated as ${event.id}`;
    case "disk":
      return `disk: ${event.operation} ${event.name} ${event.result}`;
    case "fault":
      return `fault ${event.id} ${event.phase}: ${event.fault} ${event.about}`;
    case "client-called":
      return `client ${event.client} calls ${event.call}: ${event.operation}`;
    case "client-returned":
      return `client ${event.client} gets ${event.call}: ${event.outcome} ${event.result}`;
    case "invariant":
      return `BROKEN ${event.check}: ${event.message}`;
    case "mark":
      return `mark: ${event.mark}`;
    case "note":
      return event.text;
    case "dropped":
      return `has a gap of ${event.count} events`;
    default:
      return narrate(event);
  }
}

function describeInput(event: Extract<NodeAction, { readonly kind: "input" }>): string {
  const { input, value, peer } = event;
  switch (input) {
    case "tick":
      return "its timer fires";
    case "founded":
      return `learns that its cluster has ${value} nodes`;
    case "transfer":
      return peer === undefined ? "is asked to hand over" : `is asked to hand over to ${peer}`;
    case "change-members":
      return `gets a request for ${value} voters`;
    case "propose":
      if (value === 0) return "is asked for each commit index at once";
      return `gets ${value} commands of ${event.bytes ?? 0} bytes`;
    case "read":
      return `gets read ${value}`;
    case "persisted":
      return `learns that write ${value} is durable`;
    case "applied":
      return `learns that ${value} is applied`;
    case "snapshot-taken":
      return `learns that snapshot ${value} is durable`;
    case "snapshot-checked":
      return `learns that snapshot ${value} is ${event.ok === true ? "intact" : "damaged"}`;
    case "snapshot-unreadable":
      return `learns that snapshot ${value} for ${peer ?? 0} can't be read`;
    case "unreachable":
      return `learns that ${peer ?? 0} ${value === 1 ? "seems to be down" : "can't be reached"}`;
  }
}

function describeWrite(write: TraceWrite): string {
  const { hardState, snapshot, truncateFrom, entries, compactTo } = write;
  const parts: string[] = [];
  if (hardState !== undefined) parts.push(`term ${hardState.term} vote ${hardState.vote}`);
  if (snapshot !== undefined) parts.push(`snapshot ${snapshot.index}^${snapshot.term}`);
  if (truncateFrom !== 0) parts.push(`cut from ${truncateFrom}`);
  if (entries.length > 0) parts.push(`entries ${narrateRuns(entries)}`);
  if (compactTo !== 0) parts.push(`compact to ${compactTo}`);
  return `${write.write}: ${parts.length === 0 ? "nothing to store" : parts.join(", ")}`;
}
