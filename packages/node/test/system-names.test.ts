/** Node 20 pads an abstract socket's name, and later versions don't (fault:second-process). */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { statSync } from "node:fs";
import { connect, createServer } from "node:net";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { lockDirectory, userOf } from "../src/disk/directory-lock.ts";

const onLinux = { skip: process.platform !== "linux" && "only Linux has abstract sockets" };

test("the directory's name is taken if either of its forms is", onLinux, async (t) => {
  const dir = tmpDir(t);
  const lock = await lockDirectory(dir);
  const { dev, ino } = statSync(dir, { bigint: true });
  const name = createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
  const plain = `\0holdfast-${name}`;
  // On Node 20 both are the padded form, so this test has an effect only on later versions.
  const forms = [plain, plain.padEnd(108, "\0")];
  for (const form of forms) await once(connect(form).end(), "connect");
  await lock.release();

  for (const form of forms) {
    const server = createServer((socket) => socket.destroy()).listen(form);
    await once(server, "listening");
    assert.equal(await userOf(dir), "another process");
    await assert.rejects(lockDirectory(dir), { code: "DIR_IN_USE" });
    await once(server.close(), "close");
  }
  await (await lockDirectory(dir)).release();
});
