/** The errors that callers see. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotDone, Refused, Unknown } from "@holdfast/library";
import {
  MachineVersionError,
  NotCommittedError,
  OutcomeUnknownError,
  ResultLostError,
} from "@holdfast/replica";
import { callError } from "../src/errors.ts";
import { errorText } from "../src/locks/task-errors.ts";

const never = () => assert.fail("There is nothing to find out");

test("REFUSED, NOT_DONE and UNKNOWN carry the status that a web framework answers with", () => {
  const errors = [new Refused("no"), new NotDone("no-leader", "no leader"), new Unknown("late")];
  assert.deepEqual(
    errors.map(({ code, statusCode, name }) => [code, statusCode, name]),
    [
      ["REFUSED", 409, "Refused"],
      ["NOT_DONE", 503, "NotDone"],
      ["UNKNOWN", 504, "Unknown"],
    ],
  );
});

test("a command that was not committed is NotDone, for the same reason", () => {
  const cause = new NotCommittedError("overloaded", "Too many commands", 100);
  const error = callError(cause, never);
  assert.ok(error instanceof NotDone);
  assert.deepEqual(
    [error.reason, error.message, error.cause],
    ["overloaded", "Too many commands", cause],
  );
});

test("an unknown outcome can be waited for, and ends like the call", async () => {
  const cause = new OutcomeUnknownError("timeout", "No answer within 5000 ms");
  const outcomes = [async () => 5, async () => Promise.reject(new Refused("Sold out"))];
  const [done, refused] = outcomes.map((outcome) =>
    callError(cause, (given) => {
      assert.equal(given, cause);
      return outcome();
    }),
  );
  assert.ok(done instanceof Unknown && refused instanceof Unknown);
  assert.equal(await done.outcome(), 5);
  await assert.rejects(refused.outcome(), { code: "REFUSED", message: "Sold out" });
});

test("a wait for an outcome ends with the signal", async () => {
  const error = new Unknown("late", { outcome: () => new Promise(() => {}) });
  const stop = new AbortController();
  const waiting = error.outcome(stop.signal);
  stop.abort();
  await assert.rejects(waiting, error);
  await assert.rejects(error.outcome(stop.signal), error);
});

test("a lost result can't be found out, and the message says that the command was applied", async () => {
  const error = callError(new ResultLostError({ index: 7, term: 2 }), never);
  assert.ok(error instanceof Unknown);
  assert.match(error.message, /was applied at index 7/);
  await assert.rejects(error.outcome(), error);
});

test("errors about the whole node stay as they are", () => {
  const error = new MachineVersionError("A snapshot has version 2");
  assert.equal(callError(error, never), error);
});

test("the text of an error has each of its causes once", () => {
  const chain = (...messages: string[]): unknown =>
    messages.reduceRight<unknown>((cause, message) => new Error(message, { cause }), undefined);
  assert.equal(
    errorText(chain("fetch failed", "refused", "down")),
    "fetch failed (refused (down))",
  );
  const unreached = new NotDone("no-answer", "No member", { detail: "db:1: refused" });
  assert.equal(errorText(unreached), "No member (db:1: refused)");
  assert.equal(errorText(chain("Too late", "Too late", "Too late")), "Too late");
  assert.equal(
    errorText(chain("Not sent: too late", "too late", "off")),
    "Not sent: too late (off)",
  );
  assert.equal(errorText(chain("Too late", "Too late: no leader")), "Too late: no leader");
  assert.equal(errorText(chain("Not sent", "off", "Not sent")), "Not sent (off)");

  const endless = new Error("Again");
  endless.cause = endless;
  assert.equal(errorText(endless), "Again");
});
