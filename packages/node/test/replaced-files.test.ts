/** A file beside a member's store replaces another only once it is whole and on disk. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { missingOnWindows, tmpDir } from "@holdfast/testkit";
import { copyFolderIn } from "../src/member/copy-folder.ts";
import { writeRoster } from "../src/member/roster-file.ts";

/** The sync fails after `skipped` others have succeeded. */
async function failSync(t: TestContext, skipped = 0): Promise<void> {
  const handle = await open(new URL(import.meta.url));
  await handle.close();
  const sync = t.mock.method(Object.getPrototypeOf(handle), "sync");
  sync.mock.mockImplementationOnce(() => Promise.reject(new Error("EIO")), skipped);
}

async function* chunksOf(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}

test("application-16 a kept state gets its name only when it is synced", async (t) => {
  const folder = copyFolderIn(tmpDir(t));
  await failSync(t);
  await assert.rejects(folder.write("state-1", chunksOf("state")), /EIO/);
  assert.deepEqual(await folder.names(), []);
});

test("application-16 a state that is being written isn't taken for the remains of a crash", async (t) => {
  const folder = copyFolderIn(tmpDir(t));
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* chunksOf("state");
    await folder.names();
  }
  await folder.write("state-1", chunks());
  assert.deepEqual(await folder.names(), ["state-1"]);
});

for (const [skipped, what] of [
  [1, "its name"],
  [2, "the name of its folder"],
] as const) {
  const skip = missingOnWindows("sync of a directory");
  test(`application-16 a state counts as kept only when ${what} is synced`, { skip }, async (t) => {
    await failSync(t, skipped);
    await assert.rejects(copyFolderIn(tmpDir(t)).write("state-1", chunksOf("state")), /EIO/);
  });
}

test("the files with the members stay as they are until the new one is synced", async (t) => {
  const dir = tmpDir(t);
  await writeRoster(dir, "old");
  writeFileSync(join(dir, "members.json"), "older");
  await failSync(t);

  await assert.rejects(writeRoster(dir, "new"), /EIO/);

  assert.equal(readFileSync(join(dir, "members.dat"), "utf8"), "old");
  assert.ok(readdirSync(dir).includes("members.json"));
});
