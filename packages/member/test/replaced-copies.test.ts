/** The conditions under which the file of a replaced state is overwritten or removed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CopyFiles } from "../src/consistency/copy-files.ts";
import { ReplacedCopies } from "../src/consistency/replaced-copies.ts";
import { withMembers } from "./member-scene.ts";

const HOUR_MS = 3_600_000;

/** Each file holds the number of its write. */
function kept() {
  const folder = new Map<string, { write: number; repairedAt: number | undefined }>();
  const disk = { writes: 0, isFull: false };
  const pending = new Set<string>();
  const files: Omit<CopyFiles, "load" | "infoOf"> & { infoOf: unknown } = {
    pending: async () => [...pending],
    markPending: async (name) => void pending.add(name),
    unmarkPending: async (name) => void pending.delete(name),
    names: async () => [...folder.keys()],
    infoOf: async (name: string) => folder.get(name),
    async write(_part, name, repairedAt) {
      if (disk.isFull) throw new Error("ENOSPC");
      folder.set(name, { write: ++disk.writes, repairedAt });
    },
    remove: async (name) => void folder.delete(name),
    pathOf: (name) => name,
  };
  const start = () => new ReplacedCopies(files as CopyFiles, () => {});
  const copies = start();
  const repair = (index: number, time = 0) =>
    copies.beforeRepair("state", { index, term: 1, time });
  return { copies, start, repair, disk, folder, pending, names: () => [...folder.keys()] };
}

test("application-16 only a repair soon after another replaces the file of an earlier one", async () => {
  const { repair, names } = kept();
  for (const index of [1, 2, 3]) await repair(index);
  assert.deepEqual(names(), ["state-1", "state-3-again"]);
  await repair(4, HOUR_MS);
  assert.deepEqual(names(), ["state-1", "state-3-again", "state-4"]);
});

test("application-16 the file of an earlier repair stays if the next one can't be written", async () => {
  const { repair, disk, names } = kept();
  for (const index of [1, 2]) await repair(index);
  disk.isFull = true;
  await assert.rejects(repair(3), /can't be kept/);
  assert.deepEqual(names(), ["state-1", "state-2-again"]);
});

test("application-16 a replay of the same entry doesn't overwrite its file", async () => {
  const { copies, folder } = kept();
  await copies.beforeAdoption("state", 1);
  await copies.beforeAdoption("state", 1);
  assert.equal(folder.get("state-1")?.write, 1);
});

test("application-16 the state from before a snapshot stays if members differed then", async () => {
  const { copies, names } = kept();
  await copies.beforeSnapshot("state", 5, true);
  copies.settled("state", 6, true);
  assert.deepEqual(names(), ["state-5"]);
});

test("application-16 only a comparison after the last snapshot removes the state from before", async () => {
  const { copies, names } = kept();
  await copies.beforeSnapshot("state", 5, false);
  await copies.beforeSnapshot("state", 9, false);
  copies.settled("state", 8, true);
  copies.settled("store", 9, true);
  assert.deepEqual(names(), ["state-5-unchecked"]);
  copies.settled("state", 9, true);
  assert.deepEqual(names(), []);
});

test("application-16 a restart makes no permanent file removable, and keeps the next state too", async () => {
  const { copies, start, pending, names } = kept();
  await copies.beforeAdoption("state", 1);
  await copies.beforeSnapshot("state", 5, false);
  pending.add("state-1");

  const next = start();
  await next.resume();
  await next.beforeSnapshot("state", 9, false);
  next.settled("state", 6, true);

  assert.deepEqual(names(), ["state-1", "state-9-unchecked"]);
});

test("application-16 a member sends its report only once the files are no longer marked", (t) =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll();
    await stage.clock.sleep(5000);
    let unmark = (): void => {};
    const unmarked = new Promise<void>((resolve) => {
      unmark = resolve;
    });
    t.mock.method(one.parts.agreement.replaced, "beforeReport", () => unmarked);
    await two.cluster.kv.put("key", "value");
    await stage.clock.sleep(5000);
    const { lastIndex } = two.replica.status();

    unmark();
    await stage.clock.sleep(100);

    assert.ok(two.replica.status().lastIndex > lastIndex);
  }));
