/** The whole table of what a member concludes about a peer. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Release } from "@holdfast/library";
import { viewOf } from "../src/autopilot/views.ts";
import {
  type Answer,
  isClosing,
  isLost,
  observe,
  type Peer,
  type Presence,
  presenceOf,
  recentAnswer,
  type Surroundings,
} from "../src/peers/peer.ts";

const OLD: Release = { version: 1, commands: new Set(["add"]) };
const COMMAND: Release = { version: 1, commands: new Set(["add", "reset"]) };
const VERSION: Release = { version: 2, commands: OLD.commands };

/** A period in which nothing changes. By default, this member follows and the peer is away. */
interface Period {
  readonly seconds: number;
  /** This member leads in this term. */
  readonly term?: number;
  readonly isConnected?: boolean;
  readonly answers?: boolean;
  readonly hasLeader?: boolean;
  readonly start?: number;
  /** The time between two looks. */
  readonly stepMs?: number;
}

function after(periods: readonly Period[], first?: Peer): Peer {
  let [peer, now] = [first, 0];
  for (const period of periods) {
    const { seconds, term, answers, start = 1, stepMs = 500 } = period;
    const { isConnected = false, hasLeader = true } = period;
    for (let ms = stepMs; ms <= 1000 * seconds; ms += stepMs) {
      now += stepMs;
      const heard = answers ? { match: 1, heardMsAgo: 0 } : { match: 0, heardMsAgo: ms };
      const progress = { id: 2, next: 2, flow: "stream", ...heard } as const;
      const lag = answers ? undefined : "doesn't answer";
      const replication = term === undefined ? undefined : { term, progress, lag };
      const moment = { now, hasLeader, sinceLastMs: stepMs, timeoutMs: 1000 };
      peer = observe(peer, { id: 2, start, isConnected, replication }, moment);
    }
  }
  assert(peer !== undefined);
  return peer;
}

function around(isInDns: boolean, its?: Release, other = OLD, agreed = OLD): Surroundings {
  const times = { now: 0, timeoutMs: 1000, replaceAfterMs: 60_000, forgetAfterMs: 600_000 };
  const releases = new Map([OLD, its, other].map((release, at) => [at + 1, release]));
  return { releases, agreed, mayBeInDns: () => isInDns, ...times };
}

const PRESENCES: readonly (readonly [string, Presence, ...Period[]])[] = [
  ["is connected to a follower", "heard", { seconds: 99, isConnected: true }],
  ["answers its leader", "heard", { seconds: 99, term: 1, answers: true }],
  ["has had no time to answer a new leader", "heard", { seconds: 99 }, { seconds: 1, term: 1 }],
  ["is away for less than a minute", "silent", { seconds: 59 }],
  ["is away for a minute", "gone", { seconds: 61 }],
  ["is connected, but doesn't answer", "gone", { seconds: 60, term: 1, isConnected: true }],
  ["was away before the election", "gone", { seconds: 59 }, { seconds: 2, term: 1 }],
  ["is away in two terms", "gone", { seconds: 31, term: 1 }, { seconds: 31, term: 2 }],
  ["has restarted in between", "silent", { seconds: 59 }, { seconds: 59, start: 2 }],
  ["was back", "silent", { seconds: 99 }, { seconds: 1, isConnected: true }, { seconds: 59 }],
  ["is missed by a member without a leader", "silent", { seconds: 99, hasLeader: false }],
  ["is missed by a paused leader", "silent", { seconds: 300, term: 1, stepMs: 100_000 }],
  [
    "may have left only after this member's pause",
    "silent",
    { seconds: 1, isConnected: true },
    { seconds: 12, stepMs: 12_000 },
    { seconds: 60 },
  ],
  ["is missed by a member that keeps stalling", "gone", { seconds: 130, stepMs: 2000 }],
];

