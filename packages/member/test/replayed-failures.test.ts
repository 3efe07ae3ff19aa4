/** A member reports a failure when it first meets it, and not at each restart. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { MachineEvent } from "@holdfast/library";
import { machine, nextVersion } from "@holdfast/library";
import { withMembers } from "./member-scene.ts";

const faulty = machine({
  // An atomic command couldn't leave a state that is unstorable.
  atomic: false,
  state: () => ({ kept: undefined as unknown }),
  commands: {
    fail: (_state, why: string) => assert.fail(why),
    later: (_state, why: string, at) =>
      at.schedule(why, { afterMs: 10, command: "fail", input: why }),
    keep(state, isStorable: boolean) {
      state.kept = isStorable ? 1 : () => {};
    },
  },
});

function kindsOf({ events }: { readonly events: readonly MachineEvent[] }): string[] {
  return [...new Set(events.map(({ kind }) => kind))];
}

test("a restart reports the failures that the member has missed, and no others", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll(faulty);
    await assert.rejects(one.cluster.do.fail("command"));
    await one.cluster.do.later("timer");
    await one.cluster.do.keep(false);
    await stage.clock.sleep(3000);
    await one.cluster.do.keep(true);
    assert.deepEqual(kindsOf(one), ["command-failed", "unstorable"]);
    await one.cluster.close();
    await stage.clock.sleep(5000);
    await assert.rejects(two.cluster.do.fail("missed"), { code: "COMMAND_FAILED" });

    const { cluster, events } = await stage.start(1, faulty);
    await assert.rejects(cluster.do.fail("new"), { code: "COMMAND_FAILED" });
    await stage.clock.sleep(5000);
    assert.deepEqual(
      events.map(({ text }) => text.split(": ").at(-1)),
      ["missed", "new"],
    );
  }));

test("a state that is still unstorable is reported after a restart", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll(faulty);
    await cluster.do.keep(false);
    await cluster.close();
    const again = await stage.start(1, faulty);
    await stage.clock.sleep(5000);
    assert.deepEqual(kindsOf(again), ["unstorable"]);
  }));

test("after a restart, a failed upgrade shows in the status only", () =>
  withMembers(async (stage) => {
    const old = await stage.startAll(faulty);
    await old[0].cluster.do.keep(true);
    await Promise.all(old.map(({ cluster }) => cluster.close()));
    const broken = nextVersion(faulty, { state: faulty.state, upgrade: () => assert.fail("oops") });
    const [one] = await stage.startAll(broken);
    // So that it replays the entry.
    one.parts.snapshots = undefined;
    await stage.clock.sleep(10_000);
    assert.deepEqual(kindsOf(one), ["upgrade-failed"]);
    await one.cluster.close();
    const again = await stage.start(1, broken);
    await stage.clock.sleep(5000);
    assert.deepEqual(kindsOf(again), []);
    assert.match(again.parts.problems[0]?.text ?? "", /stays at version 1/);
  }));
