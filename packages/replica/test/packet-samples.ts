/** One packet of every kind with distinctive values, and arbitrary packets for property tests. */

import type { Entry, Members } from "@holdfast/raft";
import { membersOf, sortedIds } from "@holdfast/raft";
import type { ForwardRequest, ForwardResponse, Packet } from "@holdfast/replica";
import fc from "fast-check";
import type { ServiceCommand } from "../src/wire/service-command.ts";

export const FROM = 3;
export const TO = 1;

const ascii = (text: string): Uint8Array => Uint8Array.from(text, (char) => char.charCodeAt(0));

/** One of each kind of service command. */
const SERVICE: Readonly<Record<string, ServiceCommand>> = {
  "open a session": { kind: "open", client: 3, nth: 99, ttlMs: 3_600_000 },
  "command 77 of session 2001": {
    kind: "apply",
    session: 2001,
    seq: 77,
    floor: 75,
    command: ascii("set x"),
  },
  "settle it": { kind: "settle", session: 2001, seq: 77, floor: 75 },
  tick: { kind: "tick" },
};

/** Named samples, for the golden file and the description of the format. */
export const SAMPLES: readonly (readonly [string, Packet])[] = [
  [
    "vote-request: pre-vote for term 8, log ends at 1000^7",
    {
      kind: "vote-request",
      from: FROM,
      to: TO,
      term: 7,
      preVote: true,
      electionTerm: 8,
      lastIndex: 1000,
      lastTerm: 7,
      forced: false,
    },
  ],
  [
    "vote-response: granted in term 300",
    {
      kind: "vote-response",
      from: FROM,
      to: TO,
      term: 300,
      preVote: false,
      electionTerm: 300,
      granted: true,
      removedAt: 0,
    },
  ],
  [
    "timeout-now",
    { kind: "timeout-now", from: FROM, to: TO, term: 7, lastIndex: 1000, lastTerm: 7 },
  ],
  [
    "append-request: heartbeat",
    {
      kind: "append-request",
      from: FROM,
      to: TO,
      term: 12,
      seq: 70_000,
      prevIndex: 2_000_000,
      prevTerm: 12,
      commit: 1_999_990,
      durable: 1_999_998,
      entries: [],
    },
  ],
  [
    "append-request: the first entries of a log, over two terms",
    {
      kind: "append-request",
      from: FROM,
      to: TO,
      term: 2,
      seq: 1,
      prevIndex: 0,
      prevTerm: 0,
      commit: 0,
      durable: 0,
      entries: [
        { index: 1, term: 1, time: 3, kind: "noop", data: new Uint8Array(0) },
        { index: 2, term: 1, time: 3, kind: "command", data: ascii("set x") },
        {
          index: 3,
          term: 2,
          time: 90_000,
          kind: "members",
          data: new Uint8Array(0),
          members: {
            voters: [1, 4],
            outgoing: [1, 2],
            learners: [5],
            goal: [1, 4],
            version: 3,
            nodes: [{ id: 4, storeId: 99, name: "n4", address: "b:7104" }],
          },
        },
        { index: 4, term: 2, time: 90_001, kind: "service", data: Uint8Array.of(1) },
      ],
    },
  ],
  [
    "append-response: accepted",
    {
      kind: "append-response",
      from: FROM,
      to: TO,
      term: 12,
      seq: 70_000,
      accepted: true,
      index: 2_000_000,
      hintTerm: 0,
    },
  ],
  [
    "append-response: refused, logs can agree up to 90^4",
    {
      kind: "append-response",
      from: FROM,
      to: TO,
      term: 12,
      seq: 9,
      accepted: false,
      index: 90,
      hintTerm: 4,
    },
  ],
  [
    "snapshot-request: last chunk",
    {
      kind: "snapshot-request",
      from: FROM,
      to: TO,
      term: 12,
      seq: 10,
      lastIndex: 5000,
      lastTerm: 11,
      lastTime: 70_000,
      members: membersOf([1, 2, 300]),
      offset: 65_536,
      data: ascii("state"),
      done: true,
    },
  ],
  [
    "snapshot-response: wants the chunk at 65536",
    {
      kind: "snapshot-response",
      from: FROM,
      to: TO,
      term: 12,
      seq: 10,
      lastIndex: 5000,
      offset: 65_536,
      installed: false,
      matchIndex: 0,
    },
  ],
  [
    "snapshot-response: installed",
    {
      kind: "snapshot-response",
      from: FROM,
      to: TO,
      term: 12,
      seq: 11,
      lastIndex: 5000,
      offset: 65_541,
      installed: true,
      matchIndex: 5000,
    },
  ],
  ...Object.entries(SERVICE).map(([name, command]): [string, Packet] => [
    `forward-request: ${name}`,
    { kind: "forward-request", from: FROM, to: TO, commands: [command] },
  ]),
  [
    "forward-request: several",
    { kind: "forward-request", from: FROM, to: TO, commands: Object.values(SERVICE) },
  ],
  [
    "forward-request: in order",
    {
      kind: "forward-request",
      from: FROM,
      to: TO,
      commands: [0, 300].map((after) => ({
        ...{ kind: "apply", session: 7, seq: after + 1, floor: 1, command: Uint8Array.of(1) },
        ...(after > 0 && { after }),
      })),
    },
  ],
  [
    "forward-response",
    {
      kind: "forward-response",
      from: FROM,
      to: TO,
      session: 2001,
      seq: 77,
      reason: "too-much-uncommitted",
    },
  ],
  ["read-request", { kind: "read-request", from: FROM, to: TO, id: 79 }],
  [
    "read-response: confirmed at index 2001",
    { kind: "read-response", from: FROM, to: TO, id: 79, index: 2001 },
  ],
];

