/** The connection between a client and the member in its own process. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Line } from "@holdfast/library";
import { eventually } from "@holdfast/testkit";
import { MemoryLine } from "../src/network/memory-line.ts";
import { nextTurn } from "../src/system/timers.ts";

const LARGE = new Uint8Array(1 << 19);

function connected() {
  const seen = { calls: 0, answers: 0, ends: [] as string[] };
  let member: Line | undefined;
  const serve = (line: Line) => {
    member = line;
    return {
      mayRead: () => true,
      received: () => void seen.calls++,
      closed: () => void seen.ends.push("member"),
    };
  };
  const client = new MemoryLine(
    { serve },
    {
      opened() {},
      arriving() {},
      received: () => void seen.answers++,
      closed: () => void seen.ends.push(`client after ${seen.answers}`),
    },
  );
  return { client, member: member ?? assert.fail(), seen };
}

async function microtasks(): Promise<void> {
  for (let nth = 0; nth < 100; nth++) await Promise.resolve();
}

test("a call arrives in the same turn, and an answer in the next", async () => {
  const { client, member, seen } = connected();
  client.send(Uint8Array.of(1));
  member.send(Uint8Array.of(2));
  assert.equal(seen.calls, 0);
  await microtasks();
  assert.deepEqual([seen.calls, seen.answers], [1, 0]);
  await nextTurn();
  assert.equal(seen.answers, 1);
});

test("large calls pass a megabyte at a time", async () => {
  const { client, seen } = connected();
  for (let nth = 0; nth < 6; nth++) client.send(LARGE);
  await microtasks();
  assert.equal(seen.calls, 2);
  await nextTurn();
  assert.equal(seen.calls, 4);
  await eventually("all have arrived", () => seen.calls === 6);
});

test("while answers pile up, the member isn't drained and gets no calls", async () => {
  const { client, member, seen } = connected();
  for (let nth = 0; nth < 10; nth++) member.send(LARGE);
  client.send(Uint8Array.of(1));
  const drained = member.drained().then(() => seen.answers);
  await nextTurn();
  assert.deepEqual([seen.calls, seen.answers], [0, 2]);
  assert.equal(await drained, 10);
  assert.equal(seen.calls, 1);
});

test("after close, earlier answers arrive, and each end learns of it once", async () => {
  const { client, member, seen } = connected();
  for (let nth = 0; nth < 5; nth++) member.send(LARGE);
  member.close();
  member.send(LARGE);
  client.send(LARGE);
  await member.drained();
  client.close();
  await nextTurn();
  assert.deepEqual(seen, { calls: 0, answers: 5, ends: ["member", "client after 5"] });
});
