/** Cluster format 8 waits for the workers of release 0.11, which must be able to take over. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freeMembers, tmpDir } from "@holdfast/testkit";
import { machine, open, share } from "holdfast";
import { RELEASE } from "../src/basics/release.ts";
import { Announcer } from "../src/host/announcer.ts";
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
  const oldWorker = await greet(dir, { candidate: CANDIDATE, release: [0, 11] });
  // Neither a new worker, nor one that is refused, nor an old client holds it back.
  const others = [
    await greet(dir, { candidate: CANDIDATE, release: RELEASE }),
    await greet(dir, { candidate: CANDIDATE }),
    await greet(dir, { release: [0, 11] }),
  ];
  t.after(() => others.map((socket) => socket.destroy()));
  await new Promise((resolve) => oldWorker.once("data", resolve));
  await using second = await open({ id: 2, dir: otherDir, members, log });

  await second.kv.put("a", "1", PATIENT);
  await first.kv.get("a", PATIENT);
  assert.deepEqual([first.status().format, second.status().format], [7, 7]);
  assert.match(String(first.status().rollout), /update the workers in its directory/);
  assert.match(String(second.status().rollout), /update, start or remove member 1/);

  oldWorker.destroy();
  await sleep(2000);
  assert.equal(first.status().format, 7, "the worker may only be restarting");
  await eventually("format 8", () => [first, second].every((one) => one.status().format === 8));
  assert.equal(first.status().rollout, undefined);
});

test("formats-4 a script that is alone on data of 0.11 has format 8 before its first command", async (t) => {
  const dir = tmpDir(t);
  const counter = machine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
  const newest = t.mock.method(Announcer.prototype, "untilWorkersHaveCome", async () => {});
  const held = t.mock.method(Announcer.prototype, "listen", async function (this: Announcer) {
    this.expectWorkers();
    this.ownWorkerCloses();
  });
  const old = await open({ dir, machine: counter, log });
  await old.do.add();
  assert.equal(old.status().format, 7);
  await old.close();
  for (const { mock } of [newest, held]) mock.restore();

  await using script = await share({ dir, machine: counter, log });

  assert.equal(await script.do.add(), 2);
  assert.equal(readFileSync(join(dir, "identity.dat"))[4], 6, "the version of the file");
});

test("formats-1 a new directory of share has format 8 when its first call returns", async (t) => {
  const scene = new SharedDirectory(t);
  const worker = await scene.start("first");
  await worker.kv.put("a", "1", PATIENT);
  await worker.close();

  assert.equal(readFileSync(join(scene.dir, "identity.dat"))[4], 6, "the version of the file");
});
