/** The socket by which a directory leads to its member, and which worker takes over. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { Server } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { missingOnWindows, tmpDir, WAIT_MAX_MS } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { inOrderOfSuccession } from "../src/host/announcer.ts";
import { dialHost, listenAsHost } from "../src/host/host-socket.ts";
import { findMember } from "../src/sharing/find-member.ts";
import { NO_LOG, PATIENT } from "./share-scene.ts";

function socketIn(dir: string): string {
  return join(dir, readdirSync(dir).find((name) => name.includes(".host-")) ?? assert.fail());
}

test("only the owner can ask a directory for its member, and only while that runs", {
  skip: missingOnWindows("Unix sockets"),
}, async (t) => {
  const dir = join(tmpDir(t), "longer than the path of a socket may be ".repeat(4).trim());
  await using member = await open({ dir, log: NO_LOG });
  assert.equal(statSync(socketIn(dir)).mode & 0o777, 0o600);
  const confused = (await dialHost(dir)) ?? assert.fail();
  confused.write("null\n");
  await once(confused.resume(), "close");
  assert.equal((await findMember(dir, WAIT_MAX_MS))?.address, member.status().address);
  await member.close();
  assert.equal(await findMember(dir, WAIT_MAX_MS), undefined);
});

test("on a file system without sockets, callers need the secret in the directory", {
  skip: process.platform === "darwin" && "macOS has no sockets outside of the file system",
}, async (t) => {
  const dir = tmpDir(t);
  writeFileSync(join(dir, "holdfast.lock.host-0"), "left by a crash");
  t.after(await listenAsHost({ dir, lockSpansContainers: false }, (socket) => socket.pipe(socket)));
  const echo = async (): Promise<string> => {
    const socket = (await dialHost(dir)) ?? assert.fail();
    return (
      await socket
        .end("hello")
        .toArray()
        .catch(() => [])
    ).join("");
  };
  assert.equal(await echo(), "hello");
  writeFileSync(socketIn(dir), "0".repeat(32));
  assert.equal(await echo(), "");
});

test("a member that can't publish its address warns, and serves its own process", async (t) => {
  const { listen } = Server.prototype;
  t.mock.method(Server.prototype, "listen", function (this: Server, ...args: unknown[]) {
    if (Object(args[0]).path?.includes(".door-")) throw new Error("no space left on device");
    return Reflect.apply(listen, this, args);
  });
  const warnings: string[] = [];
  const log = { ...NO_LOG, warn: (_: object, text: string) => warnings.push(text) };
  await using worker = await share({ dir: tmpDir(t), log });
  await worker.kv.put("a", "", PATIENT);
  assert.match(warnings.join(), /can't be found through its directory .*: no space left/);
});

test("the newest worker is next, unless it is closing or probably can't run the member", () => {
  const fit = { version: 2, isClosing: false, hasFailed: false };
  const all = [{}, {}, { isClosing: true }, { version: 1 }, { hasFailed: true }, { version: 0 }];
  const candidates = all.map((own, since) => ({ since, ...fit, ...own }));
  const order = (running: number) =>
    inOrderOfSuccession(candidates, running).map((one) => one.since);
  assert.deepEqual(order(2), [1, 0, 2, 4, 3, 5]);
  assert.deepEqual(order(0), [3, 1, 0, 5, 2, 4]);
});

test("among fit workers, root is last and those with backups are first", () => {
  const fit = { version: 1, isClosing: false, hasFailed: false };
  const all = [
    { hasBackup: true },
    { hasBackup: false },
    // Release 0.8 says neither.
    {},
    { isRoot: true, hasBackup: true },
    { isRoot: true },
    { hasBackup: true, isClosing: true },
    { hasBackup: true, hasFailed: true },
  ];
  const candidates = all.map((own, since) => ({ since, ...fit, ...own }));
  const order = inOrderOfSuccession(candidates, 1).map((one) => one.since);
  assert.deepEqual(order, [0, 2, 1, 3, 4, 5, 6]);
});
