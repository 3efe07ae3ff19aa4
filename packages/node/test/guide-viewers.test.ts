/** Connects browsers to the guide's server that feeds them all from one `watch` loop. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, ReaderFolder, stepsOf } from "@holdfast/testkit";

test("machine.md: every viewer gets the current answer, and then the new one", async (t) => {
  const step = stepsOf("machine.md").find((one) => "name" in one && one.name === "viewers.mjs");
  assert.ok(step?.kind === "file");
  const folder = await ReaderFolder.create(t);
  const booking = 'process.on("SIGUSR2", () => cluster.do.book({ seat: 1, guest: "Ann" }));';
  folder.save(step.name, step.code.replace("const viewers", `${booking}\n$&`));
  const server = folder.start("node viewers.mjs");
  await eventually("the server listens", () => server.stdout.includes("Events are at"));
  const received = ["", ""];
  for (const nth of received.keys()) {
    const { body } = await fetch(folder.withPorts("http://localhost:3000"));
    const write = (text: string): void => {
      received[nth] += text;
    };
    // The stream breaks when the server is killed.
    const events = body?.pipeThrough(new TextDecoderStream());
    events?.pipeTo(new WritableStream({ write })).catch(() => {});
  }
  await eventually("both have the first answer", () => received.every((text) => text !== ""));

  void server.kill("SIGUSR2");

  const expected = 'data: []\n\ndata: [{"seat":1,"guest":"Ann"}]\n\n';
  await eventually("both have the change", () => received.every((text) => text === expected));
});
