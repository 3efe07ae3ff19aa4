/** The rules for entering a cluster, in every phase and with every combination of facts. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "@holdfast/virtual";
import { Entrance } from "../src/identity/entrance.ts";
import { foundingMembers } from "../src/store/founding.ts";
import { openIdentity } from "../src/store/identity.ts";
import {
  type Facts,
  firstPhase,
  foundsAtStart,
  isWilling,
  type Move,
  mayFound,
  nextMove,
  type Phase,
  TRANSITIONS,
} from "../src/store/phase.ts";
import { fakeCore } from "./fake-core.ts";

const FOUNDING = { clusterId: 7, founders: [{ id: 1, storeId: 2 ** 32, address: "" }] };
const PHASES: readonly Phase[] = [
  { kind: "new" },
  { kind: "empty" },
  { kind: "initializing" },
  { kind: "called", by: 2 },
  { kind: "bound", clusterId: 7 },
  { kind: "entering", founding: FOUNDING },
  { kind: "listening" },
  { kind: "held", isRecovered: false },
  { kind: "held", isRecovered: true },
  { kind: "restored" },
  { kind: "member" },
  { kind: "leaving" },
];

function combinations<K extends string>(...names: K[]): Record<K, boolean>[] {
  return Array.from({ length: 2 ** names.length }, (_, bits) => {
    const entries = names.map((name, at) => [name, (bits >> at) % 2 === 1]);
    return Object.fromEntries(entries);
  });
}

const SHARED = ["isAlone", "areAllEmpty", "areAllWilling", "isFirst"] as const;
const OF_DNS = ["hasSeats", "isNumbered", "areAllNeighbors", "isChosen"] as const;
const FACTS: readonly Facts[] = [
  ...combinations(...SHARED, "hasListened").map((one) => ({ by: "list" as const, ...one })),
  ...combinations(...SHARED, ...OF_DNS).map((one) => ({ by: "dns" as const, ...one })),
];

/** Each word must hold, `|` separates alternatives, and `!` negates. Otherwise it waits. */
const MOVES: readonly (readonly [Move, string])[] = [
  ["found", "new|empty none areAllEmpty areAllWilling isFirst hasListened|hasSeats|isChosen"],
  ["found", "initializing none areAllEmpty areAllWilling isChosen isFirst|!isNumbered"],
  ["restore", "new|empty|initializing !none known|isAlone areAllEmpty hasListened"],
  ["restore", "new|empty|initializing !none known|isAlone areAllEmpty hasSeats !isChosen"],
  [
    "restore",
    "new|empty|initializing !none known|isAlone areAllEmpty isChosen isFirst|!isNumbered",
  ],
  ["serve", "held list|isRecovered"],
  ["serve", "held areAllEmpty areAllNeighbors"],
];

function matches(row: string, situation: object): boolean {
  const words = Object.entries(situation).map(([key, value]) => (value === true ? key : value));
  const holds = (word: string): boolean =>
    word.startsWith("!") ? !words.includes(word.slice(1)) : words.includes(word);
  return row.split(" ").every((choice) => choice.split("|").some(holds));
}

test("identity-2 discovery-4 restore-5 the next move is that of the table, in every situation", () => {
  const situations = PHASES.flatMap((phase) => FACTS.map((facts) => ({ phase, facts })));
  assert.deepEqual([...new Set(PHASES.map(({ kind }) => kind))], Object.keys(TRANSITIONS));
  for (const { phase, facts } of situations) {
    for (const veto of ["none", "recent", "known"] as const) {
      const situation = { veto, ...phase, ...facts };
      const [expected = "wait"] = MOVES.find(([, row]) => matches(row, situation)) ?? [];
      assert.equal(nextMove(phase, facts, veto), expected, JSON.stringify(situation));
      if (expected === "wait") continue;
      assert.ok(TRANSITIONS[phase.kind].includes(expected === "serve" ? "restored" : "entering"));
    }
  }
});

test("identity-13 a node that may found no cluster never may again, and helps no other to", () => {
  for (const phase of PHASES) {
    assert.deepEqual([isWilling(phase, false), isWilling(phase, true)], [mayFound(phase), false]);
    const next = PHASES.filter(({ kind }) => TRANSITIONS[phase.kind].includes(kind));
    assert.ok(mayFound(phase) || !next.some(mayFound), phase.kind);
  }
});

test("every directory starts in the phase of the table", () => {
  const rows = Object.entries({
    new: "!hasCluster !hasDiscovery",
    empty: "!hasCluster hasDiscovery",
    bound: "hasCluster !hasRecord",
    listening: "hasCluster hasRecord !hasOrigin mustListen",
    member: "hasCluster hasRecord !hasOrigin !mustListen",
    held: "hasCluster hasRecord hasOrigin isUnused",
    restored: "hasCluster hasRecord hasOrigin !isUnused",
  });
  const stored = ["hasCluster", "hasRecord", "hasOrigin", "isUnused", "mustListen"] as const;
  for (const one of combinations(...stored, "hasDiscovery", "isAlone", "hasVeto")) {
    const clusterId = one.hasCluster ? 7 : 0;
    const { kind } = firstPhase({ clusterId, origin: one.hasOrigin ? {} : undefined, ...one });
    assert.equal(kind, rows.find(([, row]) => matches(row, one))?.[0]);
    const founds = foundsAtStart(clusterId, one.isAlone, one.hasVeto);
    assert.equal(founds, matches("!hasCluster isAlone !hasVeto", one));
  }
});

test("a member that is told to enter another cluster stops, and keeps its record", async () => {
  const disk = new SimDisk({ random: () => 0 });
  const identity = await openIdentity(disk, { number: 1, founding: FOUNDING, random: () => 1 });
  const errors: unknown[] = [];
  const raft = { log: { members: foundingMembers(FOUNDING) } };
  const core = fakeCore(raft, { broken: (error) => errors.push(error), diskFailed: () => {} });
  const clock = { now: () => 0, setTimer: () => assert.fail("no timer"), soon: () => {} };
  const options = { identity, members: [1], addresses: {}, clock };
  const entrance = new Entrance(options, core, { hasDiscovery: false, mustListen: false });
  const other = { ...FOUNDING, clusterId: 8 };

  entrance.join(other);

  assert.match(`${errors}`, /no such transition/);
  await assert.rejects(entrance.commitRestore(other), /may found no cluster/);
  assert.throws(() => identity.saveFounding(other), /enters a second cluster/);
  assert.deepEqual([entrance.phase.kind, identity.clusterId], ["member", 7]);
});
