/** A leader that lags must not admit a directory which its cluster has to refuse. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FORMATS } from "../src/basics/formats.ts";
import { VERDICTS } from "../src/basics/verdict.ts";
import { decodeAnswer, encodeAnswer } from "../src/identity/hello.ts";
import { NO_START } from "../src/identity/known-peers.ts";
import { ProofRule } from "../src/identity/proof-rule.ts";

/** A leader of term 2, which begins at entry 10. The entry `authAt` enables auth. */
function leader(state: { commit: number; applied: number }, authAt = Number.POSITIVE_INFINITY) {
  const log = { lastIndex: 20, termAt: (index: number) => (index < 10 ? 1 : 2) };
  const raft = { role: { kind: "leader" }, term: 2, log, ...state };
  const hasAuth = (): boolean => raft.applied >= authAt;
  return { raft, rule: new ProofRule({ network: {}, hasAuth }, { raft } as never) };
}

test("identity-18 a leader applies what is committed before it admits a directory", () => {
  const { raft, rule } = leader({ commit: 15, applied: 12 }, 14);
  assert.equal(rule.admits("n3", 7), false);
  raft.applied = 15;
  assert.equal(rule.admits("n3", 7), false);
});

test("identity-18 a new leader doesn't trust the commit index of an earlier term", () => {
  const { raft, rule } = leader({ commit: 5, applied: 5 });
  assert.equal(rule.admits("n3", 7), false);
  Object.assign(raft, { commit: 20, applied: 20 });
  assert.equal(rule.admits("n3", 7), true);
});

test("identity-18 a leader that always lags admits a directory, but only the one that has waited", () => {
  const { raft, rule } = leader({ commit: 12, applied: 11 });
  for (const name of ["n2", "n3"]) assert.equal(rule.admits(name, 7), false);
  Object.assign(raft, { commit: 18, applied: 13 });
  assert.deepEqual([rule.admits("n2", 7), rule.admits("n3", 8)], [true, false]);
});

test("identity-18 the verdict unproven is sent as one that release 0.10 knows", () => {
  const empty = { name: "", address: "", founding: undefined, members: [], memory: undefined };
  const hello = { from: 1, to: 3, storeId: 0, start: NO_START, formats: FORMATS, ...empty };
  const listing = { record: "other", index: 4, isCurrent: true } as const;
  for (const verdict of ["unproven", "name-in-use"] as const) {
    const bytes = encodeAnswer({ verdict, hello, listing });
    assert.equal(bytes[0], VERDICTS.indexOf("name-in-use"));
    assert.equal(decodeAnswer(bytes).verdict, verdict);
  }
});
