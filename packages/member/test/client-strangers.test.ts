/** What members answer to clients of other versions, to strangers, and to clients that lie. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodePacket, encodePacket, machine, type Packet } from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, by: number) => (state.total += by) },
  queries: { total: (state) => state.total },
});
const CLIENT = 2 ** 50;
const HELLO = [0, "hello", 1, 1] as const;

/** Sends raw packets to a member. Returns what comes back within a second. */
async function say(stage: ClientScene, ...packets: (Packet | Uint8Array)[]) {
  const answers: (Packet | undefined)[] = [];
  let isClosed = false;
  const line = stage.dial(ADDRESSES[0] ?? "", {
    opened() {
      for (const one of packets) {
        line.send(one instanceof Uint8Array ? one : encodePacket(...one));
      }
    },
    arriving() {},
    received: (packet) => answers.push(decodePacket(packet)),
    closed: () => {
      isClosed = true;
    },
  });
  await stage.clock.sleep(1000);
  line.close();
  return { answers, isClosed };
}

const refusal = (message: string) => ({ answers: [[0, "refused", message]], isClosed: true });

test("a client of another version is told what to update", () =>
  withClients(1, async (stage) => {
    await stage.startAll(counter);
    assert.deepEqual(
      await say(stage, [0, "hello", 3, 4]),
      refusal("This member is too old for the client: update it"),
    );
    assert.deepEqual(
      await say(stage, [0, "hello", 0, 0]),
      refusal("The client is too old for this member: update the client"),
    );
    const { answers } = await say(stage, HELLO, [1, "dance"]);
    assert.deepEqual(answers[1], [
      1,
      "refused",
      "unknown-call",
      "This member doesn't know the call dance: update it",
    ]);
  }));

test("a stranger gets a sentence, and harms nobody", () =>
  withClients(2, async (stage) => {
    const [one] = await stage.startAll(counter);
    const unreadable = refusal("The member can't read what the client sends");
    assert.deepEqual(await say(stage, Buffer.from("GET / HTTP/1.1")), unreadable);
    const early = refusal("The client hasn't said which version of the protocol it speaks");
    assert.deepEqual(await say(stage, [1, "ask", "total"]), early);

    const nonsense: Packet[] = [
      [1, "run"],
      [2, "run", "a", "b", "c", "d", "e"],
      [3, "run", CLIENT, 1, 1, 1, "subtract", Uint8Array.of(1)],
      [4, "execute", CLIENT, 1, 1, 1, Uint8Array.of(255)],
      [5, "open", 5, 1, 1],
      [6, "watch", {}],
      [7, "events", Uint8Array.of(1, 2, 3)],
      [8, "range"],
      [9, "more", "x"],
      // A transaction with a shared value, which members of 0.10 would apply without it.
      [10, "execute", CLIENT, 1, 1, 1, Uint8Array.of(127, 0x42, 1, 0x76)],
      [11, "write", CLIENT, 1, 1, 1, Uint8Array.of(4, 8, 1)],
    ];
    const { answers } = await say(stage, HELLO, ...nonsense);
    for (const [, word, reason] of answers.slice(1) as Packet[]) {
      assert.deepEqual([word, reason], ["refused", "malformed"]);
    }
    assert.equal(answers.length, nonsense.length);
    assert.deepEqual(one.failures, []);
    assert.equal(await one.cluster.do.add(1), 1);
  }));

test("a client can't use the session of another, nor that of a member", () =>
  withClients(3, async (stage) => {
    const members = await stage.startAll(counter);
    const owner = stage.connect();
    const input = Uint8Array.of(0x81, 0x0b, 1, 6, 1);
    await owner.application.run("add", 1, {});
    // Those that don't lead have opened sessions, too.
    for (const { cluster } of members) await cluster.do.add(1);

    const last = members[0].replica.status().commit;
    const tries = Array.from({ length: last }, (_, at): Packet => {
      return [at + 1, "run", CLIENT, at + 1, 60_000, 60_000, "add", input];
    });
    const { answers } = await say(stage, HELLO, ...tries);
    assert.equal(answers.length, last + 1);
    for (const [, word, reason] of answers.slice(1) as Packet[]) {
      assert.deepEqual([word, reason], ["refused", "expired"]);
    }
    for (const { cluster, failures } of members) {
      assert.deepEqual(failures, []);
      await cluster.do.add(1);
    }
  }));
