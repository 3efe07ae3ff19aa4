/** A leader whose large entry takes many timeouts to reach a follower. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { matchedLeader } from "./kit.ts";
import { appendResponse, only, pick } from "./messages.ts";

/** The follower answers only the heartbeats, while the leader takes a small command in each ms. */
function sendSlowly() {
  const config = { windowMessages: 1000, windowBytes: 1e6, messageBytesMax: 1e6 };
  const node = matchedLeader({ voters: 2, log: [1], config });
  node.propose("x".repeat(100_000));
  node.settle();
  const requests = Array.from({ length: 200 }).flatMap(() => {
    node.later(1);
    node.propose("small");
    const sent = pick(node.settle(), "append-request");
    for (const { seq, prevIndex } of sent) {
      if (prevIndex === 1) node.receive(appendResponse({ term: 2, seq, index: 1 }));
    }
    return sent;
  });
  return { node, requests };
}

test("links-1 entries that queue after a large one don't replace heartbeats", () => {
  const { node, requests } = sendSlowly();
  const heartbeats = requests.filter(({ prevIndex }) => prevIndex === 1);
  assert.ok(heartbeats.length >= 200 / node.raft.config.heartbeatMs - 1, `${heartbeats.length}`);
});

test("links-3 a large entry is sent again only once the follower has refused a receipt", () => {
  const { node, requests } = sendSlowly();
  assert.equal(requests.flatMap(({ entries }) => entries).length, 200);
  const receipt = requests.find(({ prevIndex, entries }) => prevIndex > 1 && entries.length === 0);
  assert.ok(receipt !== undefined);

  node.receive(
    appendResponse({ term: 2, seq: receipt.seq, accepted: false, index: 1, hintTerm: 1 }),
  );

  assert.equal(only(node.settle(), "append-request").entries[0]?.data.length, 100_000);
});

test("links-6 an urgent command is taken while large entries fill the limit", () => {
  const node = matchedLeader({ voters: 2, config: { uncommittedBytesMax: 100 } });
  node.propose("x".repeat(100));
  const commands = [Uint8Array.of(1)];
  assert.equal(node.step({ kind: "propose", commands }).ok, false);
  assert.equal(node.step({ kind: "propose", commands, isUrgent: true }).ok, true);
});
