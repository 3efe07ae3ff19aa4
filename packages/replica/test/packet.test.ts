/** The wire codec: round trips, golden bytes, sizes, and bytes that are not a packet. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type Entry, InvariantError, isCount, isNodeId } from "@holdfast/raft";
import {
  CodecError,
  decodePacket,
  encodePacket,
  laneOf,
  PACKET_KINDS,
  type Packet,
} from "@holdfast/replica";
import { golden, withoutStacks } from "@holdfast/testkit";
import fc from "fast-check";
import type { ServiceCommand } from "../src/wire/service-command.ts";
import { FROM, packet, SAMPLES, TO } from "./packet-samples.ts";

const GOLDEN = new URL("../../testdata/wire-packets.txt", import.meta.url);
const FORMAT_PAGE = new URL("../../../../docs/internals/wire-format.md", import.meta.url);

const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** Decodes `bytes`. Returns undefined if the codec refuses them; any other error fails the test. */
function tryDecode(bytes: Uint8Array): Packet | undefined {
  try {
    return withoutStacks(() => decodePacket(bytes, FROM, TO));
  } catch (error) {
    if (error instanceof CodecError && error.code === "WIRE_MALFORMED") return undefined;
    throw error;
  }
}

const REASONS = ["too-much-uncommitted", "too-large", "transferring", "early"];

/** Checks that every field has the right type and range. */
function assertWellTyped(packet: Packet): void {
  assert.equal(packet.from, FROM);
  assert.equal(packet.to, TO);
  for (const [field, value] of Object.entries(packet)) {
    if (typeof value === "number") assert.ok(isCount(value), `${field} is ${value}`);
    else if (field === "data") assert.ok(value instanceof Uint8Array);
    else if (field === "commands") value.forEach(assertWellTypedCommand);
    else if (field === "reason") assert.ok(REASONS.includes(value));
    else if (field === "entries") value.forEach(assertWellTypedEntry);
    else if (field === "members") assert.ok(value.voters.every(isNodeId));
    else assert.ok(field === "kind" || typeof value === "boolean", `${field} is ${typeof value}`);
  }
  if (packet.kind === "append-request") {
    assert.ok(packet.entries.every((entry, i) => entry.index === packet.prevIndex + 1 + i));
  }
}

function assertWellTypedCommand({ kind, ...fields }: ServiceCommand): void {
  assert.ok(["open", "apply", "settle", "tick", "skip", "format"].includes(kind));
  for (const [field, value] of Object.entries(fields)) {
    if (field === "command") assert.ok(value instanceof Uint8Array);
    else assert.ok(isCount(Number(value)), field);
  }
}

function assertWellTypedEntry(entry: Entry): void {
  assert.ok(isCount(entry.index) && isCount(entry.term));
  assert.ok(["command", "noop", "members", "service"].includes(entry.kind));
  assert.ok(isCount(entry.time) && entry.data instanceof Uint8Array);
  assert.equal(entry.members !== undefined, entry.kind === "members");
}

test("encodePacket and decodePacket: any packet is decoded as it was encoded", () => {
  fc.assert(
    fc.property(packet, (sent) => {
      const bytes = encodePacket(sent);
      assert.deepStrictEqual(decodePacket(bytes, FROM, TO), sent);
    }),
    { numRuns: 2000, seed: 1 },
  );
});

test("encodePacket: outputs share no memory with each other or with the input", () => {
  fc.assert(
    fc.property(fc.array(packet, { minLength: 2, maxLength: 20 }), (packets) => {
      const encoded = packets.map((one) => encodePacket(one));
      const before = encoded.map(hex);
      for (const bytes of encoded.slice(1)) bytes.fill(0xff);
      assert.equal(hex(encoded[0] ?? new Uint8Array()), before[0]);
      const again = packets.map((one) => hex(encodePacket(one)));
      assert.deepEqual(again, before);
    }),
    { numRuns: 200, seed: 1 },
  );
});

test("decodePacket: payloads are views into the packet", () => {
  const bytes = encodePacket({
    kind: "forward-request",
    from: FROM,
    to: TO,
    commands: [{ kind: "apply", session: 1, seq: 1, floor: 1, command: Uint8Array.of(1, 2, 3) }],
  });
  const decoded = decodePacket(bytes, FROM, TO);
  bytes[bytes.length - 1] = 9;
  assert(decoded.kind === "forward-request" && decoded.commands[0]?.kind === "apply");
  assert.deepEqual(decoded.commands[0].command, Uint8Array.of(1, 2, 9));
});

