/** Requests to stop that arrive before the program watches for them. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { WAIT_MAX_MS } from "@holdfast/testkit";

const MODULE = new URL("../src/program/stop-signal.js", import.meta.url).href;

test("a server stops if its supervisor ends while the server is still starting", async (t) => {
  const script = `
    while (process.connected) await new Promise((resolve) => setTimeout(resolve, 5));
    const { watchForStop } = await import(${JSON.stringify(MODULE)});
    const late = setTimeout(() => process.exit(1), ${WAIT_MAX_MS});
    console.log(await watchForStop().requested);
    clearTimeout(late);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  t.after(() => child.kill("SIGKILL"));
  child.disconnect();
  assert.ok(child.stdout !== null);
  assert.equal(await text(child.stdout), "the supervisor has ended\n");
});
