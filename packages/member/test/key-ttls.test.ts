/** When the TTLs of a transaction, and the short form of a put, may enter the log. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberReplica } from "../src/basics/member-replica.ts";
import { inFormat } from "../src/store/admission.ts";
import { withKeys } from "./keys-scene.ts";

const TXN = { kind: "txn", ttlsMs: [1000] } as const;

function keepsTtls(format: number, voters: readonly number[]): boolean {
  const members = { voters, learners: [], outgoing: [] };
  const replica = { formatStatus: () => ({ id: 1, format }), members } as unknown as MemberReplica;
  return inFormat(TXN, replica) === TXN;
}

test("log-time-6: TTLs are left out unless all members are known to read them", () => {
  assert.equal(keepsTtls(6, [1, 2, 3]), true);
  assert.equal(keepsTtls(5, [1, 2, 3]), false);
  assert.equal(keepsTtls(6, []), false, "before the founding");
  assert.equal(keepsTtls(6, [2]), false, "while it joins");
});

test("a put has its short form, and the mark, only once all members read it", () =>
  withKeys(async (scene) => {
    let format = 5;
    const entries: string[] = [];
    for (const replica of scene.replicas) {
      const propose = replica.propose.bind(replica);
      replica.formatStatus = () => ({ ...replica.status(), format });
      replica.propose = (entry, ...rest) => {
        entries.push(Buffer.from(entry).toString("latin1"));
        return propose(entry, ...rest);
      };
    }
    await scene.follower.kv.put("a", "long");
    format = 6;
    await scene.follower.kv.put("a", "short");
    assert.ok(entries.find((entry) => entry.includes("long"))?.startsWith("\x05store\x03"));
    assert.ok(
      entries.find((entry) => entry.includes("short"))?.startsWith("\x08format-6\x05store\x7e"),
    );
  }));
