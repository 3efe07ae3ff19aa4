/** The default log, when standard error can't be written. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";

const PROGRAM = `
  import { standardErrorLog } from "${new URL("../src/basics/logger.js", import.meta.url)}";
  for await (const _ of process.stdin);
  const log = standardErrorLog();
  for (let turn = 0; turn < 3; turn++) {
    for (let line = 0; line < 20; line++) log.warn({ node: 1 }, "can't connect to node 2");
    await new Promise(setImmediate);
  }
  console.log(process.stderr.listenerCount("error"), "listeners");
`;

test("a closed standard error ends nothing", async () => {
  const child = spawn(process.execPath, ["--input-type=module", "--eval", PROGRAM]);
  await once(child.stderr.destroy(), "close");
  child.stdin.end();
  const [output, [code]] = await Promise.all([child.stdout.toArray(), once(child, "exit")]);
  assert.deepEqual([code, output.join("")], [0, "0 listeners\n"]);
});
