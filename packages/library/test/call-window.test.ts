/** The limit on calls in flight, against a server that works off a queue in virtual time. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { hostPump, Scheduler, VirtualClock } from "@holdfast/virtual";
import { type NotDone, Unknown } from "../src/errors.ts";
import { CallWindow } from "../src/waiting/call-window.ts";
import { type CallOptions, Deadline } from "../src/waiting/deadline.ts";
import { settles } from "../src/waiting/signals.ts";

class Server {
  readonly clock: VirtualClock;
  readonly window: CallWindow;
  /** The numbers of the calls that have arrived. */
  readonly received: number[] = [];
  workMs = 0;
  roundTripMs = 1;
  /** It works only during the first 10 ms of every 100, like a container with a tenth of a core. */
  hasQuota = false;
  /** The longest time from the arrival of a call to its answer. */
  longestMs = 0;
  #busyUntil = 0;
  #calls = 0;

  constructor(scheduler: Scheduler) {
    this.clock = new VirtualClock(scheduler);
    this.window = new CallWindow(this.clock);
  }

  /** Resolves with `done`, `unknown`, or the reason of `NotDone`. */
  call(options: CallOptions = {}): Promise<string> {
    const { clock } = this;
    const [deadline, nth] = [new Deadline(clock, options), this.#calls++];
    const send = async (): Promise<string> => {
      this.received.push(nth);
      this.#busyUntil = Math.max(this.#busyUntil, clock.now()) + this.workMs;
      if (this.hasQuota && this.#busyUntil % 100 > 10) {
        this.#busyUntil = Math.ceil(this.#busyUntil / 100) * 100 + this.workMs;
      }
      this.longestMs = Math.max(this.longestMs, this.#busyUntil - clock.now());
      const answer = clock.sleep(this.#busyUntil - clock.now() + this.roundTripMs);
      if (await settles(clock, answer, deadline)) return "done";
      throw new Unknown("Too late", { outcome: () => answer });
    };
    const sent = this.window.run(deadline, send);
    return sent.catch((error: NotDone) => (error instanceof Unknown ? "unknown" : error.reason));
  }

  burst(length: number, options?: CallOptions): Promise<string[]> {
    return Promise.all(Array.from({ length }, () => this.call(options)));
  }
}

function withServer(test: (server: Server) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 1_000_000 });
  return scheduler.run(() => test(new Server(scheduler)), hostPump);
}

const count = (ends: readonly string[], end: string): number =>
  ends.filter((one) => one === end).length;

describe("the window of calls in flight", () => {
  for (const timeoutMs of [5000, 600]) {
    it(`overload-2 completes most of what the server can do, for callers that wait ${timeoutMs} ms`, () =>
      withServer(async (server) => {
        server.workMs = 20;
        const bursts: Promise<string[]>[] = [];
        while (server.clock.now() < 20_000) {
          bursts.push(server.burst(25, { timeoutMs }));
          await server.clock.sleep(50);
        }
        const ends = (await Promise.all(bursts)).flat();

        assert.ok(count(ends, "done") > 0.8 * 1000, `${count(ends, "done")} are done`);
        assert.equal(count(ends, "done") + count(ends, "unknown"), server.received.length);
        assert.deepEqual(
          server.received,
          server.received.toSorted((a, b) => a - b),
        );
        assert.ok(count(ends, "overloaded") > 8000);
      }));
  }

  for (const [roundTripMs, timeoutMs] of [
    [700, 5000],
    [150, 1000],
  ] as const) {
    it(`overload-1 opens up within ${timeoutMs} ms for a fast server that is ${roundTripMs} ms away`, () =>
      withServer(async (server) => {
        server.roundTripMs = roundTripMs;
        assert.equal(count(await server.burst(10_000, { timeoutMs }), "done"), 10_000);
      }));
  }

  for (const workMs of [0.02, 0.1]) {
    it(`overload-1 doesn't flood a server with a CPU quota and ${workMs} ms of work for a call`, () =>
      withServer(async (server) => {
        [server.workMs, server.hasQuota] = [workMs, true];
        await server.burst(300 / workMs);
        assert.ok(server.longestMs < 600, `a call has waited for ${server.longestMs} ms`);
      }));
  }

  it("overload-2 completes a burst that takes nearly all of its time", () =>
    withServer(async (server) => {
      server.workMs = 4.5;
      assert.equal(count(await server.burst(1000), "done"), 1000);
    }));

  it("overload-2 fails no call because of an election in the middle of a burst", () =>
    withServer(async (server) => {
      server.roundTripMs = 20;
      const ends = server.burst(3000);
      await server.clock.sleep(10);
      server.roundTripMs = 3000;
      await server.clock.sleep(20);
      server.roundTripMs = 20;
      assert.equal(count(await ends, "done"), 3000);
    }));

  it("overload-1 opens up for a server that takes longer than the target for a single call", () =>
    withServer(async (server) => {
      server.roundTripMs = 1200;
      const ends = await server.burst(5000, { timeoutMs: 15_000 });
      assert.equal(count(ends, "done"), 5000);
    }));

  it("makes calls without a time limit late, and fails none", () =>
    withServer(async (server) => {
      server.workMs = 100;
      const ends = await server.burst(500, { timeoutMs: Number.POSITIVE_INFINITY });
      assert.equal(count(ends, "done"), 500);
    }));

  it("fails no call because of an outage that ends in time", () =>
    withServer(async (server) => {
      server.roundTripMs = 4000;
      const ends = server.burst(1000);
      server.roundTripMs = 1;
      assert.equal(count(await ends, "done"), 1000);
    }));

  it("never sends a call that has given up while it waited", () =>
    withServer(async (server) => {
      server.roundTripMs = 2000;
      const first = server.burst(32);
      const controller = new AbortController();
      const waiting = [server.call({ signal: controller.signal }), server.call({ timeoutMs: 10 })];
      controller.abort();

      assert.deepEqual(await Promise.all(waiting), ["aborted", "no-answer"]);
      await first;
      assert.equal(server.received.length, 32);
    }));
});

describe("large calls", () => {
  it("overload-9 sends no further call while the bytes in flight are at their limit", () => {
    const scheduler = new Scheduler({ eventsMax: 1000 });
    return scheduler.run(async () => {
      const clock = new VirtualClock(scheduler);
      const window = new CallWindow(clock, { bytesMax: 100 });
      const send = async (): Promise<number> => {
        const sentAt = clock.now();
        await clock.sleep(10);
        return Math.round(sentAt / 10);
      };

      const calls = [60, 60, 60, 1].map((bytes) => window.run({ timeoutMs: 5000 }, send, bytes));

      assert.deepEqual(await Promise.all(calls), [0, 0, 1, 1]);
    }, hostPump);
  });
});
