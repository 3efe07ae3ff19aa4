/** The part of `npm run consumers -- workers` that needs no pm2, with fewer kills. */

import assert from "node:assert/strict";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { INSTALLED, tmpDir, WAIT_MAX_MS } from "@holdfast/testkit";
import { Scene } from "../src/consumers/scene.ts";
import { Deployment } from "../src/consumers/workers/deployment.ts";
import { Journal } from "../src/consumers/workers/journal.ts";
import { clusterManager } from "../src/consumers/workers/managers.ts";

test("workers of node:cluster share a directory through kills, reloads and a stop", async (t) => {
  const scene = new Scene(tmpDir(t), (line) => t.diagnostic(line));
  t.after(() => scene.close());
  symlinkSync(join(INSTALLED, "node_modules"), join(scene.dir, "node_modules"));
  const manage = (journal: Journal) => clusterManager(scene, journal);
  await new Deployment(scene, { kills: 4, patienceMs: WAIT_MAX_MS, manage }).run();
});

test("the journal of the workers shows each broken promise", (t) => {
  const journalOf = (text: string): Journal => {
    const dir = tmpDir(t);
    const notes = text.split(", ").map((note) => {
      const [pid, kind, ...values] = note.split(" ");
      return `${JSON.stringify({ kind, pid: Number(pid), values })}\n`;
    });
    writeFileSync(join(dir, "journal"), notes.join(""));
    return new Journal(dir);
  };
  for (const [text, problem] of [
    ["1 applied, 2 applied", /Two members/],
    ["1 applied, 1 ending, 2 applied, 2 ending, 1 applied", /Two members/],
    ["1 entered 1, 2 entered 2, 1 left", /held the lock/],
    ["1 entered 1, 1 ending, 2 entered 2", /held the lock/],
    ["1 entered 1, 2 blocks, 2 entered 2", /held the lock/],
    ["1 entered 2, 1 ending killed, 2 entered 1", /fencing token/],
    ["1 ran 1000, 2 blocks, 2 ran 1000", /Missed or repeated/],
    ["1 ran 1000, 1 ending, 2 ran 3000", /Missed or repeated/],
    ["1 ran 1000, 2 ran 1000", /Missed or repeated/],
    ["1 failed", /failed/],
  ] as const) {
    assert.throws(() => journalOf(text).check(), problem);
  }
  assert.throws(() => journalOf("1 acknowledged a 1").checkWrites(["b"]), /is lost/);
  assert.throws(() => journalOf("1 acknowledged a 1").checkWrites(["a", "a"]), /twice/);
  assert.throws(() => journalOf("1 rejected a NotDone").checkWrites(["a"]), /after NotDone/);
});