/** Integers, often next to a power of two, where encodings change their length. */
export const count: fc.Arbitrary<number> = fc.oneof(
  fc.nat(200),
  fc
    .integer({ min: 1, max: 52 })
    .chain((bits) => fc.integer({ min: -1, max: 1 }).map((d) => 2 ** bits + d)),
  fc.maxSafeNat(),
  fc.constant(Number.MAX_SAFE_INTEGER),
);

const flag = fc.boolean();
const data = fc.uint8Array({ maxLength: 300 });
const ends = { from: fc.constant(FROM), to: fc.constant(TO) };
const envelope = { ...ends, term: count };

function idsOf(minLength: number): fc.Arbitrary<readonly number[]> {
  const id = count.map((n) => Math.max(n, 1));
  return fc.uniqueArray(id, { minLength, maxLength: 9 }).map(sortedIds);
}

const text = fc.string({ unit: fc.constantFrom(..."ab7.-:"), maxLength: 40 });

const members: fc.Arbitrary<Members> = fc
  .record({
    voters: idsOf(1),
    outgoing: idsOf(0),
    learners: idsOf(0),
    goal: idsOf(0),
    version: count,
    known: fc.tuple(idsOf(0), count, text, text),
  })
  .map(({ known: [ids, storeId, name, address], ...lists }) => {
    return { ...lists, nodes: ids.map((id) => ({ id, storeId, name, address })) };
  });

const entryParts = fc.array(
  fc.record({
    term: fc.oneof(fc.nat(3), count),
    step: fc.oneof(fc.nat(3), fc.nat(2 ** 40)),
    kind: fc.constantFrom<Entry["kind"]>("command", "noop", "members", "service"),
    data,
    members,
  }),
  { maxLength: 8 },
);

const appendRequest: fc.Arbitrary<Packet> = fc
  .record({
    kind: fc.constant("append-request" as const),
    ...envelope,
    seq: count,
    prevIndex: count.map((n) => Math.min(n, Number.MAX_SAFE_INTEGER - 8)),
    prevTerm: count,
    commit: count,
    durable: count,
    entries: entryParts,
  })
  .map((packet) => ({
    ...packet,
    entries: entriesFrom(packet.prevIndex + 1, packet.entries),
  }));

interface EntryParts {
  readonly term: number;
  readonly step: number;
  readonly kind: Entry["kind"];
  readonly data: Uint8Array;
  readonly members: Members;
}

function entriesFrom(first: number, parts: readonly EntryParts[]): readonly Entry[] {
  let time = 0;
  return parts.map(({ term, step, kind, data: payload, members: changed }, i) => {
    time += step;
    const place = { index: first + i, term, time };
    if (kind !== "members") return { ...place, kind, data: payload };
    return { ...place, kind, data: new Uint8Array(0), members: changed };
  });
}

export const serviceCommand: fc.Arbitrary<ServiceCommand> = fc.oneof(
  fc.record({ kind: fc.constant("tick" as const) }),
  fc.record({ kind: fc.constant("skip" as const), floor: count, unconfirmed: count }),
  fc.record({ kind: fc.constant("open" as const), client: count, nth: count, ttlMs: count }),
  fc.record({
    kind: fc.constant("apply" as const),
    session: count,
    seq: count,
    floor: count,
    command: data,
  }),
  fc.record({ kind: fc.constant("settle" as const), session: count, seq: count, floor: count }),
);

const forwardRequest: fc.Arbitrary<ForwardRequest> = fc.record({
  kind: fc.constant("forward-request" as const),
  from: fc.constant(FROM),
  to: fc.constant(TO),
  commands: fc.array(
    serviceCommand.map((one): ServiceCommand => ({ ...one })),
    { minLength: 1 },
  ),
});

const forwardResponse: fc.Arbitrary<ForwardResponse> = fc.record({
  kind: fc.constant("forward-response" as const),
  from: fc.constant(FROM),
  to: fc.constant(TO),
  session: count,
  seq: count,
  reason: fc.constantFrom(
    "too-much-uncommitted" as const,
    "too-large" as const,
    "transferring" as const,
  ),
});

export const packet: fc.Arbitrary<Packet> = fc
  .oneof(
    fc.record({
      kind: fc.constant("vote-request" as const),
      forced: flag,
      ...envelope,
      preVote: flag,
      electionTerm: count,
      lastIndex: count,
      lastTerm: count,
    }),
    fc.record({
      kind: fc.constant("vote-response" as const),
      ...envelope,
      preVote: flag,
      electionTerm: count,
      granted: flag,
      removedAt: count,
    }),
    appendRequest,
    fc.record({
      kind: fc.constant("append-response" as const),
      ...envelope,
      seq: count,
      accepted: flag,
      index: count,
      hintTerm: count,
    }),
    fc.record({
      kind: fc.constant("timeout-now" as const),
      ...envelope,
      lastIndex: count,
      lastTerm: count,
    }),
    fc.record({
      kind: fc.constant("snapshot-request" as const),
      ...envelope,
      seq: count,
      lastIndex: count,
      lastTerm: count,
      lastTime: count,
      members,
      offset: count,
      data,
      done: flag,
    }),
    fc.record({
      kind: fc.constant("snapshot-response" as const),
      ...envelope,
      seq: count,
      lastIndex: count,
      offset: count,
      installed: flag,
      matchIndex: count,
    }),
    forwardRequest,
    forwardResponse,
    fc.record({ kind: fc.constant("read-request" as const), ...ends, id: count }),
    fc.record({ kind: fc.constant("read-response" as const), ...ends, id: count, index: count }),
  )
  .map((one): Packet => ({ ...one }));
