/** When a client pings a silent member, and when it takes that member for dead. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@holdfast/replica";
import { FailureDetector } from "../src/client/failure-detector.ts";

interface Situation {
  /** A call waits for its answer. Default false. */
  readonly isWaiting?: boolean;
  /** The member leads. Default false. */
  readonly isLeader?: boolean;
  /** What the link calls, by the time in ms since the start. */
  readonly calls?: Readonly<Record<number, "heard" | "probe" | "start" | "stop">>;
  /** The process doesn't run between these two times. */
  readonly pause?: readonly [from: number, to: number];
}

/** The times of all pings, and the time of the first loss. */
type Row = readonly [name: string, situation: Situation, pings: readonly number[], lostAt?: number];

const END_MS = 20_000;

const ROWS: readonly Row[] = [
  ["a silent follower is lost after four checks", { isWaiting: true }, [1000], 4000],
  ["a silent leader is lost sooner", { isWaiting: true, isLeader: true }, [1000], 2500],
  ["an idle client pings late", {}, [16_000], 19_000],
  ["an idle client pings a leader just as late", { isLeader: true }, [16_000], 17_500],
  ["any bytes put off the ping of an idle client", { calls: { 3500: "heard" } }, [19_000]],
  ["a probe pings at once, and only once", { calls: { 100: "probe", 200: "probe" } }, [100], 3000],
  [
    "an answered probe is no loss",
    { calls: { 100: "probe", 200: "heard" } },
    [100, 16_000],
    19_000,
  ],
  [
    "a slow answer starts the count again",
    { isWaiting: true, calls: { 3900: "heard" } },
    [1000, 4000],
    7000,
  ],
  [
    "a new connection starts the count again",
    { isWaiting: true, calls: { 3500: "start" } },
    [1000, 4500],
    7500,
  ],
  [
    "a pause of the client counts as one check",
    { isWaiting: true, pause: [1500, 10_000] },
    [1000],
    12_000,
  ],
  ["a stopped detector loses no member", { isWaiting: true, calls: { 1500: "stop" } }, [1000]],
];

for (const [name, situation, pings, lostAt] of ROWS) {
  test(name, () => assert.deepEqual(watch(situation), { pings, lostAt }));
}

/** Runs a detector in steps of 100 ms, against a member that says only what `calls` has. */
function watch(situation: Situation): { pings: number[]; lostAt: number | undefined } {
  const { isWaiting = false, isLeader = false, calls = {}, pause = [0, 0] } = situation;
  const timers = new Set<{ at: number; run: () => void }>();
  const pings: number[] = [];
  let lostAt: number | undefined;
  let now = 0;
  const clock: Clock = {
    now: () => now,
    soon: queueMicrotask,
    setTimer(delayMs, run) {
      const timer = { at: now + delayMs, run };
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    },
  };
  const detector = new FailureDetector(clock, {
    isWaiting: () => isWaiting,
    isAtHealthyLeader: () => isLeader,
    ping: () => void pings.push(now),
    lost: () => {
      lostAt ??= now;
    },
    checked: () => {},
  });
  detector.start();
  for (; now <= END_MS; now += 100) {
    if (now >= pause[0] && now < pause[1]) continue;
    const call = calls[now];
    if (call !== undefined) detector[call]();
    for (const timer of [...timers]) if (timer.at <= now && timers.delete(timer)) timer.run();
  }
  return { pings, lostAt };
}
