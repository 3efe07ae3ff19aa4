/** What a client does when a better member is ready for its calls. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@holdfast/replica";
import { type MoveChoice, MovePolicy, type OpenCall } from "../src/client/move-policy.ts";

const NOW = 100_000;

/** The situation at the time of the offer. By default nothing is open, and nothing has happened. */
interface Situation {
  readonly isUrgent?: boolean;
  readonly behindMs?: number;
  readonly open?: readonly OpenCall[];
  /** What has happened before the offer, and how many ms before it. */
  readonly past?: readonly (readonly [agoMs: number, event: Event])[];
}

type Event = (policy: MovePolicy, now: number) => void;

function call(ageMs: number, more: Partial<OpenCall> = {}): OpenCall {
  return { isSent: true, sentAt: NOW - ageMs, item: undefined, delays: 0, ...more };
}

function gaveUp(waitedMs: number): Event {
  return (policy, now) => policy.noteAbandoned(now - waitedMs);
}

const postponed = call(10, { delays: 1 });
const item: Event = (policy) => policy.noteItem();
const upload: Event = (policy, now) => policy.noteUpload(1, call(NOW - now));
const uploaded: Event = (policy) => policy.endUpload(1);
const noSpace: Event = (policy, now) => policy.noteLackOfSpace(call(NOW - now));
const noSpaceForOlder: Event = (policy) => policy.noteLackOfSpace(call(NOW));

/** An urgent offer, one second after a large call was sent and some later events. */
function uploading(...later: readonly Event[]): Situation {
  return { isUrgent: true, past: [[1000, upload], ...later.map((one) => [0, one] as const)] };
}

const ROWS: Readonly<Record<MoveChoice, Readonly<Record<string, Situation>>>> = {
  drain: {
    "the offer is only a shortcut": { open: [call(10)] },
    "a call is stuck, but the member keeps up": { open: [call(9000)] },
    "a call is stuck, but the lag is short": { behindMs: 4999, open: [call(9000)] },
    "the lag is long, but no call is stuck yet": { behindMs: 9000, open: [call(4999)] },
    "only a watch is old": { behindMs: 9000, open: [call(9000, { item: () => {} })] },
    "the old call isn't sent": { behindMs: 9000, open: [call(9000, { isSent: false })] },
    "the lag is very long, but watches get events": { behindMs: 60_000, past: [[29_999, item]] },
    "a large call may be halfway through the link": uploading(),
    "a call from before the large one was refused for space": uploading(noSpaceForOlder),
    "callers have waited less than a second in vain": uploading(gaveUp(999)),
    "callers give up too soon to count": uploading(...Array(9).fill(gaveUp(249))),
    "callers last gave up ten seconds ago": { behindMs: 9000, past: [[10_000, gaveUp(5000)]] },
  },
  resend: {
    "the offer is urgent": { isUrgent: true, open: [call(10)] },
    "a large call has only just been sent": { isUrgent: true, past: [[250, upload]] },
    "the large call has ended": uploading(uploaded),
    "a call after the large one was refused for space": uploading(noSpace),
    "calls fail in spite of a large call": uploading(gaveUp(500), gaveUp(500)),
  },
  stay: {
    "a call is postponed": { open: [call(10), postponed] },
    "a call is postponed, even if the offer is urgent": { isUrgent: true, open: [postponed] },
  },
  "at-once": {
    "a call is stuck at a lagging member": { behindMs: 5000, open: [call(5000), call(10)] },
    "a call is stuck, even if another is postponed": {
      behindMs: 5000,
      open: [call(5000), postponed],
    },
    "callers give up on a lagging member": { behindMs: 5000, past: [[9999, gaveUp(1000)]] },
    "watches are stuck at a lagging member": { behindMs: 30_000, past: [[30_000, item]] },
  },
};

for (const [expected, rows] of Object.entries(ROWS)) {
  for (const [name, situation] of Object.entries(rows)) {
    test(`the choice is ${expected} if ${name}`, () => {
      const { isUrgent = false, behindMs = 0, open = [], past = [] } = situation;
      let now = 0;
      const policy = new MovePolicy({ now: () => now } as Clock);
      for (const [agoMs, event] of past) {
        now = NOW - agoMs;
        event(policy, now);
      }
      now = NOW;

      assert.equal(policy.choose(open, behindMs, isUrgent), expected);
    });
  }
}
