/** Which lookups run, and which answers are used, while DNS is slow (fault:dns-slow). */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Resolver, type SystemLookup } from "../src/network/resolver.ts";
import { useMockedTimers } from "./mock-timers.ts";

/** A resolver in mocked time, whose lookups end when the test says so. */
function scene(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  useMockedTimers(t);
  const running: Parameters<SystemLookup>[] = [];
  const resolver = new Resolver((...lookup) => running.push(lookup), Date.now);
  const take = (host: string) => {
    const [lookup] = running.splice(running.findIndex(([one]) => one === host) >>> 0, 1);
    assert.ok(lookup, `${host} is being looked up`);
    return lookup[1];
  };
  return {
    resolver,
    running: () => running.map(([host]) => host),
    pass: (ms: number) => t.mock.timers.tick(ms),
    answer: (host: string, address: string) => take(host)(null, [{ address, family: 4 }]),
    fail: (host: string, code: string) => take(host)(Object.assign(new Error(host), { code }), []),
    /** The list gets the address and the problem. */
    ask(host: string) {
      const results: (string | undefined)[] = [];
      resolver.resolve(host, (one) => results.push(one.addresses[0]?.address, one.problem));
      return results;
    },
  };
}

test("a name has one lookup at a time, whose late answer is kept", (t) => {
  const { resolver, ask, answer, pass, running } = scene(t);
  resolver.resolve("a", () => assert.fail("it has stopped waiting"))();
  const [first, second] = [ask("a"), ask("a")];
  pass(5000);
  assert.deepEqual([running(), first], [["a"], []]);
  answer("a", "10.0.0.1");
  assert.deepEqual([...first, ...second], ["10.0.0.1", undefined, "10.0.0.1", undefined]);
  const later = ask("a");
  pass(0);
  assert.deepEqual(later, ["10.0.0.1", "DNS hasn't answered for a"]);
});

test("a fresh address is preferred, and the last good one is used without it", (t) => {
  const { ask, answer, fail, pass } = scene(t);
  const unknown = ask("a");
  fail("a", "ENOTFOUND");
  assert.deepEqual(unknown, [undefined, "DNS has no address for a (ENOTFOUND)"]);
  ask("a");
  answer("a", "10.0.0.1");
  const moved = ask("a");
  pass(100);
  answer("a", "10.0.0.2");
  const failed = ask("a");
  fail("a", "EAI_AGAIN");
  const late = ask("a");
  pass(250);
  answer("a", "10.0.0.3");
  assert.deepEqual(moved, ["10.0.0.2", undefined]);
  assert.deepEqual(failed, ["10.0.0.2", "the DNS lookup of a failed (EAI_AGAIN)"]);
  assert.deepEqual(late, ["10.0.0.2", "DNS hasn't answered for a"]);
});

test("a name that no longer exists has no address, also in a later outage", (t) => {
  const { ask, answer, fail, pass } = scene(t);
  ask("a");
  answer("a", "10.0.0.1");
  const gone = ask("a");
  fail("a", "ENOTFOUND");
  const later = ask("a");
  pass(250);
  fail("a", "EAI_AGAIN");
  assert.deepEqual(gone, [undefined, "DNS has no address for a (ENOTFOUND)"]);
  assert.deepEqual(later, [undefined, "the DNS lookup of a failed (EAI_AGAIN)"]);
});

test("dead names take turns, and healthy ones don't wait for them", (t) => {
  const { ask, answer, fail, pass, running } = scene(t);
  for (const host of ["dead-1", "dead-2", "healthy"]) ask(host);
  pass(10_000);
  fail("dead-1", "EAI_AGAIN");
  fail("dead-2", "EAI_AGAIN");
  answer("healthy", "10.0.0.1");

  for (const host of ["dead-1", "dead-2", "healthy"]) ask(host);
  assert.deepEqual(running(), ["dead-1", "healthy"]);
  answer("healthy", "10.0.0.1");
  pass(10_000);
  fail("dead-1", "EAI_AGAIN");
  ask("dead-1");
  assert.deepEqual(running(), ["dead-2"]);

  pass(10_000);
  fail("dead-2", "EAI_AGAIN");
  answer("dead-1", "10.0.0.2");
  for (const host of ["dead-2", "dead-1"]) ask(host);
  assert.deepEqual(running(), ["dead-2", "dead-1"], "a name that has recovered needn't wait");
});

test("a queued lookup is dropped when nothing needs it any more", (t) => {
  const { resolver, ask, fail, pass, running } = scene(t);
  ask("a");
  pass(10_000);
  fail("a", "EAI_AGAIN");
  ask("b");
  resolver.resolve("a", () => {})();
  pass(10_000);
  fail("b", "EAI_AGAIN");
  assert.deepEqual(running(), []);
  ask("a");
  assert.deepEqual(running(), ["a"]);
});

test("a lookup that never ends doesn't keep a slow name from its turn", (t) => {
  const { ask, answer, fail, pass, running } = scene(t);
  for (const host of ["mute", "a", "b"]) ask(host);
  pass(10_000);
  for (const host of ["a", "b"]) fail(host, "EAI_AGAIN");
  const results = ask("a");
  ask("b");
  assert.deepEqual(running(), ["mute"]);

  pass(60_000);
  ask("b");
  assert.deepEqual(running(), ["mute", "a"]);
  answer("a", "10.0.0.1");
  assert.deepEqual(results, ["10.0.0.1", undefined]);
  assert.deepEqual(running(), ["mute", "b"]);
});
