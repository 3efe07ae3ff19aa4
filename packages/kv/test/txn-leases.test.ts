/** Transactions that also grant or revoke a lease. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, Store } from "../src/index.ts";
import { decodeKind, encodeCommand, withCaller } from "../src/protobuf/command.ts";

const put = (key: number, lease = 0n) => ({ kind: "put", key: Uint8Array.of(key), lease }) as const;
const NEVER = [{ key: Uint8Array.of(1), target: "mod", result: "less", operand: 0 } as const];
const TAKE = { kind: "txn", success: [put(1, 7n)], grant: { id: 7n, ttl: 10 } } as const;
const FREE = { kind: "txn", success: [put(2)], revoke: 7n } as const;

function errorOf(store: Store, command: Command): string | undefined {
  const response = store.apply(command, 0);
  return response?.kind === "refused" ? response.error : undefined;
}

test("locks-15 a transaction grants its lease only if that is missing and gets a key", () => {
  const store = new Store();
  assert.equal(errorOf(store, { ...TAKE, compare: NEVER }), undefined);
  assert.equal(errorOf(store, { ...TAKE, success: [put(1, 7n), put(2, 8n)] }), "lease-not-found");
  assert.equal(errorOf(store, { ...TAKE, grant: { id: 7n, ttl: 1e10 } }), "lease-ttl-too-large");
  assert.equal(errorOf(store, { ...FREE, grant: { id: 0n, ttl: 10 } }), "malformed");
  assert.equal(errorOf(store, { ...TAKE, revoke: 7n }), "duplicate-key");
  assert.deepEqual([store.leases.leaseCount, store.revision], [0, 1]);
  store.apply(TAKE, 1000);
  store.apply({ ...TAKE, success: [put(2, 7n)] }, 2000);
  assert.deepEqual(
    [store.leases.lease(7n)?.deadlineMs, store.leases.lease(7n)?.keys.length],
    [11_000, 2],
  );
});

test("locks-17 a transaction revokes in its own revision, and only if its conditions hold", () => {
  const store = new Store();
  store.apply(TAKE, 0);
  assert.equal(store.apply({ ...FREE, compare: NEVER }, 0)?.kind, "txn");
  assert.equal(store.leases.leaseCount, 1);
  assert.deepEqual(store.apply(FREE, 0), { kind: "lease-revoke", revision: 3 });
  assert.deepEqual([store.leases.leaseCount, store.sizes.keyCount], [0, 1]);
});

test("overload-7 a renewal isn't certain after a transaction that may revoke its lease", () => {
  const store = new Store();
  store.apply(TAKE, 0);
  const coming = (command: Command) => ({ command, caller: undefined, timeMs: 1, isCertain: true });
  const renewal = coming({ kind: "lease-keep-alive", id: 7n });
  assert.notEqual(store.leases.forecast([renewal]).responseTo(renewal), undefined);
  assert.equal(store.leases.forecast([coming(FREE), renewal]).responseTo(renewal), undefined);
});

test("the kind of a command is known without its request, also after a caller", () => {
  for (const command of [TAKE, put(1), { kind: "lease-renew", runs: [] } as const]) {
    const bytes = encodeCommand(command);
    assert.equal(decodeKind(bytes), command.kind);
    assert.equal(decodeKind(withCaller(bytes, { user: "a", authRevision: 1 })), command.kind);
  }
});

test("a revoke in a transaction needs the same permission as one alone", () => {
  const store = new Store();
  store.apply(TAKE, 0);
  store.apply({ kind: "user-add", name: "root" }, 0);
  store.apply({ kind: "user-grant-role", user: "root", role: "root" }, 0);
  assert.equal(errorOf(store, { kind: "auth-enable" }), undefined);
  assert.equal(errorOf(store, { kind: "txn", revoke: 7n }), "user-empty");
});
