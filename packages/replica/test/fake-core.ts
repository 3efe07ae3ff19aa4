/** A core whose state and answers the test provides. Any other call fails the test. */

import assert from "node:assert/strict";
import type { Raft } from "@holdfast/raft";
import type { Core } from "../src/turn/core.ts";

/** `raft` needs only the fields that the code under test reads. */
export function fakeCore(raft: object, answers: Partial<Core>): Core {
  return {
    raft: raft as Raft,
    now: () => 0,
    step: ({ kind }) => assert.fail(`stepped ${kind}`),
    requestTurn: () => assert.fail("requested a turn"),
    send: ({ kind }) => assert.fail(`sent ${kind}`),
    sendWithTurn: ({ kind }) => assert.fail(`sent ${kind}`),
    fail: (error) => assert.fail(error),
    diskFailed: (doing) => assert.fail(`failed ${doing}`),
    broken: (error) => assert.fail(String(error)),
    ...answers,
  };
}
