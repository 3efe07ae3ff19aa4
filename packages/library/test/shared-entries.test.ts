/** What can go wrong when one entry grants and queues, and another one marks and releases. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotDone, Unknown } from "../src/errors.ts";
import type { Lease } from "../src/locks/lease.ts";
import { play } from "./recipes-scene.ts";

test("locks-16 a new job neither reads nor watches", (t) =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const watch = t.mock.method(port, "watch");
    assert.equal(await recipes.once("job", () => {}), true);
    assert.deepEqual([scene.store.commands, port.ranges, watch.mock.callCount()], [2, 0, 0]);
  }));

test("a new job that is aborted before its first answer fails as aborted", () =>
  play(async (scene) => {
    const { recipes } = scene.open();
    const stop = new AbortController();
    const job = recipes.once("job", () => assert.fail("It ran"), { signal: stop.signal });
    stop.abort();
    await assert.rejects(job, { reason: "aborted" });
  }));

test("locks-16 a full store still says that a job is done", () =>
  play(async (scene) => {
    await scene.open().recipes.once("job", () => {});
    await scene.store.apply({ kind: "alarm", action: "activate", type: "nospace", member: 1 });
    const [alarmed, atQuota] = [scene.open(), scene.open()];
    atQuota.port.execute = () => Promise.reject(new NotDone("no-space", "Full"));
    for (const { recipes } of [alarmed, atQuota]) {
      assert.equal(await recipes.once("job", () => {}), false);
      await assert.rejects(
        recipes.once("other", () => {}),
        /space|Full/,
      );
    }
  }));

test("locks-16 a call reads the mark if a late run of its handle may have passed it", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const execute = port.execute.bind(port);
    // The first call arrives after the second has lost its key, and is answered after its mark.
    port.execute = async (command, options) => {
      port.execute = execute;
      await scene.sleep(100);
      return execute(command, options).finally(() => scene.sleep(500));
    };
    const first = recipes.once("job", () => {});
    const second = recipes.once("job", async () => {
      await scene.delete(Object.keys(scene.keys)[0] ?? "");
      await scene.sleep(200);
    });
    assert.deepEqual(await Promise.all([first, second]), [false, true]);
  }));

test("locks-17 the signal of a job fires before its mark frees the name", () =>
  play(async (scene) => {
    let keys: readonly string[] = [];
    await scene.open().recipes.once("job", ({ signal }: Lease) =>
      signal.addEventListener("abort", () => {
        keys = Object.keys(scene.keys);
      }),
    );
    assert.match(keys.join(), /^job\/\w+$/);
  }));

test("locks-17 a job is done here although the answer to its mark is lost", () =>
  play(async (scene) => {
    const { recipes, port } = scene.open();
    const execute = port.execute.bind(port);
    const hasRun = recipes.once("job", () => {
      port.execute = async (command, options) => {
        port.execute = execute;
        await execute(command, options);
        throw new Unknown("The session has ended");
      };
    });
    assert.equal(await hasRun, true);
  }));
