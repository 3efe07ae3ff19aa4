/** What a member puts into the log for the bytes of a client. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeCall,
  encodeCallAround,
  encodeInput,
  inputIn,
  JoinedSignal,
} from "@holdfast/cluster/internal";
import { encodeCommand, OWNER, withCaller } from "@holdfast/kv/internal";
import { withMembers } from "./member-scene.ts";

test("a call around an encoded input has the bytes of one that is encoded whole", () => {
  const shared = { name: "add", bytes: new Uint8Array(200) };
  for (const input of [undefined, 1.5, "add", [shared, shared], new Map([["name", shared]])]) {
    for (const holder of [undefined, { key: Uint8Array.of(1), token: 300 }]) {
      const rest = { name: "add", date: 1.8e12, version: 2, holder };
      assert.deepEqual(encodeCallAround(encodeInput(input), rest), encodeCall({ ...rest, input }));
    }
  }
});

test("only a list with exactly one value is an input", () => {
  const input = encodeInput("one");
  const call = encodeCall({ name: "add", input: 1, date: 0, version: 1 });
  assert.equal(inputIn(input), "one");
  for (const bytes of [call, input.subarray(0, -1), Uint8Array.of(...input, 0), new Uint8Array()]) {
    assert.throws(() => inputIn(bytes), { reason: "malformed" });
  }
});

test("a command for the store enters the log without a caller and unknown fields", () =>
  withMembers(async (stage) => {
    const { served, parts } = await stage.start(1);
    const put = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) } as const;
    const plain = encodeCommand(put);
    for (const bytes of [plain, withCaller(plain, OWNER), Uint8Array.of(...plain, 15 << 3, 1)]) {
      assert.deepEqual(served.storeBytes(bytes, new JoinedSignal()), parts.storeCommand(put));
    }
  }));