for (const [what, presence, ...periods] of PRESENCES) {
  test(`votes-4 a peer that ${what} is ${presence}`, () => {
    const peer = after(periods);
    assert.equal(presenceOf(peer, around(true)), presence);
    assert.equal(presenceOf(peer, around(false)), presence === "gone" ? "departed" : presence);
  });
}

/** The releases of the peer, of another member and of the log, and the seconds until it is lost. */
const LOSSES: readonly (readonly [string, Release | undefined, Release, Release, number])[] = [
  ["has what all others have", OLD, OLD, OLD, 600],
  ["has more than the others, as the log has", COMMAND, OLD, COMMAND, 600],
  ["wasn't heard since the start", undefined, OLD, OLD, 60],
  ["lacks a new command", OLD, COMMAND, OLD, 60],
  ["lacks a new version", OLD, VERSION, OLD, 60],
  ["lacks a command of the log", OLD, COMMAND, COMMAND, 60],
  ["has left before the log had its command", COMMAND, COMMAND, OLD, 60],
];

for (const [what, its, other, agreed, seconds] of LOSSES) {
  test(`votes-7 a peer that ${what} is lost after ${seconds} s, unless DNS has it`, () => {
    const isLostAfter = (period: number, isInDns: boolean): boolean =>
      isLost(after([{ seconds: period, term: 1 }]), around(isInDns, its, other, agreed));
    assert.equal(isLostAfter(seconds - 1, false), false);
    assert.equal(isLostAfter(seconds, false), true);
    assert.equal(isLostAfter(999, true), false);
  });
}

test("votes-11 a peer's run outlasts elections and stalls, but no restart or long silence", () => {
  const up = { seconds: 10, isConnected: true };
  assert.equal(after([up, { seconds: 5, term: 1 }, up]).upSince, 500);
  assert.equal(after([up, { seconds: 6, term: 1 }, up]).upSince, 16_000);
  assert.equal(after([up, { ...up, start: 2 }]).upSince, 10_500);
});

test("votes-5 a peer is closing until it restarts, and its answer counts briefly in one term", () => {
  const led = { seconds: 1, term: 1, answers: true };
  const { following, ...rest } = after([led]);
  const answer = { at: 0, start: 1 } as Answer;
  const first = { ...rest, closingStart: 1, following: following && { ...following, answer } };
  const known = (period: Period, now: number) => {
    const peer = after([period], first);
    return [isClosing(peer), recentAnswer(peer, { now, timeoutMs: 1000 })];
  };
  assert.deepEqual(known(led, 3000), [true, answer]);
  assert.deepEqual(known(led, 3001), [true, undefined]);
  assert.deepEqual(known({ ...led, term: 2 }, 0), [true, undefined]);
  assert.deepEqual(known({ ...led, start: 2 }, 0), [false, undefined]);
});

for (const [title, isLoading, seconds, megabytes, upSince] of [
  ["has just begun", true, 14, 0, 0],
  ["doesn't advance", false, 16, 0, 0],
  ["is large", true, 500, 100, 0],
  ["is stuck after its first megabyte", false, 30, 1, 0],
  ["has taken ten minutes", false, 600, 1000, 0],
  ["has just begun after a long absence", true, 100, 0, 99_000],
] as const) {
  test(`a snapshot that ${title} ${isLoading ? "delays" : "doesn't delay"} new replicas`, () => {
    const { following, ...rest } = after([{ seconds: 1, term: 1 }]);
    assert(following !== undefined);
    const progress = { ...following.progress, flow: "snapshot", heardMsAgo: 0 } as const;
    const peer = { ...rest, upSince, following: { ...following, progress, caughtUpAt: 0 } };
    const view = viewOf(peer, {
      ...around(true),
      now: 1000 * seconds,
      followers: [peer],
      canStore: () => true,
      snapshotBytesOf: () => megabytes * 1e6,
    });
    assert.equal(view.isLoading, isLoading);
  });
}
