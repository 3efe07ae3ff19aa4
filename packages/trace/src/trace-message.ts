/** Packets as recorded in traces: all fields of the protocol, without payloads. */

import {
  type AppendResponse,
  type Entry,
  type Index,
  type NodeId,
  narrateMessage,
  type SnapshotResponse,
  type Term,
  type TimeoutNow,
  type VoteRequest,
  type VoteResponse,
} from "@holdfast/raft";
import type { ForwardResponse, Packet, ReadRequest, ReadResponse } from "@holdfast/replica";

/** `count` consecutive entries of one term, starting at index `first`. */
export type TraceRun = readonly [first: Index, count: number, term: Term];

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's current term; 0 in forwarded commands, reads and their answers. */
  readonly term: Term;
}

/** Messages without payloads are recorded as they are, the others with the same field names. */
export type TraceMessage =
  | VoteRequest
  | VoteResponse
  | TimeoutNow
  | AppendResponse
  | SnapshotResponse
  | (Envelope &
      (
        | {
            readonly kind: "append-request";
            readonly seq: number;
            readonly prevIndex: Index;
            readonly prevTerm: Term;
            readonly commit: Index;
            readonly entries: readonly TraceRun[];
            /** Total size of their payloads. */
            readonly bytes: number;
          }
        | {
            readonly kind: "snapshot-request";
            readonly seq: number;
            readonly lastIndex: Index;
            readonly lastTerm: Term;
            readonly offset: number;
            readonly bytes: number;
            readonly done: boolean;
          }
        | {
            readonly kind: "forward-request";
            /** The first of its commands. Both are 0 in a request to open a session. */
            readonly session: Index;
            readonly seq: number;
            /** The number of commands, and their total size. */
            readonly commands: number;
            readonly bytes: number;
          }
        | ForwardResponse
        | ReadRequest
        | ReadResponse
      ));

const NO_COMMAND = { session: 0, seq: 0 };

export function traceMessage(packet: Packet): TraceMessage {
  switch (packet.kind) {
    case "append-request": {
      const { kind, from, to, term, seq, prevIndex, prevTerm, commit, entries } = packet;
      const [runs, bytes] = [runsOf(entries), bytesOf(entries)];
      return { kind, from, to, term, seq, prevIndex, prevTerm, commit, entries: runs, bytes };
    }
    case "snapshot-request": {
      const { kind, from, to, term, seq, lastIndex, lastTerm, offset, data, done } = packet;
      const bytes = data.length;
      return { kind, from, to, term, seq, lastIndex, lastTerm, offset, bytes, done };
    }
    case "forward-request": {
      const { kind, from, to, commands } = packet;
      const [first] = commands;
      const { session, seq } = first !== undefined && "session" in first ? first : NO_COMMAND;
      let bytes = 0;
      for (const one of commands) if (one.kind === "apply") bytes += one.command.length;
      return { kind, from, to, term: 0, session, seq, commands: commands.length, bytes };
    }
    case "forward-response":
    case "read-request":
    case "read-response":
      return { ...packet, term: 0 };
    default:
      return packet;
  }
}

/** Groups entries into one run per term. */
export function runsOf(entries: readonly Entry[]): readonly TraceRun[] {
  const runs: TraceRun[] = [];
  let at = 0;
  for (let first = entries[0]; first !== undefined; first = entries[at]) {
    const begin = at;
    while (entries[at]?.term === first.term) at++;
    runs.push([first.index, at - begin, first.term]);
  }
  return runs;
}

/** Total size of the payloads. */
export function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

/** Describes a message as in the golden traces: `kind from->to` and its main fields. */
export function narrateTraceMessage(message: TraceMessage): string {
  const head = `${message.kind} ${message.from}->${message.to} term ${message.term}`;
  switch (message.kind) {
    case "append-request": {
      const { prevIndex, prevTerm, entries, commit } = message;
      return `${head} after ${prevIndex}^${prevTerm} [${narrateRuns(entries)}] commit ${commit}`;
    }
    case "snapshot-request": {
      const { lastIndex, lastTerm, offset, bytes, done } = message;
      const end = done ? ", last" : "";
      return `${head} snapshot ${lastIndex}^${lastTerm} at ${offset} ${bytes} bytes${end}`;
    }
    case "forward-request":
      return `${head} ${message.commands} from ${message.session}.${message.seq} ${message.bytes} bytes`;
    case "forward-response":
      // In a trace of version 1, this message also reported success.
      if (Object(message).ok === true) return `${head} command 0.${message.seq} accepted`;
      return `${head} command ${message.session}.${message.seq} refused: ${message.reason}`;
    case "read-request":
      return `${message.kind} ${message.from}->${message.to} request ${message.id}`;
    case "read-response": {
      const answer = message.index === 0 ? "refused" : `at ${message.index}`;
      return `${message.kind} ${message.from}->${message.to} request ${message.id} ${answer}`;
    }
    default:
      return narrateMessage(message);
  }
}

/** `4^2 5..7^3`: entry 4 of term 2, entries 5 to 7 of term 3. */
export function narrateRuns(runs: readonly TraceRun[]): string {
  const texts = runs.map(([first, count, term]) =>
    count === 1 ? `${first}^${term}` : `${first}..${first + count - 1}^${term}`,
  );
  return texts.join(" ");
}
