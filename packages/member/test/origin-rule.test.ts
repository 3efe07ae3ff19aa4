/** When a restored member gives way to the cluster that its data came from. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Asker, lifeIn, type View, verdictOn } from "../src/origin/origin-rule.ts";

const ORIGIN = 7;
const at = (hosts: string): string[] => hosts.split(" ").map((host) => `${host}:1`);
const FIVE = { voters: at("a b c d e") };
const LEADERLESS = { hasLeader: false };
const STRANGER = { clusterId: 8 };

/** By default, these hosts belong to the origin, which has the voters a, b and c, and a leader. */
function views(hosts: string, more: Partial<View> = {}): View[] {
  const usual = { clusterId: ORIGIN, voters: at("a b c"), hasLeader: true };
  return at(hosts).map((address) => ({ address, ...usual, ...more }));
}

/** The verdict at first, and once the same answers have lasted. The asker runs on host a. */
const ROWS: readonly (readonly [string, string, readonly View[], Partial<Asker>?])[] = [
  ["all addresses are silent", "serve serve", []],
  ["a majority has a leader", "stop stop", views("b c")],
  ["the same with discovery", "stop stop", views("b c"), { hasDiscovery: true }],
  ["a majority has no leader", "ask serve", views("b c", LEADERLESS)],
  ["a minority has no leader", "serve serve", views("b", LEADERLESS)],
  ["a minority names a leader", "ask stop", views("b")],
  ["half of the voters answer", "ask stop", views("b c", { voters: at("a b c d") })],
  ["the listed members are a minority", "serve serve", views("b c", { ...FIVE, ...LEADERLESS })],
  ["the majority is outside the list", "stop stop", views("b d e", FIVE)],
  ["learners remember a leader", "serve serve", views("b c", { voters: at("a d e") })],
  ["one has lost its data", "ask stop", [...views("b"), ...views("c", { voters: [] })]],
  ["one answers at two addresses", "ask stop", views("b b.lan"), { addresses: at("b.lan") }],
  ["the list has aliases", "stop stop", views("x y b c"), { addresses: at("x y") }],
  ["a name leads to another deployment", "serve serve", views("x b c"), { addresses: at("x y") }],
  [
    "DNS has one address of another deployment",
    "serve serve",
    views("b c"),
    { addresses: at("b y"), hasDiscovery: true },
  ],
  [
    "the origin has one voter",
    "stop stop",
    views("b", { voters: at("b") }),
    { hasDiscovery: true },
  ],
  ["another cluster, such as a copy of this one", "serve serve", views("b c", STRANGER)],
  [
    "another cluster at the first start",
    "stop stop",
    views("b c", STRANGER),
    { yieldsToAny: true },
  ],
  [
    "a copy of a cluster that doesn't know its origin",
    "serve serve",
    views("b", { voters: at("b") }),
    { origin: undefined, yieldsToAny: true },
  ],
];

for (const [name, expected, answers, more] of ROWS) {
  test(`restore-11 ${name}: ${expected.replace(" ", ", then ")}`, () => {
    const usual = { origin: ORIGIN, yieldsToAny: false, addresses: at("b c"), hasDiscovery: false };

    const life = lifeIn(answers, { ...usual, ...more });

    assert.equal(`${verdictOn(life, false)} ${verdictOn(life, true)}`, expected);
  });
}
