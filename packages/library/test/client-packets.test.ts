/** The packets of clients and members: later versions must still read those of version 1. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { golden } from "@holdfast/testkit";
import { decodePacket, encodePacket, type Packet } from "../src/client/packets.ts";

const FILE = new URL("../../testdata/client-packets.txt", import.meta.url);
const PLACE = [2 ** 52, 17, 3, 2] as const;
const BYTES = Uint8Array.of(1, 2, 3);

const SAMPLES: readonly Packet[] = [
  [0, "hello", 1, 1],
  [0, "welcome", 1, 5000, ["a:7101", "b:7101"]],
  [0, "refused", "The client is too old for this member: update the client"],
  [0, "members", ["c:7101"]],
  [1, "open", 2 ** 52, 1, 3_600_000],
  [2, "run", ...PLACE, "add", BYTES],
  [3, "run", ...PLACE, "add", BYTES, BYTES, 9],
  [4, "execute", ...PLACE, BYTES],
  [5, "settle", ...PLACE],
  [6, "ask", "total", BYTES],
  [7, "watch", "total", BYTES],
  [8, "range", BYTES],
  [9, "events", BYTES],
  [10, "operate", { call: "members" }],
  [9, "more", 8],
  [9, "cancel"],
  [7, "item", BYTES],
  [4, "done", { kind: "lease-grant", id: 7n, ttl: 10, revision: 4 }],
  [6, "refused", "unknown-name", "The machine of this member has no query total"],
  [6, "later", "no-leader", "This member has no leader"],
];

test("packets of version 1 keep their bytes", () => {
  const lines = SAMPLES.map((packet) => {
    const hex = Buffer.from(encodePacket(...packet)).toString("hex");
    return `${packet[1]}: ${hex}\n`;
  });
  golden("client packets", lines.join(""), FILE);
});

test("the stored packets of version 1 can be read", () => {
  const stored = readFileSync(FILE, "utf8").trimEnd().split("\n");
  const packets = stored.map((line) => decodePacket(Buffer.from(line.split(": ")[1] ?? "", "hex")));
  assert.deepEqual(packets, SAMPLES);
});

test("what is not a packet is recognized", () => {
  for (const text of ["", "{}", '{"call": "members"}', "GET / HTTP/1.1"]) {
    assert.equal(decodePacket(Buffer.from(text)), undefined, text);
  }
  for (const packet of [[], ["0", "hello"], [0, 1], [0.5, "hello"]]) {
    assert.equal(decodePacket(encodePacket(...(packet as unknown as Packet))), undefined);
  }
});
