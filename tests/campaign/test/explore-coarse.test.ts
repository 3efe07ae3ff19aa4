/** `npm run explore -- --coarse` is silent on the core, and finds the bugs planted in it. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { MEMBER_BUGS } from "../src/bugs/members.ts";
import { READ_BUGS } from "../src/bugs/reads.ts";
import { TRANSFER_BUGS } from "../src/bugs/transfers.ts";

const MAIN = fileURLToPath(new URL("../src/main.js", import.meta.url));
/** The rarest of the bugs takes about 9,000 walks. */
const WALKS_MAX = "30000";

function search(...flags: readonly string[]) {
  return spawnSync(process.execPath, [MAIN, "explore", "--coarse", ...flags], { encoding: "utf8" });
}

test("§5.2 no history of five voters up to cost 4 breaks an invariant", () => {
  const { status, stdout } = search();
  assert.match(
    stdout,
    /^passed +all histories up to cost 4\nmoves +\d{5,} .*\nviolated +nothing\n$/,
  );
  assert.equal(status, 0);
});

test("elections-2 the search finds two leaders of a term without the assertions on open elections", () => {
  const { status, stdout } = search("--bug", "late-vote-for-new-members");
  assert.match(stdout, /^violated +election-safety: \d and \d led term 1$/m);
  assert.match(stdout, /alone, vote-response .* granted\n.* leader of term 1/);
  assert.equal(status, 1);
});

test("thesis §4 no random walk breaks an invariant, and the cluster recovers after each", () => {
  const { status, stdout } = search("--walks", "3000");
  assert.match(stdout, /^passed +3000 walks\n.*\nviolated +nothing\n$/);
  assert.equal(status, 0);
});

for (const { name, changes } of [...MEMBER_BUGS, ...TRANSFER_BUGS, ...READ_BUGS]) {
  if (!changes.every(({ file }) => file.startsWith("raft/"))) continue;
  test(`a walk finds ${name}`, () => {
    const { status, stdout, stderr } = search("--walks", WALKS_MAX, "--bug", name);
    assert.match(stdout, /^violated +.+: .*\nrepeat +--walks 1 --seed \d+$/m, stderr);
    assert.equal(status, 1);
  });
}

/** Walks miss these without the reads from deposed leaders, or the terms of promised entries. */
const RARE_BUGS = [
  ["read-by-majority-of-receivers", "stale-read"],
  ["read-asker-ignores-old-voters", "stale-read"],
  ["replaced-entry-counts-as-durable", "promise"],
] as const;

for (const [name, check] of RARE_BUGS) {
  test(`a walk finds ${name} by the check ${check}`, () => {
    const { status, stdout, stderr } = search("--walks", WALKS_MAX, "--bug", name);
    assert.match(stdout, new RegExp(`^violated +${check}: `, "m"), stderr);
    assert.equal(status, 1);
  });
}

test("the search stops after its time, and says how far it has got", () => {
  const { status, stdout } = search("--cost", "9", "--seconds", "1");
  assert.match(stdout, /^passed +all histories up to cost [0-4]\n/);
  assert.equal(status, 0);
});

test("flags that contradict each other, and bugs outside the core, are rejected", () => {
  assert.match(search("--walks", "1", "--cost", "2").stderr, /Leave out --cost/);
  assert.match(search("--seed", "2").stderr, /--seed needs --walks/);
  assert.match(search("--bug", "read-old-answer").stderr, /is not in the core/);
  assert.match(search("--bug", "none").stderr, /No planted bug is called none/);
});
