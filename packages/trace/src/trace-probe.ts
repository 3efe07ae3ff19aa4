/** Turns the calls to a replica's probe into trace events, each with its cause. */

import {
  deadlineOf,
  type Entry,
  type Input,
  type Raft,
  type RaftEvent,
  type SnapshotMeta,
  votersOf,
  type Write,
} from "@holdfast/raft";
import type { Packet, Probe } from "@holdfast/replica";
import { crc32 } from "@holdfast/replica";
import type { NodeAction, TraceStatus, TraceWrite } from "./trace-event.ts";
import { bytesOf, runsOf, traceMessage } from "./trace-message.ts";
import type { TraceRecorder, Who } from "./trace-recorder.ts";

/** Pass it to the replica as `probe`, and its `observe` as `observe`. */
export type TraceProbe = Required<Probe> & { readonly observe: (event: RaftEvent) => void };

export interface TraceProbeOptions {
  /** Also record each new deadline of the core's timer. Default false. */
  readonly timers?: boolean;
  /** A faster CRC-32 than the one in `@holdfast/replica`, if the platform has one. */
  readonly hash?: (bytes: Uint8Array) => number;
  /** Access to packet numbers, if the network assigns them. */
  readonly packetIds?: {
    /** Number of the packet that is about to be sent. */
    sending(): number;
    /** Number of the packet that is arriving. */
    receiving(): number;
  };
}

/** Creates a probe for one run of a node, from start to end. */
export function traceProbe(
  recorder: TraceRecorder,
  who: Who,
  options: TraceProbeOptions = {},
): TraceProbe {
  return new NodeTrace(recorder, who, options);
}

const NOT_OPEN: TraceStatus = { currentTerm: 0, role: "follower" };

/** These are sent when work outside the core is done, not in the turn of an input. */
const SENT_LATER: readonly Packet["kind"][] = ["snapshot-request", "forward-request"];

class NodeTrace implements TraceProbe {
  readonly #recorder: TraceRecorder;
  readonly #who: Who;
  readonly #options: TraceProbeOptions;
  readonly #hash: (bytes: Uint8Array) => number;
  #raft: Raft | undefined;
  /** Number of the event for the core's latest input. */
  #input = 0;
  /** Event of the packet that arrived last. */
  #received = 0;
  /** Event of the last write that became durable. */
  #durable = 0;
  /** Events of the last applied entry and the last local snapshot. */
  #applied = 0;
  #taken = 0;
  /** Event that last advanced the commit index. */
  #committed = 0;
  /** Event that last installed a snapshot. */
  #installed = 0;
  /** Events of writes that are not durable yet, by write number. */
  readonly #writes = new Map<number, number>();
  /**
   * Events recorded when the input was stepped. The replica passes them to `observe` later, in the
   * same order. If the application proposes something meanwhile, more events are added before that
   * is done.
   */
  readonly #recorded: RaftEvent[] = [];
  /** How many of these have been passed to `observe`. */
  #observed = 0;
  /** The outbox of the last step, and how many of its events are recorded. */
  #outbox: readonly RaftEvent[] = [];
  #outboxAt = 0;
  #deadline = Number.NaN;

  constructor(recorder: TraceRecorder, who: Who, options: TraceProbeOptions) {
    this.#recorder = recorder;
    this.#who = who;
    this.#options = options;
    this.#hash = options.hash ?? crc32;
  }

  readonly observe = (event: RaftEvent): void => {
    if (this.#recorded[this.#observed] !== event) this.#recordOutbox();
    if (this.#recorded[this.#observed] !== event) {
      // An event of the replica itself, which is never in the outbox.
      this.#recordEvent(event);
      return;
    }
    this.#observed++;
    if (this.#observed < this.#recorded.length) return;
    this.#recorded.length = 0;
    this.#observed = 0;
  };

  opened(raft: Raft): void {
    this.#raft = raft;
    const { vote, log, commit } = raft;
    const start = { index: log.startIndex, term: log.startTerm };
    const last = { index: log.lastIndex, term: log.lastTerm };
    this.#record({ kind: "opened", voters: votersOf(log.members), vote, start, last, commit });
    this.#recordDeadline();
  }

  stepping(input: Input): void {
    this.#recordOutbox();
    this.#input =
      input.kind === "received"
        ? this.#received
        : this.#record(inputOf(input), this.#causeOf(input));
  }

  stepped(): void {
    const raft = this.#raft;
    if (raft === undefined) return;
    const { events } = raft.outbox;
    if (events !== this.#outbox) {
      this.#outbox = events;
      this.#outboxAt = 0;
    }
    this.#recordOutbox();
    this.#recordDeadline();
  }

  writing(write: Write): void {
    const no = this.#record(
      Object.assign({ kind: "write-begun" } as const, writeOf(write)),
      this.#input,
    );
    this.#writes.set(write.seq, no);
  }

  durable(write: Write): void {
    const begun = this.#writes.get(write.seq) ?? 0;
    this.#writes.delete(write.seq);
    const action = Object.assign({ kind: "write-durable" } as const, writeOf(write));
    this.#durable = this.#record(action, begun);
  }

  sending(packet: Packet): void {
    const message = traceMessage(packet);
    const { packetIds } = this.#options;
    const cause = SENT_LATER.includes(packet.kind) ? 0 : this.#input;
    if (packetIds === undefined) this.#record({ kind: "sent", message }, cause);
    else this.#record({ kind: "sent", id: packetIds.sending(), message }, cause);
  }

  received(packet: Packet): void {
    const message = traceMessage(packet);
    const { packetIds } = this.#options;
    this.#input = this.#record(
      packetIds === undefined
        ? { kind: "received", message }
        : { kind: "received", id: packetIds.receiving(), message },
    );
    this.#received = this.#input;
  }

