/** What the store forecasts about leases, compared with what it then does. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Command, OWNER, Store } from "../src/index.ts";

const keyOf = (nth: number | bigint) => Uint8Array.of(Number(nth));
const IDS = [1n, 2n, 3n];

/** Each lease has one key. With auth, Ann may write the first two of these. */
function storeWithLeases(hasAuth: boolean) {
  const store = new Store();
  const permission = { type: "write", key: keyOf(1), rangeEnd: keyOf(3) } as const;
  const commands: Command[] = [
    ...IDS.map((id) => ({ kind: "lease-grant", id, ttl: 5 }) as const),
    ...IDS.map((id) => ({ kind: "put", key: keyOf(id), lease: id }) as const),
    ...["root", "ann"].flatMap((name): Command[] => [
      { kind: "user-add", name },
      { kind: "role-add", name },
      { kind: "user-grant-role", user: name, role: name },
    ]),
    { kind: "role-grant-permission", name: "ann", permission },
    ...(hasAuth ? [{ kind: "auth-enable" } as const] : []),
  ];
  for (const command of commands) assert.notEqual(store.apply(command, 0)?.kind, "refused");
  return store;
}

const ID = fc.constantFrom(...IDS);
const RENEWAL = fc
  .tuple(ID, fc.nat(2))
  .map(
    ([id, count]): Command =>
      count === 0
        ? { kind: "lease-keep-alive", id }
        : { kind: "lease-renew", runs: [{ id, count }] },
  );
const HARM = fc.tuple(ID, ID).chain(([id, lease]) =>
  fc.constantFrom<Command>(
    { kind: "lease-revoke", id },
    { kind: "lease-grant", id, ttl: 2 },
    { kind: "put", key: keyOf(id), lease },
    { kind: "put", key: keyOf(9), lease },
    { kind: "delete-range", key: keyOf(id), rangeEnd: keyOf(lease) },
    { kind: "delete-range", key: keyOf(id), rangeEnd: keyOf(0) },
    {
      kind: "txn",
      success: [{ kind: "txn", success: [{ kind: "delete-range", key: keyOf(id) }] }],
    },
    { kind: "alarm", action: "activate", type: "corrupt", member: 1 },
    { kind: "role-delete", role: "ann" },
  ),
);
const stepOf = (command: fc.Arbitrary<Command>) =>
  fc.record({
    command,
    afterMs: fc.constantFrom(0, 1000, 2500),
    isAnn: fc.boolean(),
    fate: fc.constantFrom("certain", "certain", "applied", "dropped"),
  });

test("overload-7 a forecast never promises a lease or a key that the store then lacks", () => {
  const seen = { renewals: 0, keys: 0, late: 0, partial: 0 };
  const steps = fc.array(stepOf(fc.oneof(RENEWAL, HARM)), { maxLength: 5 });
  const property = fc.property(
    fc.boolean(),
    steps,
    stepOf(RENEWAL),
    fc.nat(2),
    (hasAuth, earlier, last, begun) => {
      const store = storeWithLeases(hasAuth);
      const ann = { user: "ann", authRevision: store.auth.revision };
      let timeMs = 0;
      const coming = [...earlier, { ...last, fate: "certain" }].map((step) => {
        timeMs += step.afterMs;
        return {
          ...step,
          timeMs,
          caller: step.isAnn ? ann : OWNER,
          isCertain: step.fate === "certain",
        };
      });
      const apply = (one: (typeof coming)[number]) =>
        one.fate === "dropped" ? undefined : store.apply(one.command, one.timeMs, one.caller);
      const read = (key: Uint8Array) => Object(store.range({ key }, OWNER)).kvs;
      const responses = coming.slice(0, begun).map(apply);

      const forecast = store.leases.forecast(coming);
      const promised = forecast.responseTo(coming.at(-1) ?? assert.fail());
      const kept = IDS.map(keyOf)
        .flatMap(read)
        .filter((kv) => forecast.keeps(kv, timeMs));
      responses.push(...coming.slice(begun).map(apply));

      for (const kv of kept) assert.deepEqual(read(kv.key), [kv]);
      seen.keys += kept.length;
      for (const id of Object(promised).renewed ?? []) {
        assert.equal(Object(responses.at(-1)).ended.includes(id), false);
        seen.partial++;
      }
      if (promised === undefined || promised.kind === "refused") return;
      assert.deepEqual({ ...responses.at(-1), revision: 0 }, { ...promised, revision: 0 });
      seen.renewals++;
      if (timeMs >= 5000) seen.late++;
    },
  );

  fc.assert(property, { numRuns: 1500, seed: 1 });

  assert.ok(seen.renewals > 300 && seen.keys > 1000 && seen.late > 10, JSON.stringify(seen));
  assert.ok(seen.partial > 10, JSON.stringify(seen));
});

test("overload-7 a batch with one lease in doubt is refused, with a list of the others", () => {
  const commands: Command[] = [
    { kind: "lease-revoke", id: 2n },
    { kind: "lease-renew", runs: [{ id: 1n, count: 2 }] },
    { kind: "lease-keep-alive", id: 1n },
    { kind: "lease-keep-alive", id: 2n },
  ];
  const coming = commands.map((command) => ({
    command,
    caller: undefined,
    timeMs: 9,
    isCertain: true,
  }));

  const forecast = storeWithLeases(false).leases.forecast(coming);

  const kinds = coming.map((one) => forecast.responseTo(one)?.kind);
  assert.deepEqual(kinds, [undefined, "refused", "lease-keep-alive", undefined]);
  assert.deepEqual(Object(forecast.responseTo(coming[1] ?? assert.fail())).renewed, [1n]);
});

test("links-6 a renewal that may be lost reports the longest gap, and only to a batch", () => {
  const command: Command = { kind: "lease-renew", runs: [{ id: 1n, count: 1 }] };
  const renewal = { command, caller: OWNER, isCertain: true };
  const forecast = storeWithLeases(false).leases.forecast([
    { ...renewal, timeMs: 4000 },
    ...[5000, 8000, 8500].map((timeMs) => ({ ...renewal, timeMs, mayBeLost: true })),
  ]);

  const { kind, gapsMs, renewed } = Object(forecast.responseTo({ ...renewal, timeMs: 8500 }));

  // A holder of an earlier release would rely on a success or on `renewed` for the whole time.
  assert.deepEqual([kind, gapsMs, renewed], ["refused", [[1n, 3000]], undefined]);
  const alone = { kind: "lease-keep-alive", id: 1n } as const;
  assert.equal(forecast.responseTo({ ...renewal, command: alone, timeMs: 8500 }), undefined);
});
