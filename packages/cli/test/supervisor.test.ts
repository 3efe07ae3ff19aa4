/** What the live page is told about the processes of a cluster, and what its controls do. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ProcessView, ServerEvent } from "@holdfast/server";
import { eventually, missingOnWindows } from "@holdfast/testkit";
import { Supervisor } from "../src/local-cluster/supervisor.ts";

interface Scene {
  readonly supervisor: Supervisor;
  readonly events: ServerEvent[];
  /** Waits for a state of server 1. */
  readonly becomes: (process: ProcessView["process"]) => Promise<ProcessView>;
}

/** Two servers, of which the first runs `script`. */
function scene(t: TestContext, script: string): Scene {
  const events: ServerEvent[] = [];
  const supervisor = new Supervisor({
    print: () => {},
    onEvent: (event) => events.push(event),
    needed: 1,
    servers: [script, LISTEN].map((text, i) => ({
      id: i + 1,
      client: { host: "127.0.0.1", port: 1 },
      command: [process.execPath, "-e", text],
    })),
  });
  t.after(() => supervisor.kill());
  const becomes = async (state: ProcessView["process"]): Promise<ProcessView> => {
    await eventually(`server 1 is ${state}`, () => supervisor.processOf(1).process === state);
    return supervisor.processOf(1);
  };
  return { supervisor, events, becomes };
}

const LISTEN = `process.send({ kind: "listening" }); setInterval(() => {}, 1000);`;

function textsOf(events: readonly ServerEvent[]): string[] {
  return events.map(({ text }) => text);
}

test("a server is killed, started, paused, resumed and cut off, with an event for each", {
  skip: missingOnWindows("SIGSTOP"),
}, async (t) => {
  const { supervisor, events, becomes } = scene(t, LISTEN);
  supervisor.start();
  assert.equal(supervisor.control(1, "kill"), "Member 1 is still starting.");
  await becomes("running");
  assert.equal(supervisor.control(1, "start"), "Member 1 is running already.");

  assert.equal(supervisor.control(1, "kill"), undefined);
  const { startsInMs = 0, note } = await becomes("killed");
  assert.ok(startsInMs > 5000 && startsInMs <= 10_000, `starts in ${startsInMs} ms`);
  assert.equal(note, undefined);
  assert.equal(supervisor.control(1, "pause"), "Member 1 isn't running.");
  assert.equal(supervisor.control(1, "start"), undefined);
  await becomes("running");

  supervisor.control(1, "pause");
  await becomes("paused");
  supervisor.control(1, "resume");
  await becomes("running");
  supervisor.control(1, "cut-off");
  assert.equal(supervisor.processOf(1).isCutOff, true);
  supervisor.control(1, "join");
  assert.equal(supervisor.processOf(1).isCutOff, false);
  assert.deepEqual(textsOf(events), [
    "Member 1 was killed; it starts again in 10 s.",
    "Member 1 is paused.",
    "Member 1 continues.",
    "Member 1 is cut off from the others.",
    "Member 1 is connected to the others again.",
  ]);

  await supervisor.stop();
  assert.equal(supervisor.processOf(1).process, "stopped");
  assert.equal(supervisor.control(1, "start"), "The cluster is stopping.");
});

test("a server that can't start says why, and only once", async (t) => {
  const message = "identity.dat is damaged";
  const failing = `process.send(${JSON.stringify({ kind: "failed", message })}, () => process.exit(1))`;
  const { supervisor, events, becomes } = scene(t, failing);
  supervisor.start();
  const { note, startsInMs = 0 } = await becomes("failed");
  assert.equal(note, message);
  assert.ok(startsInMs <= 1000);
  await eventually("it has failed again", () => (supervisor.processOf(1).startsInMs ?? 0) > 1000);
  assert.deepEqual(textsOf(events), [`Member 1 failed: ${message}; it starts again in 1 s.`]);
});
