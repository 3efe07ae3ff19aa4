/** Requests to stop that arrive before the program watches for them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeEval, Program, WAIT_MAX_MS } from "@holdfast/testkit";

const MODULE = new URL("../src/program/stop-signal.js", import.meta.url).href;

test("a server stops if its supervisor ends while the server is still starting", async (t) => {
  const script = `
    while (process.connected) await new Promise((resolve) => setTimeout(resolve, 5));
    const { watchForStop } = await import(${JSON.stringify(MODULE)});
    const late = setTimeout(() => process.exit(1), ${WAIT_MAX_MS});
    console.log(await watchForStop().requested);
    clearTimeout(late);`;
  const program = new Program(nodeEval(script), { t, hasChannel: true });
  program.child.disconnect();
  assert.equal((await program.ended()).stdout, "the supervisor has ended\n");
});