  applied({ index, term, kind: entry, data }: Entry): void {
    const [bytes, hash] = [data.length, this.#hash(data)];
    const action = { kind: "applied", index, term, entry, bytes, hash } as const;
    this.#applied = this.#record(action, this.#committed);
  }

  restored({ index, term }: SnapshotMeta): void {
    this.#record({ kind: "restored", index, term }, this.#installed);
  }

  snapshotTaken(index: number): void {
    this.#taken = this.#record({ kind: "snapshot-taken", index });
  }

  ended(failure: Error | undefined): void {
    if (failure === undefined) this.#record({ kind: "closed" });
    else this.#record({ kind: "failed", code: codeOf(failure), message: failure.message });
  }

  /**
   * Records new events in the outbox. Called not only after steps, as the core also adds events
   * when its effects are taken.
   */
  #recordOutbox(): void {
    for (; this.#outboxAt < this.#outbox.length; this.#outboxAt++) {
      const event = this.#outbox[this.#outboxAt];
      if (event === undefined) break;
      this.#recorded.push(event);
      this.#recordEvent(event);
    }
  }

  #recordEvent(event: RaftEvent): void {
    const no = this.#record(event, this.#input);
    if (event.kind === "committed") this.#committed = no;
    else if (event.kind === "snapshot-installed") this.#installed = no;
  }

  /** Finds the cause of an input that comes from the replica itself. */
  #causeOf({ kind }: Input): number {
    switch (kind) {
      case "persisted":
        return this.#durable;
      case "applied":
        return this.#applied;
      case "snapshot-taken":
        return this.#taken;
      case "propose":
        // If nothing happened since, the command came with the last packet: a peer forwarded it.
        return this.#recorder.last === this.#received ? this.#received : 0;
      default:
        return 0;
    }
  }

  #recordDeadline(): void {
    if (this.#options.timers !== true || this.#raft === undefined) return;
    const deadline = deadlineOf(this.#raft);
    if (deadline === this.#deadline) return;
    this.#deadline = deadline;
    const due = Number.isFinite(deadline) ? { deadline: Math.round(deadline * 1000) / 1000 } : {};
    this.#record({ kind: "timer-set", ...due }, this.#input);
  }

  #record(action: RaftEvent | NodeAction, cause = 0): number {
    const raft = this.#raft;
    const status = raft === undefined ? NOT_OPEN : { currentTerm: raft.term, role: raft.role.kind };
    return this.#recorder.node(this.#who, status, action, cause);
  }
}

function inputOf(input: Exclude<Input, { readonly kind: "received" }>): NodeAction {
  const { kind } = input;
  switch (kind) {
    case "tick":
      return { kind: "input", input: kind, value: 0 };
    case "founded":
      return { kind: "input", input: kind, value: input.members.voters.length };
    case "propose": {
      let bytes = 0;
      for (const command of input.commands) bytes += command.length;
      return { kind: "input", input: kind, value: input.commands.length, bytes };
    }
    case "read":
      return { kind: "input", input: kind, value: input.id };
    case "transfer":
      return { kind: "input", input: kind, value: 0, ...(input.to && { peer: input.to }) };
    case "change-members":
      return { kind: "input", input: kind, value: input.voters.length };
    case "persisted":
      return { kind: "input", input: kind, value: input.seq };
    case "snapshot-checked":
      return { kind: "input", input: kind, value: input.index, ok: input.ok };
    case "snapshot-unreadable":
      return { kind: "input", input: kind, value: input.index, peer: input.to };
    case "unreachable":
      return { kind: "input", input: kind, value: input.isDown === true ? 1 : 0, peer: input.peer };
    default:
      return { kind: "input", input: kind, value: input.index };
  }
}

function writeOf(write: Write): TraceWrite {
  const { seq, hardState, snapshot, truncateFrom, entries, compactTo, thenSend } = write;
  return {
    write: seq,
    ...(hardState === undefined ? {} : { hardState }),
    ...(snapshot === undefined ? {} : { snapshot: { index: snapshot.index, term: snapshot.term } }),
    truncateFrom,
    entries: runsOf(entries),
    bytes: bytesOf(entries),
    compactTo,
    thenSend: thenSend.length,
  };
}

function codeOf(error: Error): string {
  return "code" in error && typeof error.code === "string" ? error.code : error.name;
}
