/** A client of etcd that we didn't write, on real processes. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const MAIN = fileURLToPath(new URL("../src/main.js", import.meta.url));

test("the npm client etcd3 works, and misses nothing when a server is killed, paused or cut off", () => {
  // In a process that exits at the end, because a closed client still tries to reconnect.
  const options = { encoding: "utf8", timeout: 240_000 } as const;
  const { stdout, stderr } = spawnSync(process.execPath, [MAIN, "consumers", "npm"], options);
  assert.match(stdout, /^5 passed, 0 failed$/m, stdout + stderr);
});
