/** The tries of a member's call end with its deadline, its signal and its replica. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { makeConfig, membersOf } from "@holdfast/raft";
import { NotCommittedError, openReplica, type Replica } from "@holdfast/replica";
import { hostPump, Scheduler, SimDisk, VirtualClock } from "@holdfast/virtual";
import { MemberCalls } from "../src/calls/member-calls.ts";

const COMMAND = Uint8Array.of(1);

interface Scene {
  readonly calls: MemberCalls;
  readonly replica: Replica<unknown>;
  readonly scheduler: Scheduler;
}

/** A member without a leader that refuses each command as overloaded, for 100 ms at a time. */
function withOverload(scene: (parts: Scene) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 10_000 });
  const clock = new VirtualClock(scheduler);
  return scheduler.run(async () => {
    const replica = await openReplica<unknown>({
      config: makeConfig({ id: 1, members: membersOf([1, 2]) }),
      disk: new SimDisk({ random: () => 0, clock }),
      network: { start() {}, send: () => false, close: async () => {} },
      clock,
      machine: { apply() {}, snapshot: () => [], restore() {} },
      random: () => 1,
      preallocate: false,
      proposalsMax: 1,
    });
    replica.propose(COMMAND).catch(() => {});
    await scene({ calls: new MemberCalls(replica, clock), replica, scheduler });
  }, hostPump);
}

test("a call that is refused again and again fails at its deadline, as not done", async () => {
  await withOverload(async ({ calls, scheduler }) => {
    const call = calls.propose(COMMAND, { timeoutMs: 130 });
    await assert.rejects(call, { name: "NotDone", reason: "overloaded" });
    assert.equal(scheduler.now, 130);
  });
});

test("a signal ends the pause between two tries", async () => {
  await withOverload(async ({ calls, scheduler }) => {
    const abort = new AbortController();
    scheduler.after(30, () => abort.abort());
    await assert.rejects(calls.propose(COMMAND, { signal: abort.signal }), { reason: "aborted" });
    assert.equal(scheduler.now, 30);
  });
});

test("an aborted call isn't tried again while the leader refuses all commands", async () => {
  await withOverload(async ({ calls, replica, scheduler }) => {
    let tries = 0;
    // A follower refuses like this before it looks at the signal.
    replica.propose = async () => {
      assert.ok(++tries < 100, "The call is repeated without a pause");
      throw new NotCommittedError("overloaded", "The leader waits for earlier commands", 100);
    };
    const abort = new AbortController();
    scheduler.after(10, () => abort.abort());
    await assert.rejects(calls.propose(COMMAND, { signal: abort.signal }), { reason: "aborted" });
  });
});

test("closing ends the pause between two tries, and leaves no timer", async () => {
  await withOverload(async ({ calls, replica, scheduler }) => {
    const failed = assert.rejects(calls.propose(COMMAND, {}), { reason: "closed" });
    await new Promise<void>((resolve) => scheduler.after(30, resolve));
    await Promise.all([replica.close({ graceMs: 0 }), failed]);
    assert.deepEqual([scheduler.now, scheduler.waiting], [30, 0]);
  });
});
