/** Text from users can't forge a line of a log, or control the terminal that shows it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { framesOf, oneLine } from "../src/basics/plain-text.ts";
import { ClientLog } from "../src/clients/client-log.ts";
import { NodeLog } from "../src/observing/node-log.ts";

const HOSTILE = "a\nb\r\x1b[2J\x7f\x85\x9b\u2028\u2029\u202e\u2066\n    at forged (file.js:1:1)";
const SHOWN = String.raw`a\x0ab\x0d\x1b[2J\x7f\x85\x9b\u{2028}\u{2029}\u{202e}\u{2066}\x0a    at forged (file.js:1:1)`;

test("controls are escaped once, and other text stays", () => {
  assert.equal(oneLine(HOSTILE), SHOWN);
  assert.equal(oneLine(SHOWN), SHOWN);
  assert.equal(oneLine("C:\\größe 東京 שלום 🙂"), "C:\\größe 東京 שלום 🙂");
});

test("the logs of members and clients get one line and the real frames, and so do their events", () => {
  const texts: string[] = [];
  const keep = (_: object, text: string): unknown => texts.push(text);
  const logger = { debug: keep, info: keep, warn: keep, error: keep };
  const [member, client] = [new NodeLog(1, logger, () => 0), new ClientLog(logger)];
  const thrown = new Error(HOSTILE);
  const event = { kind: "task", subject: "import", text: HOSTILE, thrown } as const;
  member.machine(event);
  client.task(event);
  for (const text of texts.splice(0)) {
    const [first, ...frames] = text.split("\n");
    assert.ok(first?.endsWith(SHOWN));
    assert.match(`${frames[0]}`, /^ {4}at .*plain-text\.test/);
    assert.doesNotMatch(frames.join(), /forged/);
  }
  member.failed(thrown);
  member.network({
    kind: "certificate",
    validTo: "",
    problem: HOSTILE,
    isExpiring: true,
    repeats: 0,
  });
  assert.deepEqual(texts, [`has stopped: ${SHOWN}`, `has a problem with TLS: ${SHOWN}`]);
  for (const { events } of [member, client]) assert.ok(events.after(0)?.event.text.includes(SHOWN));
});

test("no line of a message passes for a frame, also if the error was changed later", () => {
  const [renamed, extended] = [new Error(HOSTILE), new Error("outer")];
  assert.ok(renamed.stack?.includes("forged"));
  renamed.message = "another";
  assert.doesNotMatch(framesOf(renamed), /\p{C}/u);
  assert.match(framesOf(renamed), /plain-text\.test/);
  extended.stack += `\nCaused by: ${HOSTILE}`;
  assert.doesNotMatch(framesOf(extended), /forged/);
  assert.deepEqual([undefined, null, "text"].map(framesOf), ["", "", ""]);
});
