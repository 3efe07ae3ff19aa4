/** What a member tells a caller who waits, when it loses its leader or learns of auth. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { RANGE_REQUEST } from "@holdfast/kv";
import {
  CLIENT_PROTOCOL,
  decodePacket,
  encodeInput,
  encodePacket,
  type Line,
} from "@holdfast/library";
import type { ClientHost } from "../src/peer-port/client-host.ts";
import { ServedClient } from "../src/peer-port/served-client.ts";

test("a change of members or a look at the backups isn't ended for the lack of a leader", () => {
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
  // The member that answers this one is empty, so it never has a leader.
  client.received(encodePacket(3, "operate", { call: "backups" }));
  client.sendAway("This member has no leader");
  assert.deepEqual(sent, [
    [0, "welcome"],
    [2, "later"],
  ]);
});

test("overload-7 a holder's read of its key passes the reads that wait for the machine", () => {
  const begun: unknown[] = [];
  const to = (id: unknown) => new Promise(() => begun.push(id));
  const cluster = { application: { answer: to }, store: { range: () => to("key") } };
  const client = new ServedClient(
    { clusterId: 1, members: [], isLed: true, cluster } as unknown as ClientHost,
    { send() {} } as unknown as Line,
    true,
    () => undefined,
    () => ({ members: [], leader: undefined, key: "" }),
  );
  client.received(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL));
  for (let id = 1; id <= 100; id++) client.received(encodePacket(id, "ask", "q", encodeInput(id)));

  const range = RANGE_REQUEST.encode({ kind: "range", key: Uint8Array.of(1), keysOnly: true });
  client.received(encodePacket(101, "range", range));

  assert.deepEqual(begun, [...Array(64).fill("q"), "key"]);
});

test("a read is refused if the member learns of auth while the read waits", async () => {
  let refusal: string | undefined;
  const answer = async (): Promise<string> => {
    refusal = "Auth is enabled";
    return "a secret";
  };
  const cluster = { application: { answer, newOrder() {} }, store: { quarantine: { state: {} } } };
  const host = { clusterId: 1, members: [], isLed: true, cluster };
  const sent = await new Promise((resolve) => {
    const send = (bytes: Uint8Array): void => {
      const packet = decodePacket(bytes);
      if (packet?.[0] === 1) resolve(packet);
    };
    const client = new ServedClient(
      host as unknown as ClientHost,
      { send, close() {}, drained() {} } as unknown as Line,
      true,
      () => refusal,
      () => ({ members: [], leader: undefined, key: "" }),
    );
    client.received(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL));
    client.received(encodePacket(1, "ask", "secret", encodeInput(undefined)));
  });
  assert.deepEqual(sent, [1, "refused", "forbidden", "Auth is enabled"]);
});

test("cache-11 large events wait for a full line one by one, and small ones pass them", async () => {
  const sizes = [100_000, 100_000, 100_000, 10];
  async function* watch() {
    yield { events: [{ kv: { value: new Uint8Array(sizes.shift() ?? 0) } }], revision: 1 };
  }
  const sent: unknown[] = [];
  const waiting: (() => void)[] = [];
  const send = (bytes: Uint8Array): void => {
    const [id, word] = decodePacket(bytes) ?? [];
    if (word === "item") sent.push(id);
  };
  const client = new ServedClient(
    { members: [], isLed: true, cluster: { store: { watch } } } as unknown as ClientHost,
    { send, drained: () => new Promise<void>((end) => waiting.push(end)) } as unknown as Line,
    true,
    () => undefined,
    () => ({ members: [], leader: undefined, key: "" }),
  );
  client.received(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL));
  const watchOfOneKey = Uint8Array.of(0x0a, 3, 0x0a, 1, 1);
  for (const id of [1, 2, 3, 4]) client.received(encodePacket(id, "events", watchOfOneKey));

  for (const expected of [[4], [4, 1], [4, 1, 2]]) {
    await setImmediate();
    assert.deepEqual(sent, expected);
    for (const end of waiting.splice(0)) end();
  }
});
