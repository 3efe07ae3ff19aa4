/** A member judges a client again after it has caught up. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CLIENT_MIN, encodeInput } from "@holdfast/library";
import { ClientAnswers } from "../src/peer-port/client-answers.ts";
import type { ClientHost } from "../src/peer-port/client-host.ts";
import { OpenCall } from "../src/peer-port/open-call.ts";

test("a command isn't proposed if the member learns of auth while it looks for the session", async () => {
  let refusal: string | undefined;
  const cluster = {
    application: {
      newOrder: () => ({ enter() {}, turn() {}, leave() {} }),
      checkKnown() {},
      entryOf: () => new Uint8Array(1),
    },
    store: { quarantine: { state: { check() {} } } },
    calls: {
      replica: { clients: { clientOf() {}, propose: () => assert.fail("it was proposed") } },
      read() {
        refusal = "Auth is enabled";
        return Promise.resolve(CLIENT_MIN);
      },
    },
  };
  const answers = new ClientAnswers({ cluster } as unknown as ClientHost, true, () => refusal);

  const answer = answers.to(new OpenCall(1, "run", [CLIENT_MIN, 1, 1, 1, "add", encodeInput(1)]));

  await assert.rejects(Promise.resolve(answer), { code: "NOT_DONE", reason: "forbidden" });
});
