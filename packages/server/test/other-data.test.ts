/** A directory whose log isn't that of a store: one sentence says what to do. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Machine } from "@holdfast/replica";
import { openServer } from "@holdfast/server";
import { eventually } from "@holdfast/testkit";
import { openNode } from "holdfast/replica";
import { newDir } from "./server-scene.ts";
import { bytes } from "./text.ts";

const PEERS = { listen: "127.0.0.1:0", peers: { 1: "127.0.0.1:7999" } };

/** The only machine on its log, as in releases before the store. */
const SINGLE: Machine<number> = {
  apply: () => 0,
  snapshot: () => [bytes("a state")],
  restore: async (chunks) => {
    for await (const _chunk of chunks);
  },
};

async function writeLog(t: TestContext, everyEntries: number): Promise<string> {
  const dir = newDir(t);
  const node = await openNode({
    id: 1,
    dir,
    ...PEERS,
    machine: SINGLE,
    snapshot: { everyEntries },
  });
  for (let at = 0; at < 10; at++) await node.propose(bytes("\x01\x05color red"));
  if (everyEntries > 0) await eventually("a snapshot", () => node.status().snapshotIndex > 0);
  await node.close();
  return dir;
}

const REMEDY = /: start this member with the same machines and versions as the others/;

test("a server doesn't start with the snapshot of another program, and says why", async (t) => {
  const dir = await writeLog(t, 5);
  await assert.rejects(openServer({ id: 1, dir, ...PEERS, client: "127.0.0.1:0" }), {
    code: "MACHINE_VERSION",
    message: REMEDY,
  });
});

test("a server refuses the commands of another program, and says why", async (t) => {
  const dir = await writeLog(t, 0);
  await assert.rejects(openServer({ id: 1, dir, ...PEERS, client: "127.0.0.1:0" }), REMEDY);
});
