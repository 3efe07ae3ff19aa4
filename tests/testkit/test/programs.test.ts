/** Tests of the process harness. */

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import {
  freePorts,
  isAlive,
  missingOnWindows,
  nodeEval,
  Program,
  ProgramGroup,
  tmpDir,
} from "../src/index.ts";

const skip = missingOnWindows("sh or SIGSTOP");
const WAITS = ["sh", "-c", "echo pid $$; exec sleep 600"];

test("a program that ends, or can't start, fails a wait for its output", { skip }, async () => {
  const program = new Program(["sh", "-c", "cat; echo bad >&2; exit 3"], { input: "in" });
  await assert.rejects(program.prints(/never/), /Ended without printing.*inbad/s);
  assert.deepEqual(await program.ended(), { code: 3, stdout: "in", stderr: "bad\n" });
  await assert.rejects(new Program(["no-such-program"]).prints(/never/), /ENOENT/);
});

test("a program ends with its test, also if it is paused", { skip }, async (t) => {
  let pid = 0;
  await t.test("a test that leaves it running", (inner) => {
    const program = new Program(WAITS, { t: inner });
    program.pause();
    pid = program.pid;
  });
  assert.ok(!isAlive(pid));
});

test("a program ends with the process that started it", { skip }, async (t) => {
  const code = `
    import { Program } from "${new URL("../src/program.js", import.meta.url)}";
    const program = new Program(["sleep", "600"]);
    const kill = program.child.kill.bind(program.child);
    program.child.kill = (signal) => console.log(signal, kill(signal));
    process.exit();`;
  assert.equal((await new Program(nodeEval(code), { t }).ended()).stdout, "SIGKILL true\n");
});

test("a group restarts a program, and notices one that ends by itself", { skip }, async (t) => {
  const group = new ProgramGroup(tmpDir(t));
  t.after(() => group.killAll());
  await group.start("a", WAITS).prints(/pid/);
  await group.stop("a", "SIGTERM");
  const again = group.restart("a");
  const [, pid] = await again.prints(/^pid (\d+)\n/);
  assert.equal(Number(pid), again.pid, "the output of the first run doesn't count");
  process.kill(again.pid, "SIGKILL");
  await assert.rejects(
    group.until("never", () => false),
    /a has ended by itself/,
  );
});

test("a free port stays reserved while nothing listens on it", async () => {
  const [port] = await freePorts(1);
  const socket = createSocket("udp4").unref().bind(port, "127.0.0.1");
  await assert.rejects(once(socket, "listening"), { code: "EADDRINUSE" });
});
