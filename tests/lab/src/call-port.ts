/**
 * The replica's `Network` port on the course's calls. A request packet is a call, and its response
 * packet is the reply.
 */

import type { NodeId } from "@holdfast/raft";
import { assert, EMPTY } from "@holdfast/raft";
import type { Lane, Network, Receiver } from "@holdfast/replica";
import type { CallTarget, CourseNetwork, End } from "./course-network.ts";

/** What the port must know about a packet. */
export interface PacketFacts {
  readonly isRequest: boolean;
  /** True for a request without a response. Its call returns at once with an empty reply. */
  readonly isOneWay?: boolean;
  readonly lane: Lane;
  /** The same for a request and its response, and different from all others between two servers. */
  readonly key: string;
  /** The term of a request, if a refusal may not say which request it answers. */
  readonly term?: number;
  /** Set in such a refusal: it answers a request on the same lane with a lower term than this. */
  readonly refusesBelow?: number;
}

/** Reads a packet's facts. */
export type ReadFacts = (packet: Uint8Array, from: NodeId, to: NodeId) => PacketFacts;

type Reply = (bytes: Uint8Array) => void;

/** A call that has not been answered yet. */
interface Unanswered {
  readonly from: NodeId;
  readonly facts: PacketFacts;
  readonly reply: Reply;
}

/**
 * The port of one server from a start to the next: its ends, and the calls that it has not
 * answered.
 */
export class CallPort implements Network, CallTarget {
  readonly #me: NodeId;
  readonly #network: CourseNetwork;
  readonly #ends: ReadonlyMap<NodeId, End>;
  readonly #facts: ReadFacts;
  /** Oldest first, so that equal requests are answered in order. */
  readonly #unanswered = new Set<Unanswered>();
  /** Calls made so far, by peer. */
  readonly #calls = new Map<NodeId, number>();
  #receiver: Receiver | undefined;

  constructor(options: {
    readonly me: NodeId;
    readonly network: CourseNetwork;
    readonly ends: ReadonlyMap<NodeId, End>;
    readonly facts: ReadFacts;
  }) {
    this.#me = options.me;
    this.#network = options.network;
    this.#ends = options.ends;
    this.#facts = options.facts;
  }

  start(receiver: Receiver): void {
    assert(this.#receiver === undefined, "call-port.start: started twice");
    this.#receiver = receiver;
  }

  send(to: NodeId, lane: Lane, packet: Uint8Array): boolean {
    const facts = this.#facts(packet, this.#me, to);
    if (!facts.isRequest) {
      const call = this.#takeCall(to, facts);
      call?.reply(packet);
      return call !== undefined;
    }
    const end = this.#ends.get(to);
    assert(end !== undefined, "call-port.send: no end to this peer");
    const call = (this.#calls.get(to) ?? 0) + 1;
    this.#calls.set(to, call);
    this.#network.call(end, packet, (reply) => {
      if (reply !== undefined && facts.isOneWay) return;
      if (reply !== undefined) this.#receiver?.received(to, lane, reply);
      // A call may take 7 s to fail, so only the failure of the latest one is reported.
      else if (this.#calls.get(to) === call) this.#receiver?.unreachable(to);
    });
    return true;
  }

  close(): Promise<void> {
    this.#receiver = undefined;
    this.#unanswered.clear();
    return Promise.resolve();
  }

  handle(from: NodeId, request: Uint8Array, reply: Reply): () => void {
    // A closed port never answers, like a process that has ended.
    if (this.#receiver === undefined) return () => {};
    const facts = this.#facts(request, from, this.#me);
    assert(facts.isRequest, "call-port.handle: not a request");
    const call: Unanswered = { from, facts, reply };
    if (!facts.isOneWay) this.#unanswered.add(call);
    this.#receiver.received(from, facts.lane, request);
    if (facts.isOneWay) reply(EMPTY);
    return () => {
      this.#unanswered.delete(call);
    };
  }

  /** Finds the call that `reply` answers, and removes it. */
  #takeCall(to: NodeId, reply: PacketFacts): Unanswered | undefined {
    for (const call of this.#unanswered) {
      if (call.from !== to || !answers(reply, call.facts)) continue;
      this.#unanswered.delete(call);
      return call;
    }
    return undefined;
  }
}

/** A refusal to a deposed leader has the higher term, but not the number of the request (B12). */
function answers(reply: PacketFacts, request: PacketFacts): boolean {
  const { refusesBelow } = reply;
  if (refusesBelow === undefined) return reply.key === request.key;
  return reply.lane === request.lane && (request.term ?? refusesBelow) < refusesBelow;
}
