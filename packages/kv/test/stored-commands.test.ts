/** The bytes of each kind of command in the log. Stored logs have them, so they never change. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "@holdfast/kv";
import { commandOf, decodeCommand, encodeCommand, normalizeTxn, Store } from "@holdfast/kv";

const latin = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));
const keys = (key: string, end = "") => ({ key: latin(key), rangeEnd: latin(end) });

const TXN: Command = {
  kind: "txn",
  compare: [
    { ...keys("a"), result: "not-equal", target: "value", operand: latin("") },
    { ...keys("b", "c"), result: "greater", target: "create", operand: 0 },
    { ...keys("d"), result: "equal", target: "version", operand: 3 },
    { ...keys("e"), result: "less", target: "mod", operand: 4 },
    { ...keys("f"), result: "equal", target: "lease", operand: -1n },
  ],
  success: [
    { kind: "put", key: latin("a") },
    { kind: "range", key: latin("b") },
    { kind: "txn", failure: [{ kind: "delete-range", key: latin("c") }] },
  ],
  failure: [{ kind: "empty" }],
};

const FLAGS = { prevKv: true, ignoreValue: true, ignoreLease: true };
const ACCOUNT = { name: "ann", password: "pw", hashedPassword: "h" };

/** A byte for the kind, then the request as protoc 3.21.12 encodes it. */
const STORED: readonly (readonly [Command, string])[] = [
  [
    { kind: "put", key: latin("k"), value: latin("v"), lease: 2n ** 63n - 1n, ...FLAGS },
    "010a016b12017618ffffffffffffffff7f200128013001",
  ],
  [{ kind: "delete-range", ...keys("a", "\0"), prevKv: true }, "020a01611201001801"],
  [
    TXN,
    "030a09080310031a01613a000a0d080110011a01622800820401630a051a016420030a09080210021a01653004" +
      "0a1010041a016640ffffffffffffffffff01120512030a016112050a030a0162120922071a051a030a01631a00",
  ],
  [{ kind: "compact", revision: 2 ** 53 - 1, physical: true }, "0408ffffffffffffff0f1001"],
  [{ kind: "lease-grant", ttl: 60, id: 1n }, "05083c1001"],
  [{ kind: "lease-revoke", id: -(2n ** 63n) }, "060880808080808080808001"],
  [{ kind: "lease-keep-alive", id: 2n ** 32n }, "07088080808010"],
  [{ kind: "lease-renew", runs: [{ id: 5n, count: 300 }] }, "140a05080510ac02"],
  [{ kind: "alarm", action: "deactivate", member: 3, type: "corrupt" }, "08080210031802"],
  [{ kind: "auth-enable" }, "09"],
  [{ kind: "auth-disable" }, "0a"],
  [
    { kind: "user-add", ...ACCOUNT, options: { noPassword: true } },
    "0b0a03616e6e120270771a020801220168",
  ],
  [{ kind: "user-delete", name: "ann" }, "0c0a03616e6e"],
  [{ kind: "user-change-password", ...ACCOUNT }, "0d0a03616e6e120270771a0168"],
  [{ kind: "user-grant-role", user: "ann", role: "r" }, "0e0a03616e6e120172"],
  [{ kind: "user-revoke-role", name: "ann", role: "r" }, "0f0a03616e6e120172"],
  [{ kind: "role-add", name: "r" }, "100a0172"],
  [{ kind: "role-delete", role: "r" }, "110a0172"],
  [
    { kind: "role-grant-permission", name: "r", permission: { type: "write", ...keys("a") } },
    "120a017212050801120161",
  ],
  [{ kind: "role-revoke-permission", role: "r", ...keys("a", "b") }, "130a01721201611a0162"],
];

test("each kind of command is written and read as in stored logs", () => {
  for (const [command, hex] of STORED) {
    const bytes = new Uint8Array(Buffer.from(hex, "hex"));
    assert.deepEqual(encodeCommand(command), bytes, command.kind);
    assert.deepEqual(commandOf(command.kind, bytes.subarray(1)), bytes, command.kind);
    const decoded = decodeCommand(bytes) ?? assert.fail(command.kind);
    assert.deepEqual(encodeCommand(decoded), bytes, command.kind);
    // The operations of the transaction come back with their defaults.
    if (command !== TXN) assert.deepEqual(decoded, command);
  }
});

test("a stored transaction with a range at a negative revision is refused, as when it ran", () => {
  const stored = {
    kind: "txn",
    success: [{ kind: "range", key: latin("a"), revision: -2 }],
  } as const;
  const store = new Store();
  assert.equal(Object(store.apply(stored, 0)).error, "compacted");
  assert.equal(store.apply(normalizeTxn(stored), 0)?.kind, "txn");
});
