/** Cluster format 8 waits for the workers of release 0.11, which must be able to take over. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ApplicationMachine } from "@holdfast/library";
import { eventually, freeMembers, tmpDir } from "@holdfast/testkit";
import { machine, nextVersion, open, share } from "holdfast";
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

const counter = machine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });

/** A directory with one command at format 7, as release 0.11 leaves it. */
async function directoryOfFormat7(t: TestContext): Promise<string> {
  const dir = tmpDir(t);
  const held = t.mock.method(Announcer.prototype, "listen", async function (this: Announcer) {
    this.expectWorkers();
    this.ownWorkerCloses();
  });
  await using old = await open({ dir, machine: counter, log });
  await old.with(PATIENT).do.add();
  assert.equal(old.status().format, 7);
  held.mock.restore();
  return dir;
}

for (const start of [open, share]) {
  for (const [code, declared] of [
    ["the same version", counter],
    ["a new version", nextVersion(counter, {})],
  ] as const) {
    test(`formats-4 a lone script with ${start.name} and ${code} runs all in format 8`, async (t) => {
      const dir = await directoryOfFormat7(t);
      const agree = t.mock.method(ApplicationMachine.prototype, "agree");
      const script = await start({ dir, machine: declared as typeof counter, log });
      t.after(() => script.close());

      assert.equal(await script.with(PATIENT).do.add(), 2);

      const entries = agree.mock.calls.map(
        ({ arguments: [one] }) => `${one.version} ${one.format}`,
      );
      assert.deepEqual([...new Set(entries)], ["1 7", `${declared.version ?? 1} 8`]);
      assert.equal(readFileSync(join(dir, "identity.dat"))[4], 6, "the version of the file");
    });
  }
}

test("formats-4 a running worker that takes over serves during the hold, and leaves the way back", async (t) => {
  const dir = await directoryOfFormat7(t);
  const { listen } = Announcer.prototype;
  t.mock.method(Announcer.prototype, "listen", function (this: Announcer, ...all: []) {
    this.expectWorkers();
    this.ownWorkerCloses();
    return Reflect.apply(listen, this, all);
  });
  const oldHost = await open({ dir, machine: counter, log });
  const worker = await share({ dir, machine: counter, log });
  await oldHost.close();

  assert.equal(await worker.with(PATIENT).do.add(), 2);

  await worker.close();
  assert.equal(readFileSync(join(dir, "identity.dat"))[4], 5, "the version of the file");
});

test("formats-1 a new directory of share has format 8 when its first call returns", async (t) => {
  const scene = new SharedDirectory(t);
  const worker = await scene.start("first");
  await worker.kv.put("a", "1", PATIENT);
  await worker.close();

  assert.equal(readFileSync(join(scene.dir, "identity.dat"))[4], 6, "the version of the file");
});
