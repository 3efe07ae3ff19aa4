/**
 * The recipe `malformed`. Some of Raft's messages are preceded by a copy that has a valid encoding
 * but breaks a rule of the protocol, as a peer with a bug would send it. The member must refuse the
 * copy and stay as it was. An operator would look for such a peer in a trace, so each member also
 * records one, and each of its events must be readable.
 */

import { isDeepStrictEqual } from "node:util";
import type { Message, MessageKind, Raft } from "@holdfast/raft";
import type { Network, Receiver } from "@holdfast/replica";
import { decodePacket, encodePacket, isMessage, joinProbes } from "@holdfast/replica";
import {
  encodeTraceLine,
  narrateTrace,
  readTrace,
  type TraceEvent,
  TraceRecorder,
  traceProbe,
} from "@holdfast/trace";
import type { RaftHooks } from "../members/raft-watch.ts";
import { headerOf } from "../sim-engine.ts";
import type { Judge } from "./checks/judge.ts";
import type { Program } from "./world/program.ts";

type MessageOf<K> = Extract<Message, { readonly kind: K }>;

const NO_BYTES = new Uint8Array();
const HEADER = encodeTraceLine(headerOf({ nodes: 1, seed: "" }));

/** Each of these changes makes any message of its kind invalid. */
const FLAWS: { readonly [K in MessageKind]?: (valid: MessageOf<K>) => Partial<MessageOf<K>>[] } = {
  "vote-request": ({ term }) => [{ lastTerm: term + 1 }, { electionTerm: term + 2 }],
  "vote-response": ({ term }) => [{ preVote: false, granted: true, electionTerm: term + 1 }],
  "append-request": ({ term, prevIndex }) => {
    const entry = { kind: "noop", index: prevIndex + 1, time: 0, data: NO_BYTES } as const;
    return [
      { term: 0 },
      { prevTerm: term + 1 },
      { prevIndex: 0, prevTerm: term, entries: [] },
      { entries: [{ ...entry, term: term + 1 }] },
      { entries: [{ ...entry, term: 0 }] },
    ];
  },
  "snapshot-request": ({ term }) => [
    { term: 0 },
    { offset: Number.MAX_SAFE_INTEGER, data: Uint8Array.of(1) },
    { lastIndex: 0 },
    { lastTerm: term + 1 },
    { data: NO_BYTES, done: false },
  ],
};

/** Call it before the member starts its network. */
export function sendMalformed(program: Program, network: Network, judge: Judge<string>): RaftHooks {
  const dice = program.dice.fork("malformed");
  let raft: Raft | undefined;
  let arrivals = 0;
  const tap = (receiver: Receiver): void => {
    const receive = receiver.received.bind(receiver);
    receiver.received = (from, lane, bytes) => {
      const packet = decodePacket(bytes, from, 0);
      // Most packets are appends and their answers.
      const isCopied = isMessage(packet) && dice.chance(lane === "append" ? 5 : 50);
      for (const flaw of isCopied ? flawsOf(packet) : []) {
        const [before, earlier] = [stateOf(raft), arrivals];
        const isTrusted = receive(from, lane, encodePacket({ ...packet, ...flaw }));
        // A member that is closing, or whose disk is busy with chunks, drops a packet unread.
        const isRefused = !isTrusted || arrivals === earlier;
        const detail = (): string => `${packet.kind} with ${JSON.stringify(flaw)}`;
        judge.expect("malformed: a message is refused", isRefused, program, detail);
        judge.expect("malformed: nothing changes", stateOf(raft) === before, program, detail);
      }
      return receive(from, lane, bytes);
    };
  };
  const start = network.start.bind(network);
  network.start = (receiver) => {
    tap(receiver);
    start(receiver);
  };
  const sink = (event: TraceEvent): void => checkEvent(event, program, judge);
  const recorder = new TraceRecorder(sink, () => program.clock.now());
  const trace = traceProbe(recorder, { node: program.node, life: 1 });
  const probe = joinProbes(trace, {
    opened: (core) => {
      raft = core;
    },
    received: () => void arrivals++,
  });
  return { probe, observe: trace.observe };
}

function flawsOf<K extends MessageKind>(message: MessageOf<K> & { readonly kind: K }): object[] {
  const kind: K = message.kind;
  return [{ term: 2 ** 40 }, ...(FLAWS[kind]?.(message) ?? [])];
}

function stateOf(raft: Raft | undefined): string {
  if (raft === undefined) return "";
  const { term, vote, role, commit, log } = raft;
  return [term, vote, role.kind, commit, log.lastIndex, log.lastTerm].join();
}

function checkEvent(event: TraceEvent, program: Program, judge: Judge<string>): void {
  const line = encodeTraceLine(event);
  try {
    const read = readTrace([HEADER, line])[0]?.events[0];
    judge.expect("trace: an event reads back", isDeepStrictEqual(read, event), program, () => line);
    const text = narrateTrace(read ?? event);
    const isWhole = !/undefined|NaN|\[object|\n/.test(text);
    judge.expect("trace: an event is narrated in one line", isWhole, program, () => text);
  } catch (error) {
    judge.expect("trace: an event reads back", false, program, () => `${error}: ${line}`);
  }
}
