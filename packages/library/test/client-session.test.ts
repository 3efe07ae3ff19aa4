/** The commands of a client, with a member that answers as the test says. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { hostPump, Scheduler, VirtualClock } from "@holdfast/virtual";
import { ClientPort } from "../src/client/client-port.ts";
import type { Dialer } from "../src/client/line.ts";
import { decodePacket, encodePacket } from "../src/client/packets.ts";
import { Unknown } from "../src/errors.ts";

type Answer = readonly [delayMs: number, word: string, ...content: unknown[]];

interface Scene {
  readonly client: ClientPort;
  readonly scheduler: Scheduler;
  /** The word, number and floor of each command that the member got. */
  readonly commands: readonly string[];
  /** The addresses that the client has dialed. */
  readonly dialed: readonly string[];
  /** The number of calls that the client has canceled. */
  readonly cancels: { readonly count: number };
}

/** `answers` are for the commands, in order. Further ones get none. */
function play(
  answers: Answer[],
  scene: (stage: Scene) => Promise<void>,
  { isBehind = false, protocol = 2 } = {},
): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 10_000 });
  const commands: string[] = [];
  const dialed: string[] = [];
  const cancels = { count: 0 };
  const answerTo = (word: string, args: readonly unknown[]): Answer | undefined => {
    if (word === "hello") return [1, "welcome", protocol, 1, [], undefined, isBehind];
    if (word === "open") return [1, "done", 7];
    if (word === "cancel") return void cancels.count++;
    commands.push(`${word} ${args[2]} ${args[3]}`);
    return answers.shift();
  };
  const dial: Dialer["dial"] = (address, events) => {
    dialed.push(address);
    scheduler.after(1, () => events.opened());
    const send = (bytes: Uint8Array): void => {
      events.arriving();
      if (bytes.length === 0) return;
      const [id, word, ...args] = decodePacket(bytes) ?? assert.fail();
      const answer = answerTo(word, args);
      if (answer === undefined) return;
      const [delayMs, ...packet] = answer;
      scheduler.after(delayMs, () => events.received(encodePacket(id, ...packet)));
    };
    return { send, drained: async () => {}, close() {} };
  };
  return scheduler.run(async () => {
    const clock = new VirtualClock(scheduler);
    const client = new ClientPort({ members: ["a:1"], dialer: { dial }, clock, random: () => 0.5 });
    await scene({ client, scheduler, commands, dialed, cancels });
  }, hostPump);
}

const NO: Answer = [1, "refused", "refused", "No"];

test("a command that starts again in a new session keeps its deadline", () =>
  play([[900, "refused", "expired", "It has ended"]], async ({ client, scheduler }) => {
    await assert.rejects(client.application.run("add", 1, { timeoutMs: 1000 }), Unknown);
    assert.ok(scheduler.now < 1050, `${scheduler.now} ms`);
  }));

const ENDED = ["refused", "expired", "It has ended"] as const;

test("sessions-11 commands keep their order in a new session, however late each is refused", () =>
  play(
    [[1, ...ENDED], [300, ...ENDED], ...[1, 2, 3].map((result): Answer => [1, "done", result])],
    async ({ client, scheduler }) => {
      const add = () => client.application.run("add", 1, {});
      const later = new Promise<void>((done) => scheduler.after(100, done)).then(add);
      assert.deepEqual(await Promise.all([add(), add(), later]), [1, 2, 3]);
    },
  ));

test("sessions-11 a command that was put off gives up its turn at the member when its session ends", () =>
  play(
    [
      [5, ...ENDED],
      [1, "later", "old-members", "Not yet"],
      [1, "done", 1],
      [1, "done", 2],
    ],
    async ({ client, cancels }) => {
      const add = () => client.application.run("add", 1, {});
      assert.deepEqual([await Promise.all([add(), add()]), cancels.count], [[1, 2], 1]);
    },
  ));

test("sessions-11 a command that has no answer holds up a new session only briefly", () =>
  play(
    [
      [9000, ...ENDED],
      [1, ...ENDED],
      [1, "done", 2],
    ],
    async ({ client }) => {
      client.application.run("add", 1, { timeoutMs: 20_000 }).catch(() => {});
      assert.equal(await client.application.run("add", 1, { timeoutMs: 2000 }), 2);
    },
  ));

