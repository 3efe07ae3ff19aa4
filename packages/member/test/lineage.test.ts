/** The transitions and the worked case of docs/internals/consistency.md. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { machine } from "@holdfast/cluster";
import { InvariantError } from "@holdfast/raft";
import type { Basis } from "../src/consistency/ledger-entries.ts";
import { Lineage } from "../src/consistency/lineage.ts";
import { withMembers } from "./member-scene.ts";

const PAGE = new URL("../../../../docs/internals/consistency.md", import.meta.url);
const BASES: readonly Basis[] = ["live", "replayed", "copied", "outvoted", "changed"];

const TRANSITIONS: Record<string, (lineage: Lineage) => void> = {
  takeCopy: (lineage) => lineage.takeCopy("state"),
  confirm: (lineage) => lineage.confirm("state"),
  outvote: (lineage) => lineage.outvote("state"),
  failReplay: (lineage) => lineage.failReplay(),
  clear: (lineage) => lineage.clear("state"),
  adopt: (lineage) => lineage.adopt("state", true),
};

function lineageWith(basis: Basis): Lineage {
  const lineage = new Lineage();
  lineage.start(1, basis === "live" ? ["state"] : []);
  if (basis === "copied") lineage.takeCopy("state");
  if (basis === "outvoted") lineage.outvote("state");
  if (basis === "changed") lineage.failReplay();
  assert.equal(lineage.basis.state, basis);
  return lineage;
}

test("application-14 each transition leads where the page says, or fails its assertion", () => {
  const lines = readFileSync(PAGE, "utf8").split("\n");
  for (const [name, transition] of Object.entries(TRANSITIONS)) {
    const results = BASES.map((basis) => {
      const lineage = lineageWith(basis);
      try {
        transition(lineage);
        return lineage.basis.state;
      } catch (error) {
        assert.ok(error instanceof InvariantError);
        return "-";
      }
    });
    const row = lines.find((line) => line.startsWith(`| \`${name}\` |`)) ?? "";
    assert.deepEqual(results, row.slice(0, -2).split(" | ").slice(-BASES.length), name);
  }
});

test("application-14 a start gives back only the votes that the member's own snapshot has saved", () => {
  const startedFrom = (saved: Parameters<Lineage["restored"]>[0]) => {
    const lineage = new Lineage();
    lineage.restored(saved);
    lineage.takeCopy("state");
    lineage.takeCopy("store");
    lineage.start(1, ["store"]);
    return lineage.basis;
  };
  assert.deepEqual(startedFrom([1, ["state", "store"]]), { state: "replayed", store: "live" });
  assert.deepEqual(startedFrom([1, ["store"]]), { state: "copied", store: "live" });
  assert.deepEqual(startedFrom([2, ["state", "store"]]), { state: "copied", store: "copied" });
  assert.deepEqual(startedFrom(undefined), { state: "copied", store: "copied" });
});

test("a member judges nothing before it has caught up, and catches up once", () => {
  for (const name of ["confirm", "outvote", "failReplay", "adopt"])
    assert.throws(() => TRANSITIONS[name]?.(new Lineage()), InvariantError, name);
  assert.throws(() => lineageWith("live").start(1, []), InvariantError);
});

test("the worked case: the member in another time zone is outvoted, repaired and confirmed", () =>
  withMembers(async (stage) => {
    const shopIn = (zone: string) =>
      machine({
        state: () => ({ opened: "" }),
        commands: { open: (state) => void Object.assign(state, { opened: zone }) },
      });
    const one = await stage.start(1, shopIn("UTC"));
    await stage.start(2, shopIn("UTC"));
    const odd = await stage.start(3, shopIn("CET"));
    await stage.clock.sleep(5000);
    const { lineage, quarantine } = odd.parts.agreement;
    const seen: string[] = [];
    await one.cluster.do.open();
    await odd.port.calls.read(() => {}, {});
    for (let ms = 0; ms < 2500; ms += 10) {
      const serves = quarantine.state.why === undefined ? "serves" : "waits";
      const now = `${odd.state.opened} ${lineage.basis.state} ${serves}`;
      if (now !== seen.at(-1)) seen.push(now);
      await stage.clock.sleep(10);
    }
    assert.deepEqual(seen, [
      "CET live serves",
      "CET outvoted waits",
      "UTC copied waits",
      "UTC live serves",
    ]);
    assert.deepEqual(
      [one.events, odd.events.map(({ kind }) => kind)],
      [[], ["differs", "adopted"]],
    );
    assert.match([...(stage.files.get(3)?.keys() ?? [])].join(), /^state-\d+,state-\d+\.info$/);
  }));
