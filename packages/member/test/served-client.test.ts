/** What a member that has lost its leader tells an operator who waits. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CLIENT_PROTOCOL, decodePacket, encodePacket, type Line } from "@holdfast/cluster/internal";
import type { ClientHost } from "../src/peer-port/client-host.ts";
import { ServedClient } from "../src/peer-port/served-client.ts";

test("a change of members isn't reported as failed while the member still tries it", () => {
  const sent: unknown[] = [];
  const line = { send: (bytes: Uint8Array) => sent.push(decodePacket(bytes)?.slice(0, 2)) };
  const host = { clusterId: 1, members: [], operate: () => new Promise(() => {}) };
  const allow = () => undefined;
  const client = new ServedClient(
    host as unknown as ClientHost,
    line as unknown as Line,
    true,
    allow,
    () => ({ members: [], leader: undefined, key: "" }),
  );
  client.received(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL, "operator"));
  client.received(encodePacket(1, "operate", { call: "change-members" }));
  client.received(encodePacket(2, "operate", { call: "snapshot" }));
  client.sendAway();
  assert.deepEqual(sent, [
    [0, "welcome"],
    [2, "later"],
  ]);
});
