/** Users, roles and permissions of the store against its naive twin. */

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { type AuthCommand, type AuthQuery, type Caller, Store } from "@holdfast/kv";
import { NaiveStore } from "@holdfast/testkit";
import fc from "fast-check";
import { ADMIN, AUTH_COMMAND, AUTH_QUERY, CALLER, SETUP } from "./random-auth.ts";
import { isAccepted, REQUEST, type Request } from "./random-requests.ts";

const ACT = fc.oneof(
  { weight: 3, arbitrary: fc.record({ request: REQUEST, caller: CALLER }) },
  fc.record({
    request: fc.oneof({ weight: 3, arbitrary: AUTH_COMMAND }, AUTH_QUERY),
    caller: ADMIN,
  }),
);

/** Sends a request to both, and returns the response of the twin. */
function ask(
  store: Store,
  twin: NaiveStore,
  request: Request | AuthCommand | AuthQuery,
  timeMs: number,
  caller?: Caller,
): object {
  switch (request.kind) {
    case "user-get":
    case "user-list":
    case "role-get":
    case "role-list": {
      const expected = twin.auth.answer(request, caller);
      assert.deepEqual(store.auth.answer(request, caller), expected);
      return typeof expected === "string" ? { error: expected } : expected;
    }
    case "range": {
      const expected = twin.range(request, caller);
      assert.deepEqual(store.range(request, caller), expected);
      return expected;
    }
    default: {
      const expected = twin.apply(request, timeMs, caller);
      assert.deepEqual(store.apply(request, timeMs, caller), expected);
      return expected;
    }
  }
}

async function copyOf(store: Store): Promise<Store> {
  const copy = new Store();
  await copy.restore(Readable.from(store.snapshot()));
  return copy;
}

test("Store: it allows and refuses what its naive twin does, also after a restore", async () => {
  const seen = new Map<string, number>();
  const acts = fc.array(ACT, { maxLength: 80, size: "max" });
  await fc.assert(
    fc.asyncProperty(acts, fc.nat(80), async (script, restoreAt) => {
      let store = new Store();
      const twin = new NaiveStore();
      for (const command of SETUP) ask(store, twin, command, 0);
      for (const [at, { request, caller: drawn }] of script.entries()) {
        if (at === restoreAt) store = await copyOf(store);
        if (!isAccepted(request)) continue;
        const authRevision = store.auth.revision - (drawn?.age ?? 0);
        const caller = drawn && { user: drawn.user, authRevision };
        const response = ask(store, twin, request, at, caller);
        assert.equal(store.auth.revision, twin.auth.revision);
        assert.equal(store.auth.isEnabled, twin.auth.isEnabled);
        const outcome = "error" in response ? response.error : `${request.kind} by ${drawn?.user}`;
        seen.set(`${outcome}`, (seen.get(`${outcome}`) ?? 0) + 1);
      }
    }),
    { numRuns: 300, seed: 1 },
  );
  const rare = [
    "put by ann",
    "range by ann",
    "txn by ann",
    "delete-range by ann",
    "lease-revoke by ann",
    "role-get by ann",
    "role-delete by root",
    "permission-not-granted",
    "role-not-granted",
    "old-auth-revision",
  ];
  for (const one of rare) assert.ok((seen.get(one) ?? 0) >= 2, `${one}: ${seen.get(one)}`);
});
