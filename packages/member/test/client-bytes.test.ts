/** What a member puts into the log for the bytes of a client. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommand, OWNER, withCaller } from "@holdfast/kv";
import { CLIENT_MIN, encodeCall, encodeCallAround, encodeInput, inputIn } from "@holdfast/library";
import { ClientAnswers } from "../src/peer-port/client-answers.ts";
import type { ClientHost } from "../src/peer-port/client-host.ts";
import { OpenCall } from "../src/peer-port/open-call.ts";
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
    const [{ port, parts, replica }] = await stage.startAll();
    const answers = new ClientAnswers(
      { cluster: port } as unknown as ClientHost,
      true,
      () => undefined,
    );
    const session = await answers.to(new OpenCall(1, "open", [CLIENT_MIN, 1, 60_000]));
    const proposed: unknown[] = [];
    replica.clients.propose = async (entry) => {
      proposed.push(entry.kind === "apply" && entry.command);
      return { kind: "applied", index: 1, term: 1, result: { kind: "put" } };
    };
    const put = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) } as const;
    const plain = encodeCommand(put);
    for (const bytes of [plain, withCaller(plain, OWNER), Uint8Array.of(...plain, 15 << 3, 1)]) {
      await answers.to(new OpenCall(2, "execute", [CLIENT_MIN, session, 1, 1, bytes]));
      assert.deepEqual(proposed.splice(0), [parts.storeCommand(put)]);
    }
  }));
