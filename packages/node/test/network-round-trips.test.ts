/** Round trips between nodes, and the switch that cuts a node off from its peers. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  deliver,
  isConnected,
  QUICK,
  type Station,
  station,
  tcpWorld,
  until,
} from "./tcp-world.ts";

function roundTripOf({ network }: Station, peer: number): number | null | undefined {
  return network.stats().find((one) => one.peer === peer)?.roundTripMs;
}

async function inWorld(body: (one: Station, two: Station) => Promise<void>): Promise<void> {
  const world = await tcpWorld([1, 2]);
  try {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    assert.equal(roundTripOf(one, 2), null);
    await until(() => isConnected(one, 2) && isConnected(two, 1), "both connected");
    await body(one, two);
  } finally {
    await world.close();
  }
}

test("both ends of a connection measure round trips, again and again", () =>
  inWorld(async (one, two) => {
    const seen = new Set<number>();
    await until(() => {
      for (const trip of [roundTripOf(one, 2), roundTripOf(two, 1)]) {
        if (typeof trip === "number") seen.add(trip);
      }
      return seen.size > 6 && Math.min(...seen) < QUICK.peerTimeoutMs / 20;
    }, "several measurements, one of them shorter than the delay of acknowledgments");
    assert.ok([...seen].every((ms) => ms > 0));
  }));

test("a round trip that doesn't end counts as long as it has taken, then the peer is gone", () =>
  inWorld(async (one, two) => {
    await until(() => typeof roundTripOf(one, 2) === "number", "the first one");
    await two.network.close();
    await until(() => roundTripOf(one, 2) === null, "no answer");
  }));

test("a node that is cut off and its peers see each other as gone until it joins again", () =>
  inWorld(async (one, two) => {
    one.unreachable.length = 0;
    one.network.setCutOff(true);
    assert.deepEqual(one.unreachable, [2]);
    await until(() => two.unreachable.length > 0, "noticed by the peer");
    assert.equal(one.network.send(2, "append", Uint8Array.of(1)), false);
    await sleep(QUICK.handshakeMs + 2 * QUICK.backoffMaxMs);
    assert.ok(!isConnected(two, 1) && !isConnected(one, 2));
    assert.equal(roundTripOf(one, 2), null);
    assert.equal(one.network.acknowledgedMsAgo?.(2), Number.POSITIVE_INFINITY);

    one.network.setCutOff(false);
    await until(() => isConnected(two, 1) && isConnected(one, 2), "both connected again");
    await deliver(one, two, 2, "there");
    await deliver(two, one, 1, "back");
    await until(() => (one.network.acknowledgedMsAgo?.(2) ?? 1e9) < 1000, "an acknowledgment");
  }));

test("links-1 a lane counts as delivering only while its own bytes are acknowledged", () =>
  inWorld(async ({ network }) => {
    const sendAndAsk = (lane: "append" | "vote") => {
      network.send(2, lane, Uint8Array.of(1));
      return network.isDelivering?.(2, lane) === true;
    };
    await until(() => sendAndAsk("append"), "an acknowledgment");
    await until(() => sendAndAsk("vote") && !network.isDelivering?.(2, "append"), "a silent lane");
    assert.equal(network.isDelivering?.(3, "append"), false);
  }));

test("a packet that may wait leaves with the next one, with enough bytes, or at its time", () =>
  inWorld(async ({ network }, two) => {
    const sent = () => network.stats()[0]?.sending.append.sentPackets;
    const sendWithin = (text: string, delayMs: number) => {
      network.sendWithin?.(2, "append", Buffer.from(text), delayMs);
      network.flushLane?.(2, "append");
    };
    sendWithin("a", 3_600_000);
    assert.equal(sent(), 0);
    sendWithin("b", 0);
    assert.equal(sent(), 2);
    sendWithin("c".repeat(16 << 10), 3_600_000);
    assert.equal(sent(), 3);
    sendWithin("d", 5);
    await until(() => two.arrivals.length === 4, "all have arrived");
    assert.equal(two.arrivals.map(({ text }) => text[0]).join(""), "abcd");
  }));
