/** A supervised process: output, messages, restarts, stop and kill. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { missingOnWindows } from "@holdfast/testkit";
import { ServerProcess, type ServerProcessOptions } from "../src/local-cluster/server-process.ts";
import type { ChildMessage } from "../src/local-cluster/supervision.ts";

/** Waits until `done` returns true. */
async function until(done: () => boolean): Promise<void> {
  while (!done()) await new Promise((resolve) => setTimeout(resolve, 5));
}

interface Seen {
  readonly lines: string[];
  readonly messages: ChildMessage[];
  readonly ends: string[];
}

function scene(script: string): { child: ServerProcess; seen: Seen } {
  const seen: Seen = { lines: [], messages: [], ends: [] };
  const options: ServerProcessOptions = {
    command: [process.execPath, "-e", script],
    onLine: (line) => seen.lines.push(line),
    onMessage: (message) => seen.messages.push(message),
    onUnexpectedEnd: (how, restartMs) => seen.ends.push(`${how}, ${restartMs}`),
  };
  return { child: new ServerProcess(options), seen };
}

const skip = missingOnWindows("signal in an exit status");
const STAY = "setInterval(() => {}, 1000);";

test("output lines and known messages are passed on, unknown messages are ignored", async (t) => {
  const { child, seen } = scene(`
    process.send({ kind: "strange" });
    process.send({ kind: "leader", term: 2, leader: 1 });
    console.log("out"); console.error("err"); ${STAY}`);
  t.after(() => child.kill());
  child.start();
  await until(() => seen.lines.length === 2 && seen.messages.length === 1);
  assert.deepEqual(seen.lines.toSorted(), ["err", "out"]);
  assert.deepEqual(seen.messages, [{ kind: "leader", term: 2, leader: 1 }]);
  await child.stop();
  assert.deepEqual(seen.ends, []);
  assert.equal(child.pid, undefined);
});

test("a killed process is restarted after a second", { skip }, async (t) => {
  const { child, seen } = scene(`console.log("up"); ${STAY}`);
  t.after(() => child.kill());
  child.start();
  await until(() => seen.lines.length === 1);
  const first = child.pid;
  assert.ok(first !== undefined);

  process.kill(first, "SIGKILL");
  await until(() => seen.lines.length === 2);
  assert.deepEqual(seen.ends, ["was killed by SIGKILL, 1000"]);
  assert.notEqual(child.pid, first);
  await child.stop();
});

test("restart delays grow while a process keeps ending, and hold() turns restarts off", async (t) => {
  const { child, seen } = scene("process.exit(3)");
  t.after(() => child.kill());
  child.start();
  await until(() => seen.ends.length === 2);
  child.hold();
  assert.deepEqual(seen.ends, ["ended with exit code 3, 1000", "ended with exit code 3, 2000"]);
  assert.equal(child.pid, undefined);
});

test("crash() sets the delay of one restart, and start() doesn't wait for it", {
  skip,
}, async (t) => {
  const { child, seen } = scene(`console.log("up"); ${STAY}`);
  t.after(() => child.kill());
  child.crash(1);
  child.start();
  await until(() => seen.lines.length === 1);
  child.crash(60_000);
  await until(() => seen.ends.length === 1);
  assert.ok((child.restartsInMs ?? 0) > 50_000);
  child.start();
  assert.equal(child.restartsInMs, undefined);
  await until(() => seen.lines.length === 2);
  process.kill(child.pid ?? 0, "SIGKILL");
  await until(() => seen.ends.length === 2);
  assert.deepEqual(seen.ends, ["was killed by SIGKILL, 60000", "was killed by SIGKILL, 1000"]);
});

test("a missing program is reported with the reason", async () => {
  const ends: string[] = [];
  const child = new ServerProcess({
    command: ["/nonexistent/program"],
    onLine: () => {},
    onMessage: () => {},
    onUnexpectedEnd: (how) => ends.push(how),
  });
  child.start();
  await until(() => ends.length === 1);
  child.hold();
  assert.match(ends[0] ?? "", /^could not be started: .*ENOENT/);
});
