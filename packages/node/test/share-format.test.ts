/** Cluster format 7 waits for the workers of release 0.10, which must be able to take over. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freeMembers, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { dialHost } from "../src/host/host-socket.ts";
import { type Hello, writeMessage } from "../src/host/notices.ts";
import { NO_LOG as log, PATIENT, SharedDirectory } from "./share-scene.ts";

const CANDIDATE = { since: 1, version: 0, isClosing: false, hasFailed: false };

async function greet(dir: string, hello: Hello) {
  const socket = (await dialHost(dir)) ?? assert.fail("no host");
  writeMessage(socket.resume(), hello);
  return socket;
}

test("formats-4 a member holds the format back until its last old worker has gone", async (t) => {
  const members = await freeMembers(2);
  const [dir, otherDir] = [tmpDir(t), tmpDir(t)];
  await using first = await open({ id: 1, dir, members, log });
  const oldWorker = await greet(dir, { candidate: CANDIDATE });
  // Neither a new worker nor an old client or command holds it back.
  const others = [
    await greet(dir, { candidate: CANDIDATE, release: [0, 11] }),
    await greet(dir, {}),
  ];
  t.after(() => others.map((socket) => socket.destroy()));
  await new Promise((resolve) => oldWorker.once("data", resolve));
  await using second = await open({ id: 2, dir: otherDir, members, log });

  await second.kv.put("a", "1", PATIENT);
  await first.kv.get("a", PATIENT);
  assert.deepEqual([first.status().format, second.status().format], [6, 6]);
  assert.match(String(first.status().rollout), /update the workers in its directory/);
  assert.match(String(second.status().rollout), /update, start or remove member 1/);

  oldWorker.destroy();
  await sleep(2000);
  assert.equal(first.status().format, 6, "the worker may only be restarting");
  await eventually("format 7", () => [first, second].every((one) => one.status().format === 7));
  assert.equal(first.status().rollout, undefined);
});

test("formats-1 a new directory of share has format 7 when its first call returns", async (t) => {
  const scene = new SharedDirectory(t);
  const worker = await scene.start("first");
  await worker.kv.put("a", "1", PATIENT);
  await worker.close();

  assert.equal(readFileSync(join(scene.dir, "identity.dat"))[4], 5, "the version of the file");
});
