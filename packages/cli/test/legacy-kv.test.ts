/** The frozen machine of release fc882c7. Whole programs for it are in `tests/compatibility`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeKvCommand, KvMachine } from "../src/index.ts";

test("KvMachine refuses the snapshot of another machine, and keeps its state", async () => {
  const machine = new KvMachine();
  machine.apply(encodeKvCommand({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) }));
  async function* foreign(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode("not of this machine");
  }
  await assert.rejects(machine.restore(foreign()), { code: "KV_SNAPSHOT_MALFORMED" });
  assert.equal(machine.size, 1);
});
