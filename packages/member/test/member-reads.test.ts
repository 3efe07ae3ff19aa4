/** Reads of a member whose replica goes on with the log as soon as it has answered them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { JoinedSignal, machine, readAnswer } from "@holdfast/library";
import { hostPump, Scheduler, VirtualClock } from "@holdfast/virtual";
import { MemberApplication } from "../src/application/member-application.ts";
import type { Releases } from "../src/application/releases.ts";
import type { MemberReplica } from "../src/basics/member-replica.ts";
import { MemberCalls } from "../src/calls/member-calls.ts";
import { MemberMachine } from "../src/state/member-machine.ts";
import { MemberStore } from "../src/store/member-store.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, by: number) => (state.total += by) },
  queries: { total: (state) => state.total },
});

const SETTLED = { settle: async () => {} } as unknown as Releases;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

class Scene {
  readonly clock: VirtualClock;
  readonly machine: MemberMachine;
  readonly calls: MemberCalls;
  /** Commands that are applied right after the next read. */
  next: Uint8Array[] = [];
  /** Commands committed after the next read has reached the leader, and applied with it. */
  during: Uint8Array[] = [];
  #index = 0;

  constructor(scheduler: Scheduler) {
    this.clock = new VirtualClock(scheduler);
    this.machine = new MemberMachine({
      declared: counter,
      clock: this.clock,
      date: Date.now,
      hashSeed: 1,
    });
    const read = async <T>(look: (readIndex: number) => T): Promise<T> => {
      const readIndex = this.#index;
      for (const command of this.during.splice(0)) this.apply(command);
      const answer = look(readIndex);
      for (const command of this.next.splice(0)) this.apply(command);
      return answer;
    };
    this.calls = new MemberCalls({ read } as unknown as MemberReplica, this.clock);
  }

  /** The command for a value of 20 kB. */
  put(key: number): Uint8Array {
    const value = new Uint8Array(20_000);
    return this.machine.storeCommand({ kind: "put", key: Uint8Array.of(key), value });
  }

  apply(command: Uint8Array): void {
    this.machine.combined.apply(command, { index: ++this.#index, term: 1, time: 0 });
  }
}

function play(scene: (stage: Scene) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 1000 });
  return scheduler.run(() => scene(new Scene(scheduler)), hostPump);
}

test("a watch misses no command that is applied right after its first answer", () =>
  play(async (stage) => {
    stage.next = [stage.machine.call({ name: "add", input: 1, date: 0, version: 1 })];
    const application = new MemberApplication({
      ...stage,
      releases: SETTLED,
      stopped: new JoinedSignal(),
      date: () => 0,
    });
    const stop = new AbortController();
    stage.clock.setTimer(1000, () => stop.abort());

    const totals: unknown[] = [];
    const answers = application.watch("total", undefined, stop.signal);
    for await (const answer of answers) totals.push(readAnswer(answer));
    assert.deepEqual(totals, [0, 1]);
  }));

test("a long range is read again if its revision is compacted meanwhile", () =>
  play(async (stage) => {
    const store = new MemberStore(stage.calls, stage.machine);
    for (let at = 1; at <= 10; at++) stage.apply(stage.put(at));
    stage.next = [stage.put(11), stage.machine.storeCommand({ kind: "compact", revision: 12 })];
    const { kvs, revision } = await store.range(ALL);
    assert.deepEqual([kvs.length, revision], [11, 12]);
  }));

test("a range that is too large for a client is refused before all of it has been read", () =>
  play(async (stage) => {
    const store = new MemberStore(stage.calls, stage.machine);
    for (let at = 1; at <= 100; at++) stage.apply(stage.put(at));
    const { reads } = stage.machine.store.store;
    let parts = 0;
    const { part } = reads;
    reads.part = (...range) => {
      parts++;
      return part.apply(reads, range);
    };
    const tooLarge = { name: "NotDone", reason: "too-large" };
    await assert.rejects(store.range(ALL, { bytesMax: 100_000 }), tooLarge);
    assert.equal(parts, 2);
    assert.equal((await store.range(ALL, { bytesMax: 2_100_000 })).count, 100);
  }));

test("a watch of keys has a change that is committed while it finds its start", () =>
  play(async (stage) => {
    const store = new MemberStore(stage.calls, stage.machine);
    stage.apply(stage.put(1));
    stage.during = [stage.put(2)];
    for await (const { events } of store.watch(ALL, new JoinedSignal())) {
      assert.deepEqual(
        events.map(({ kv }) => kv.key[0]),
        [2],
      );
      break;
    }
  }));
