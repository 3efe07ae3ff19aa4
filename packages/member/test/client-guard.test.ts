/** A member judges a client again after it has caught up. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CLIENT_MIN, encodeInput, JoinedSignal } from "@holdfast/cluster/internal";
import { ClientAnswers } from "../src/peer-port/client-answers.ts";
import type { ClientHost } from "../src/peer-port/client-host.ts";

test("a command isn't proposed if the member learns of auth while it looks for the session", async () => {
  let refusal: string | undefined;
  const cluster = {
    callBytes: () => Promise.resolve(new Uint8Array(1)),
    hasOpened() {
      refusal = "Auth is enabled";
      return Promise.resolve(true);
    },
    propose: () => assert.fail("it was proposed"),
  };
  const answers = new ClientAnswers({ cluster } as unknown as ClientHost, true, () => refusal);

  const answer = answers.to(
    "run",
    [CLIENT_MIN, 1, 1, 1, "add", encodeInput(1)],
    new JoinedSignal(),
  );

  await assert.rejects(Promise.resolve(answer), { code: "NOT_DONE", reason: "forbidden" });
});