test("sessions-4 a command that a member refuses frees its number", () =>
  play([NO, [1, "done"]], async ({ client, commands }) => {
    await assert.rejects(client.application.run("add", 1, {}), { name: "Refused" });
    await client.application.run("add", 1, {});
    assert.deepEqual(commands, ["run 1 1", "run 2 2"]);
  }));

const AGAIN: Answer = [1, "later", "no-leader", "No leader"];
const FULL: Answer = [1, "refused", "no-space", "Full"];
const VOID: Answer = [1, "refused", "settled", "Not carried out"];

test("sessions-9 a refusal says nothing about an earlier try", () =>
  play([AGAIN, NO, [1, "done", 5], AGAIN, FULL, [1, "done", 6]], async ({ client }) => {
    assert.equal(await client.application.run("add", 1, {}), 5);
    assert.equal(await client.application.run("add", 1, {}), 6);
  }));

test("sessions-9 a refusal is final once the earlier try is settled", () =>
  play([AGAIN, NO, VOID, AGAIN, FULL, VOID], async ({ client }) => {
    await assert.rejects(client.application.run("add", 1, {}), { name: "Refused" });
    await assert.rejects(client.application.run("add", 1, {}), { reason: "no-space" });
  }));

test("sessions-9 a refusal that can't be settled in time has an unknown outcome", () =>
  play([AGAIN, FULL, [900, "done", 5]], async ({ client }) => {
    const error = await client.application.run("add", 1, { timeoutMs: 500 }).catch((one) => one);
    assert.ok(error instanceof Unknown);
    assert.equal(await error.outcome(), 5);
  }));

test("space-10 a write that a lagging member refuses gets one more try, at the same place", () =>
  play(
    [FULL, [1, "done", 5], FULL, FULL],
    async ({ client, commands }) => {
      assert.equal(await client.application.run("add", 1, {}), 5);
      await assert.rejects(client.application.run("add", 1, {}), { reason: "no-space" });
      assert.deepEqual(commands, ["run 1 1", "run 1 1", "run 2 2", "run 2 2"]);
    },
    { isBehind: true },
  ));

test("space-10 a write that waits for a move fails with its refusal before a later call", () =>
  play(
    [FULL, [1, "done", 5], FULL, [1, "done", 6], FULL],
    async ({ client, commands, scheduler }) => {
      const add = (options = {}) => client.application.run("add", 1, options);
      const refused = (call: Promise<unknown>) => assert.rejects(call, { reason: "no-space" });
      const later = (ms: number) => new Promise<void>((done) => scheduler.after(ms, done));
      await Promise.all([refused(add()), add()]);
      await Promise.all([refused(add()), later(500).then(() => add())]);
      const stop = new AbortController();
      await Promise.all([
        refused(add({ signal: stop.signal })),
        later(500).then(() => stop.abort()),
      ]);
      assert.equal(commands.length, 5);
    },
    { isBehind: true },
  ));

test("overload-4 a client stays with a member that got a second copy of a command", () =>
  play([[1, "later", "superseded", "Sent again"], NO, [1, "done", 5]], async (stage) => {
    const { client, dialed } = stage;
    assert.equal(await client.application.run("add", 1, {}), 5, "the other copy counts");
    assert.deepEqual(dialed, ["a:1"]);
  }));

test("a flood of calls is refused without stack traces, and other errors keep theirs", () =>
  play([], async ({ client }) => {
    const add = () => client.application.run("add", 1, { timeoutMs: 100 }).catch((error) => error);
    const errors = await Promise.all(Array.from({ length: 10_001 }, add));
    const [queued, refused] = errors.slice(-2);
    assert.deepEqual([queued.reason, refused.reason], ["no-answer", "overloaded"]);
    for (const { stack } of [queued, refused]) assert.doesNotMatch(stack, /\n/);
    assert.match(errors[0].stack, /\n +at /);
  }));

test("a closed client has no timers", () =>
  play([[1, "done"]], async ({ client, scheduler }) => {
    await client.application.run("add", 1, {});
    await client.close();
    assert.equal(scheduler.waiting, 0);
  }));

test("formats-5 a client sends nothing to a member of release 0.10, and says why", () =>
  play(
    [],
    async ({ client, commands }) => {
      const put = client.store.execute({ kind: "put", key: Uint8Array.of(1), isOfProgram: true });
      await assert.rejects(put, { name: "NotDone", detail: /0\.10 or earlier: upgrade it/ });
      assert.deepEqual(commands, []);
    },
    { protocol: 1 },
  ));
