/** The quota bounds each kind of thing that a store keeps, and no kind starves another. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, type Operation, Store } from "@holdfast/kv";
import { Scheduler, VirtualClock } from "@holdfast/virtual";
import { Quota, RESERVE_BYTES } from "../src/space/quota.ts";
import { bytesByKind, isLockKey } from "../src/state/growth.ts";
import { withMembers } from "./member-scene.ts";

const QUOTA_BYTES = 1e6;
const NO_SPACE = { reason: "no-space" };
const HIGH_LEASE = 2n ** 63n - 2n;
const LONG = "x".repeat(900);

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const put = (key: string, valueBytes = 0, lease = 0n) =>
  ({ kind: "put", key: bytes(key), value: new Uint8Array(valueBytes), lease }) as const;
const grant = (id: bigint): Command => ({ kind: "lease-grant", id, ttl: 600 });
const txn = (...success: Operation[]): Command => ({ kind: "txn", success });

/** By the kind that each fills. */
const FLOODS: Record<string, Record<string, (nth: number) => Command>> = {
  data: {
    keys: (nth) => put(`data/${nth}`, 10_000),
    "long names of locks": (nth) => put(`${LONG}${LONG}${nth}/1`, 0, 1n),
    "large values of locks": (nth) => put(`${nth}/1`, 2000, 1n),
  },
  locks: {
    waiters: (nth) => txn(put(`${LONG}${nth}/1`, 1000, 1n)),
    marks: (nth) => put(`\xffonce/${LONG}${nth}`, 1000, 1n),
    "copies of marks": (nth) => put(`${LONG}${nth}`, 1000, HIGH_LEASE),
  },
  leases: {
    leases: (nth) => grant(BigInt(nth + 2)),
    "leases of transactions": (nth) => {
      const id = BigInt(nth + 2);
      return {
        kind: "txn",
        success: [put(`a/${id.toString(16)}`, 0, id)],
        grant: { id, ttl: 600 },
      };
    },
  },
  access: {
    users: (nth) => ({ kind: "user-add", name: `${nth}${LONG}` }),
    roles: (nth) => ({ kind: "role-add", name: `${nth}${LONG}` }),
    permissions: (nth) => {
      const permission = { type: "read", key: bytes(`${nth}${LONG.repeat(50)}`) } as const;
      return { kind: "role-grant-permission", name: "role", permission };
    },
    alarms: (nth) => ({ kind: "alarm", action: "activate", type: "none", member: nth }),
  },
};
const SMALL: Record<string, Command> = {
  locks: put("lock/1", 20, 1n),
  leases: grant(-1n),
  access: { kind: "user-add", name: "operator" },
};

function scene(ownBytes = QUOTA_BYTES) {
  const store = new Store({ isLockKey });
  const clock = new VirtualClock(new Scheduler({ eventsMax: 1 }));
  const quota = new Quota(store, { ownBytes, clock, observe: () => {} });
  const run = (command: Command): void => {
    const reserved = quota.reserve(command);
    assert.notEqual(store.apply(command, 0)?.kind, "refused");
    quota.release(reserved);
  };
  /** Each command keeps at least 1000 bytes. */
  const fill = (commandOf: (nth: number) => Command): void =>
    assert.throws(() => {
      for (let nth = 0; nth <= (ownBytes + 2 * RESERVE_BYTES) / 1000; nth++) run(commandOf(nth));
    }, NO_SPACE);
  for (const id of [1n, HIGH_LEASE]) run(grant(id));
  run({ kind: "role-add", name: "role" });
  return { store, quota, run, fill };
}

for (const [kind, floods] of Object.entries(FLOODS)) {
  for (const [name, commandOf] of Object.entries(floods)) {
    test(`${name} are refused at the quota, and other kinds still have their reserve`, () => {
      const { quota, run, fill } = scene();

      fill(commandOf);

      assert.ok(quota.usedBytes <= QUOTA_BYTES + (kind === "data" ? 0 : RESERVE_BYTES));
      assert.throws(() => run(put("more", 20_000)), NO_SPACE);
      for (const [other, command] of Object.entries(SMALL)) if (other !== kind) run(command);
    });
  }
}

test("far from the quota a put needs no look-up, and any number of overwrites are still admitted", (t) => {
  const { store, quota, run, fill } = scene();
  const lookUps = t.mock.method(store.sizes, "bytesOf").mock;
  run(put("key", 100));
  assert.equal(lookUps.callCount(), 0);

  for (let nth = 0; nth < 10_000; nth++) quota.reserve(put("key", 100));
  fill((nth) => put(`data/${nth}`, 1000));

  assert.ok(quota.usedBytes > 0.997 * QUOTA_BYTES);
  run(put("key", 100));
});

