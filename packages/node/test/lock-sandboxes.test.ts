/**
 * The lock between processes that can't see each other's sockets, although each has its own, as in
 * two sandboxes of gVisor or through two mounts (fault:second-process).
 */

import assert from "node:assert/strict";
import fs, { readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { isolated, type Program, tmpDir, whyNoNamespaces } from "@holdfast/testkit";
import { lockDirectory } from "../src/disk/directory-lock.ts";
import { start, takeLock } from "./lock-processes.ts";

const skip = whyNoNamespaces();
const IN_OTHER_CONTAINER = { code: "DIR_IN_USE", message: /process \d+ on .* another container/ };

async function holder(t: TestContext, dir: string, launcher: string[] = []): Promise<Program> {
  const program = start(takeLock(dir), launcher);
  t.after(() => program.child.kill("SIGKILL"));
  await program.prints(/held/);
  return program;
}

function pathOf(dir: string, pattern: RegExp): string {
  return join(
    dir,
    readdirSync(dir).find((name) => pattern.test(name)) ?? assert.fail(`${pattern}`),
  );
}

const CLAIM = /^holdfast\.lock\.\d/;
const MARK = /\.mark\./;

describe("a mark", { skip }, () => {
  test("a holder whose claim is invisible keeps the directory, until it is dead", async (t) => {
    const dir = tmpDir(t);
    const first = await holder(t, dir, [...isolated()]);
    rmSync(pathOf(dir, CLAIM));
    writeFileSync(join(dir, "holdfast.lock.host-1"), "");
    const names = readdirSync(dir);

    await assert.rejects(lockDirectory(dir), IN_OTHER_CONTAINER);
    assert.deepEqual(readdirSync(dir), names);

    await first.kill();
    await (await lockDirectory(dir)).release();
    assert.deepEqual(readdirSync(dir), []);
  });

  test("a dead claim proves that its mark is dead, but only under the same kernel", async (t) => {
    const dir = tmpDir(t);
    await (await holder(t, dir)).kill();
    const mark = pathOf(dir, MARK);
    const foreign = mark.replace(/\w+$/, "other");
    // A mark that is watched counts as alive, because it keeps changing.
    let path = foreign;
    const timer = setInterval(
      () => fs.existsSync(path) && writeFileSync(path, `${Date.now()}`),
      20,
    );
    t.after(() => clearInterval(timer));

    renameSync(mark, foreign);
    await assert.rejects(lockDirectory(dir), IN_OTHER_CONTAINER);
    renameSync(foreign, mark);
    // Another container may have the volume at another path.
    const moved = join(tmpDir(t), "volume");
    renameSync(dir, moved);
    path = mark.replace(dir, moved);
    const lock = await lockDirectory(moved);

    assert.equal(fs.existsSync(path), false);
    rmSync(pathOf(moved, MARK));
    assert.throws(() => lock.fence?.check(), /lock on .* is gone/);
    await lock.release();
  });
});
