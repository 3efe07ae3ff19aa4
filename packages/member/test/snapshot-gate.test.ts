/** Which situations stop which snapshots. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { type Reason, ruleOn, type Situations } from "../src/state/snapshot-gate.ts";
import { withMembers } from "./member-scene.ts";
import { afterPlaceholder } from "./old-entries.ts";

const HEALTHY: Situations = {
  replaying: false,
  lastCopy: false,
  doubtfulReplay: false,
  unchecked: false,
  differing: false,
  copying: false,
  unversioned: false,
  converted: false,
};

/** One letter for each situation above: R refuses, D defers, and a dot allows the snapshot. */
const TABLE: Record<Reason, string> = {
  "log-limit": "RR...R..",
  "space-retry": "RR......",
  repair: "RR......",
  space: "RR.RRD..",
  interval: "DD.DDD.D",
  "pin-state": "DDD..DDD",
  "state-file": "......RR",
  "large-state": "RR....RR",
  "scheduled-backup": "RR.DRD.R",
  backup: "RR...D.R",
  defragment: "RR...D.R",
  caller: "RR...D.R",
};

test("application-17 each reason gets the strictest ruling of the situations that hold", () => {
  const names = Object.keys(HEALTHY);
  for (let bits = 0; bits < 1 << names.length; bits++) {
    const holding = names.filter((_, nth) => (bits >> nth) & 1);
    const situations = { ...HEALTHY, ...Object.fromEntries(holding.map((name) => [name, true])) };
    for (const [reason, row] of Object.entries(TABLE)) {
      const cells = holding.map((name) => row[names.indexOf(name)]);
      const unlessRefused = cells.includes("D") ? "defer" : "take";
      const { kind } = ruleOn(reason as Reason, situations, String);
      assert.equal(kind, cells.includes("R") ? "refuse" : unlessRefused, `${reason}: ${holding}`);
    }
  }
});

test("a converted state isn't saved before the cluster has switched to its version", () =>
  withMembers(async (stage) => {
    const first = machine({
      state: () => ({ total: 0 }),
      commands: { add: (state) => ++state.total },
      atomic: false,
    });
    const second = afterPlaceholder(first, (old) => old);
    const restart = async (id: number, declared: typeof first) => {
      await stage.crash(id);
      return await stage.start(id, declared);
    };
    const [old] = await stage.startAll(first);
    await old.cluster.do.add();
    const { replica, cluster } = await restart(3, second);
    await cluster.do.add();
    await stage.clock.sleep(5000);

    for (let nth = 0; nth < 6; nth++) await cluster.kv.put("key", new Uint8Array(500_000));
    const refusal = { code: "SNAPSHOT_REFUSED", message: /rolled back from version 2: use a/ };
    await assert.rejects(replica.backup().next(), refusal);
    await assert.rejects(replica.snapshot(), refusal);
    assert.ok(old.replica.status().snapshotIndex > 0, "a regular snapshot was due");
    assert.equal(await (await restart(3, first)).cluster.do.add(), 3);

    for (const id of [1, 2]) await restart(id, second);
    const last = await restart(3, second);
    await stage.clock.sleep(1000);
    await last.cluster.do.add();
    for await (const _chunk of last.replica.backup());
  }));