test("members count each kind, and operators can repair access when a reserve is used up", () =>
  withMembers(async (stage) => {
    stage.quotas.set(3, 10_000);
    const all = await stage.startAll();
    const [{ port, parts }, { cluster }] = all;
    const run = async (command: Command) =>
      assert.equal((await port.store.execute(command)).kind, command.kind);
    const permit = (length: number) =>
      run({
        kind: "role-grant-permission",
        name: "role",
        permission: { type: "read", key: bytes("k".repeat(length)) },
      });
    await run(put("data", 10_000 - 4 - 64));
    await stage.clock.sleep(2000);
    await run(grant(1n));
    await run({ kind: "user-add", name: "old" });
    await run({ kind: "role-add", name: "role" });
    await run(put("lock/1", 1024, 1n));
    await assert.rejects(run(put("other/1", 1025, 1n)), NO_SPACE);
    const counted = (["leases", "access", "locks"] as const).map(
      (kind) => bytesByKind(port.store.local)[kind],
    );
    assert.deepEqual([...counted, parts.quota.usedBytes], [1000, 506 + 508, 6 + 1024 + 64, 10_000]);

    await permit(RESERVE_BYTES - 1514);
    await permit(RESERVE_BYTES - 600);
    await assert.rejects(run({ kind: "user-add", name: "new" }), NO_SPACE);

    assert.equal(await cluster.once("job", () => {}), true);
    await run({ kind: "user-add", name: "root", hashedPassword: "hash" });
    await run({ kind: "role-add", name: "root" });
    await run({ kind: "user-grant-role", user: "root", role: "root" });
    await run({ kind: "user-change-password", name: "old", hashedPassword: "hash" });
    const long = { name: "old", hashedPassword: LONG.repeat(2) };
    await assert.rejects(run({ kind: "user-change-password", ...long }), NO_SPACE);
    await run({ kind: "auth-enable" });
    await run({ kind: "auth-disable" });
    await run({ kind: "lease-keep-alive", id: 1n });
    await run({ kind: "lease-revoke", id: 1n });
    await run({ kind: "user-delete", name: "old" });
    await run({ kind: "role-delete", role: "role" });
  }));

test("a snapshot and the commands that led to it count the same", async () => {
  const { store, run } = scene();
  const permission = { type: "read", key: bytes("a") } as const;
  for (const name of ["a", "b", "role"]) run({ kind: "user-add", name, hashedPassword: "hash" });
  run({ kind: "role-add", name: "a" });
  for (const role of ["a", "role"]) run({ kind: "user-grant-role", user: "b", role });
  for (const name of ["a", "role"]) run({ kind: "role-grant-permission", name, permission });
  run({ kind: "role-revoke-permission", role: "role", key: permission.key });
  run({ kind: "role-delete", role: "a" });
  run({ kind: "user-delete", name: "role" });
  run(txn(put("a/1", 5, 1n), put("b/1", 5, 1n), put("c/1", 5, 1n), put("d", 5, HIGH_LEASE)));
  run(txn(put("a/1", 7, 1n), put("b/1", 5), { kind: "delete-range", key: bytes("c/1") }));
  run({ kind: "lease-revoke", id: HIGH_LEASE });

  const copy = new Store({ isLockKey });
  await copy.restore(
    (async function* () {
      yield* store.snapshot();
    })(),
  );

  assert.deepEqual([store.sizes.lockBytes, copy.sizes.lockBytes], [3 + 7 + 64, 3 + 7 + 64]);
  assert.equal(store.auth.bytes, copy.auth.bytes);
});

test("locks work above a quota that was lowered, but their keys can't become data", () => {
  const { store, run } = scene();
  store.apply(put("old", QUOTA_BYTES + 2 * RESERVE_BYTES), 0);

  run(put("lock/1", 20, 1n));
  run({ ...put("lock/1", 30), ignoreLease: true });

  assert.throws(() => run(put("lock/1", 20)), NO_SPACE);
  assert.throws(() => run({ ...put("lock/1"), ignoreValue: true }), NO_SPACE);
});

test("transactions in flight can't all count on shrinking the same key", () => {
  const { quota, run } = scene();
  run(put("large", 600_000));

  assert.throws(() => quota.reserve(txn(put("large"), put("other", 600_000))), NO_SPACE);
});

test("puts in flight may copy only so much of stored values into the history", () => {
  const { quota, run } = scene(10e6);
  const touch = (key: string) => quota.reserve({ ...put(key), ignoreValue: true });
  const flood = (key: string): void => {
    const held: ReturnType<typeof touch>[] = [];
    assert.throws(
      () => {
        while (held.length < 40) held.push(touch(key));
      },
      { reason: "overloaded" },
    );
    for (const one of held) quota.release(one);
    quota.release(touch(key));
  };

  run(put("stored", 1e6));
  flood("stored");
  quota.reserve(put("coming", 1e6));
  flood("coming");
});