test("decodePacket: the fields of every kind are in the order of its type", () => {
  const kinds = new Set<string>();
  for (const [, sample] of SAMPLES) {
    const decoded = decodePacket(encodePacket(sample), FROM, TO);
    assert.deepEqual(Object.keys(decoded), Object.keys(sample));
    kinds.add(sample.kind);
  }
  assert.equal(kinds.size, PACKET_KINDS.length);
});

test("encodePacket: packets of every kind equal the golden bytes", () => {
  const text = SAMPLES.map(([name, sample]) => `${name}\n  ${hex(encodePacket(sample))}\n`).join(
    "",
  );
  golden("wire packets", text, GOLDEN);
});

test("the example in wire-format.md is one of the golden packets", () => {
  const [, dump] = /### Example\n.*?```\n(.+?)\n/s.exec(readFileSync(FORMAT_PAGE, "utf8")) ?? [];
  assert.ok(readFileSync(GOLDEN, "utf8").includes(`\n  ${dump}\n`), `not golden: ${dump}`);
});

test("decodePacket: an incomplete packet is refused, and one with a changed byte is refused or read as another packet", () => {
  let cuts = 0;
  let refused = 0;
  let readAsAnother = 0;
  for (const [, sample] of SAMPLES) {
    const whole = encodePacket(sample);
    for (let length = 0; length < whole.length; length++) {
      assert.equal(tryDecode(whole.slice(0, length)), undefined, `cut at ${length}`);
      cuts++;
    }
    assert.equal(tryDecode(Uint8Array.of(...whole, 0)), undefined, "one byte too many");

    for (let at = 0; at < whole.length; at++) {
      for (let flip = 1; flip < 256; flip++) {
        const changed = whole.slice();
        changed[at] = (whole[at] ?? 0) ^ flip;
        const decoded = tryDecode(changed);
        if (decoded === undefined) {
          refused++;
          continue;
        }
        readAsAnother++;
        assertWellTyped(decoded);
        assert.equal(
          hex(encodePacket(decoded)),
          hex(changed),
          "every packet has only one encoding",
        );
      }
    }
  }

  assert.ok(cuts > 100, `${cuts} cuts`);
  assert.ok(refused > 1000 && readAsAnother > 1000, `${refused} refused, ${readAsAnother} read`);
});

test("decodePacket: random bytes are refused, or are the only encoding of the packet that is read", () => {
  const body = fc.uint8Array({ maxLength: 60 });
  const head = fc.oneof(fc.integer({ min: 1, max: 8 }), fc.nat(255));
  fc.assert(
    fc.property(head, body, (first, rest) => {
      const bytes = Uint8Array.of(first, ...rest);
      const decoded = tryDecode(bytes);
      if (decoded === undefined) return;
      assertWellTyped(decoded);
      assert.equal(hex(encodePacket(decoded)), hex(bytes));
    }),
    { numRuns: 20_000, seed: 1 },
  );
});

const MAX_COUNT = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];

/** Members with six empty fields. */
const NONE = [0, 0, 0, 0, 0, 0];

const REFUSED: readonly (readonly [string, RegExp, readonly number[]])[] = [
  ["no bytes", /Unknown packet kind/, []],
  ["kind 0", /Unknown packet kind/, [0x00]],
  ["kind 100", /Unknown packet kind/, [0x64]],
  ["kind 255", /Unknown packet kind/, [0xff]],
  ["a packet that ends within a number", /ends too early/, [0x07, 1, 0x03, 0x81]],
  ["an unknown flag", /Unknown flag/, [0x02, 0x08, 1, 0]],
  ["a number above 2^53 - 1", /out of range/, [0x07, 1, 0x03, ...MAX_COUNT.slice(0, 7), 0x10, 0]],
  ["a number of nine bytes", /out of range/, [0x07, 1, 0x03, ...MAX_COUNT.slice(0, 7), 0x80, 0]],
  ["a number with an unnecessary zero byte", /shortest form/, [0x07, 1, 0x03, 0x81, 0x00, 0]],
  ["a difference with an unnecessary byte", /shortest form/, [0x02, 0, 5, 0x80, 0x00]],
  ["a difference of minus zero", /shortest form/, [0x02, 0, 5, 0x01]],
  ["a difference below zero", /out of range/, [0x02, 0, 0, 0x03]],
  ["a difference above 2^53 - 1", /out of range/, [0x02, 0, ...MAX_COUNT, 0x02]],
  [
    "a payload longer than the packet",
    /exceeds the remaining bytes/,
    [0x07, 1, 0x02, 1, 1, 0, 0xff, 0xff, 0xff, 0x7f],
  ],
  [
    "more entries than fit into the packet",
    /exceeds the remaining bytes/,
    [0x03, 1, 1, 0, 0, 0, 0, 0x7f, 0, 0],
  ],
  ["an index past 2^53 - 1", /out of range/, [0x03, 1, 1, ...MAX_COUNT, 0, 1 << 7, 1, 0, 1, 0, 0]],
  ["a configuration without bytes", /Invalid members/, [0x03, 1, 1, 0, 0, 0, 0, 1, 2, 0, 0]],
  ["a change of term to the same term", /shortest form/, [0x03, 1, 1, 0, 0, 0, 0, 1, 4, 0, 0]],
  ["a hint that is flagged but 0", /must not be 0/, [0x04, 0b10, 1, 1, 1, 0]],
  ["members without voters", /Invalid members/, [0x05, 0, 1, 1, 1, 0, 0, 6, ...NONE, 0, 0]],
  [
    "a voter twice",
    /Invalid members/,
    [0x05, 0, 1, 1, 1, 0, 0, 8, 2, 1, 0, ...NONE.slice(1), 0, 0],
  ],
  ["service command 6", /Unknown service command/, [0x07, 1, 0x06]],
  ["reason 0", /Unknown reason/, [0x08, 0, 1, 1]],
  ["a byte after the end", /bytes after its end/, [0x07, 1, 0x00, 0]],
];

