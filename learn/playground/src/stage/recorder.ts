/** Turns the trace of the replicas into a history, and hashes all of it. */

import type { NodeId, Raft } from "@holdfast/raft";
import { joinProbes } from "@holdfast/replica";
import { type TraceEvent, type TraceProbe, TraceRecorder, traceProbe } from "@holdfast/trace";
import type { NetworkObserver, Scheduler } from "@holdfast/virtual";
import { FlightLog } from "./flight-log.ts";
import type { Ballot, Call, Draft, History, MemberState, Sync } from "./history.ts";
import type { Move } from "./move.ts";

export class Recorder {
  readonly moves: Move[] = [];
  readonly states: MemberState[] = [];
  readonly calls: Draft<Call>[] = [];
  readonly ballots: Ballot[] = [];
  readonly #syncs: Draft<Sync>[] = [];
  readonly #flightLog = new FlightLog();
  readonly #scheduler: Scheduler;
  readonly #trace: TraceRecorder;
  readonly #rafts = new Map<NodeId, Raft>();
  #lastPacket = 0;
  #origin: number | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#trace = new TraceRecorder(
      (event) => this.#record(event),
      () => scheduler.now,
    );
  }

  /** Time of the history. It is -1 while the cluster is being founded. */
  get now(): number {
    return this.#origin === undefined ? -1 : this.#scheduler.now - this.#origin;
  }

  /** The history begins now. */
  begin(): void {
    this.#origin = this.#scheduler.now;
  }

  get network(): NetworkObserver {
    return {
      sent: (packet, _from, _to, _lane, bytes) => {
        this.#lastPacket = packet;
        this.#scheduler.trace.noteBytes(bytes);
      },
      delivered: (packet) => this.#flightLog.ended(packet, this.now, false),
      lost: (packet) => this.#flightLog.ended(packet, this.now, true),
    };
  }

  /** For one process of a member. `onOpen` gets its live state. */
  probe(node: NodeId, life: number, onOpen: (raft: Raft) => void): TraceProbe {
    // The network assigns the next number right after `sending`. It reports arrivals itself.
    const packetIds = { sending: () => this.#lastPacket + 1, receiving: () => 0 };
    const trace = traceProbe(this.#trace, { node, life }, { packetIds });
    const opened = (raft: Raft): void => {
      this.#rafts.set(node, raft);
      onOpen(raft);
    };
    return { ...joinProbes({ opened }, trace), observe: trace.observe };
  }

  /** The process of a member has ended, and with it its calls and its writes to the disk. */
  ended(id: NodeId): void {
    for (const span of [...this.#syncs, ...this.calls]) {
      if (span.id === id) span.endAt ??= this.now;
    }
  }

  /** A copy, which the rest of the run doesn't change. */
  history(members: readonly NodeId[], end: number): History {
    const copy = <T extends { readonly at: number }>(list: readonly T[]): T[] =>
      list.filter(({ at }) => at >= 0).map((one) => ({ ...one }));
    return {
      members,
      end,
      hash: this.#scheduler.trace.digest(),
      moves: copy(this.moves),
      states: copy(this.states),
      flights: copy(this.#flightLog.flights),
      syncs: copy(this.#syncs),
      calls: copy(this.calls),
      ballots: copy(this.ballots),
    };
  }

  #record(event: TraceEvent): void {
    const { node: id } = event;
    const at = this.now;
    this.#scheduler.trace.note(event.kind);
    this.#scheduler.trace.note(id);
    if (event.kind === "sent") {
      const raft = this.#rafts.get(id);
      if (raft !== undefined) this.#flightLog.sent(event.id ?? 0, at, event.message, raft);
    } else if (event.kind === "write-begun") {
      this.#syncs.push({ id, at, endAt: undefined });
    } else if (event.kind === "write-durable") {
      const oldest = this.#syncs.find((sync) => sync.id === id && sync.endAt === undefined);
      if (oldest !== undefined) oldest.endAt = at;
    } else if (event.kind === "became-leader") {
      this.ballots.push({ ...event, id, at });
    } else if (event.kind === "voted" || event.kind === "refused-vote") {
      this.ballots.push({ ...event, id, at });
    }
  }
}
