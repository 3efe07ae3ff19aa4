/** A client whose large call takes seconds to reach its member. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts, ThinLink, tmpDir } from "@holdfast/testkit";
import { connect, open } from "../src/index.ts";

test("links-7 a client sends a large call once, and keeps its lock meanwhile", async (t) => {
  const [port = 0, targetPort = 0] = await freePorts(2);
  const link = await ThinLink.open(port, targetPort);
  t.after(() => link.close());
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const [address, listen] = [`127.0.0.1:${port}`, `127.0.0.1:${targetPort}`];
  await using _member = await open({ id: 1, members: { 1: address }, listen, dir: tmpDir(t), log });
  await using client = await connect({ members: [address], log });
  const lock = await client.lock("name");
  link.bytesPerMs = 125;

  await client.kv.put("large", new Uint8Array(1e6), { timeoutMs: 40_000 });

  assert.equal(lock.signal.reason, undefined);
  assert.ok(link.bytes < 1.1e6, `${link.bytes} bytes`);
});