for (const [what, message, bytes] of REFUSED) {
  test(`decodePacket: refuses ${what}`, () => {
    assert.throws(
      () => decodePacket(Uint8Array.from(bytes), FROM, TO),
      (error) => error instanceof CodecError && message.test(error.message),
    );
  });
}

test("encodePacket: packets add few bytes to their payload", () => {
  const heartbeat = (term: number, seq: number, index: number): Packet => ({
    kind: "append-request",
    from: FROM,
    to: TO,
    term,
    seq,
    prevIndex: index,
    prevTerm: term,
    commit: index,
    durable: index,
    entries: [],
  });
  assert.equal(encodePacket(heartbeat(1, 1, 1)).length, 8);
  assert.equal(encodePacket(heartbeat(100, 2_000_000, 200_000_000)).length, 13);

  const response = encodePacket({
    kind: "append-response",
    from: FROM,
    to: TO,
    term: 100,
    seq: 2_000_000,
    accepted: true,
    index: 200_000_000,
    hintTerm: 0,
  });
  assert.equal(response.length, 10);

  const batch = (entryCount: number, dataBytes: number): number => {
    const entries: Entry[] = [];
    for (let index = 8; index < 8 + entryCount; index++) {
      entries.push({ index, term: 5, time: 0, kind: "command", data: new Uint8Array(dataBytes) });
    }
    return encodePacket({ ...heartbeat(5, 1, 7), kind: "append-request", entries } as Packet)
      .length;
  };
  assert.equal(batch(65, 100) - batch(64, 100), 100 + 3);
  assert.equal(batch(65, 1000) - batch(64, 1000), 1000 + 4);
  assert.equal(batch(65, 100_000) - batch(64, 100_000), 100_000 + 5);
});

test("encodePacket: numbers and entries that no packet can carry are a broken invariant", () => {
  const request = {
    kind: "append-request",
    from: FROM,
    to: TO,
    term: 1,
    seq: 1,
    prevIndex: 5,
    prevTerm: 1,
    commit: 5,
    durable: 5,
    entries: [],
  } as const;
  const gap: Entry = { index: 7, term: 1, time: 0, kind: "noop", data: new Uint8Array(0) };

  assert.throws(() => encodePacket({ ...request, entries: [gap] }), InvariantError);
  for (const term of [-1, 0.5, Number.NaN, 2 ** 53, Number.POSITIVE_INFINITY]) {
    assert.throws(() => encodePacket({ ...request, term }), InvariantError);
    assert.throws(() => encodePacket({ ...request, prevTerm: term }), InvariantError);
  }
});

test("laneOf: votes, snapshots and the log have separate lanes", () => {
  const lanes = Object.fromEntries(SAMPLES.map(([, sample]) => [sample.kind, laneOf(sample)]));
  assert.deepEqual(lanes, {
    "vote-request": "vote",
    "vote-response": "vote",
    "timeout-now": "vote",
    "append-request": "append",
    "append-response": "append",
    "snapshot-request": "snapshot",
    "snapshot-response": "snapshot",
    "forward-request": "append",
    "forward-response": "append",
    "read-request": "vote",
    "read-response": "vote",
  });
});
