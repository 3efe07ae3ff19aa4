/** The limit on the streams that wait for an election. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Call } from "../src/rpc/call.ts";
import { Calls } from "../src/rpc/calls.ts";

test("at most 2,000 streams wait for an election, and those that end make room", async () => {
  const clock = { now: () => 0, setTimer: () => ({ cancel() {} }) } as never;
  const node = { standing: { hasLeader: false, electionTimeoutMs: 1000 } };
  const gate = { explain: (_: Call, error: Error) => error };
  const calls = new Calls({ clock, node, store: { stopIfBug() {} } } as never, gate as never);
  const method = { name: "etcdserverpb.Watch/Watch", kind: "stream" } as never;
  const metadata = (name: string) => (name === "hasleader" ? "true" : undefined);

  for (const round of ["first", "second"]) {
    const refusals: string[] = [];
    const all = Array.from(
      { length: 2001 },
      () => new Call("protobuf", { address: "" }, { metadata }, clock),
    );
    const ends = all.map((call) =>
      calls
        .stream(method, [] as never, call, () => undefined)
        .catch(({ message }) => refusals.push(message)),
    );
    await setImmediate();
    assert.deepEqual(refusals, ["etcdserver: no leader"], round);
    for (const call of all) call.signal.fire();
    await Promise.all(ends);
  }
});
