/** The lock in a model of macOS, which refuses connections to a socket whose queue is full. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, renameSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, missing, tmpDir } from "@holdfast/testkit";
import { claimDirectory, holderOf, MARK_PREFIX } from "../src/disk/directory-claims.ts";
import { holder, kill, start, takeLock } from "./lock-processes.ts";

const skip = process.platform === "linux" ? missing("ps") : "the model is made of Linux";

function imitateMac(t: TestContext): void {
  const { connect } = net;
  t.mock.method(net, "connect", (path: string, done: () => void) =>
    connect(path, done).on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EAGAIN") error.code = "ECONNREFUSED";
    }),
  );
  syncBuiltinESMExports();
  Object.defineProperty(process, "platform", { value: "darwin" });
  t.after(() => {
    Object.defineProperty(process, "platform", { value: "linux" });
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

const stateOf = (pid: unknown) => /\) (\w)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1];

async function fillQueue(dir: string): Promise<void> {
  const path = join(dir, readdirSync(dir)[0] ?? assert.fail());
  const isAccepted = () =>
    new Promise((resolve) => {
      const socket = net.connect(path, () => resolve(socket.destroy()));
      socket.on("error", () => resolve(false));
    });
  while (await isAccepted());
}

/** Changes who has made the only claim, and when. */
function forge(
  dir: string,
  signer: { at?: number; pid?: number | undefined; host?: string },
): void {
  const [name = ""] = readdirSync(dir);
  const [, at, token, pid, host] = /^holdfast\.lock\.(\d+)\.(\w+)\.(\d+)\.(.*)$/.exec(name) ?? [];
  const signature = [signer.at ?? at, token, signer.pid ?? pid, signer.host ?? host].join(".");
  renameSync(join(dir, name), join(dir, `holdfast.lock.${signature}`));
}

async function assertFree(dir: string): Promise<void> {
  assert.equal(await holderOf(dir), undefined);
  const claim = await claimDirectory(dir);
  assert.ok(claim.kind === "held");
  claim.sweep();
  await claim.release();
  assert.deepEqual(
    readdirSync(dir).filter((name) => !name.startsWith(MARK_PREFIX)),
    [],
  );
}

test("a suspended process keeps the directory, even if the host was renamed", {
  skip,
}, async (t) => {
  const dir = tmpDir(t);
  const child = await holder(dir);
  t.after(() => child.kill("SIGKILL"));
  child.kill("SIGSTOP");
  await eventually("it is suspended", () => stateOf(child.pid) === "T");
  imitateMac(t);
  await fillQueue(dir);
  assert.match(`${await holderOf(dir)}`, new RegExp(`^process ${child.pid} on`));
  assert.equal((await claimDirectory(dir)).kind, "refused");
  forge(dir, { host: "other-network" });
  assert.equal((await claimDirectory(dir)).kind, "refused");
  await kill(child);
  await assertFree(dir);
});

test("a blocked process keeps the directory", { skip }, async (t) => {
  const dir = tmpDir(t);
  const block = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)";
  const program = start(takeLock(dir, `say("held"); ${block};`));
  t.after(() => program.child.kill("SIGKILL"));
  await program.prints(/held/);
  imitateMac(t);
  await fillQueue(dir);
  assert.equal((await claimDirectory(dir)).kind, "refused");
});

for (const [title, signer] of [
  ["whose id has been reused since a reboot", { at: 1_500_000_000_000, pid: process.ppid }],
  ["whose id is now that of this process", { pid: process.pid }],
  ["of a virtual machine", { pid: process.ppid, host: "container" }],
] as const) {
  test(`a start succeeds after the crash of a process ${title}`, { skip }, async (t) => {
    const dir = tmpDir(t);
    await kill(await holder(dir));
    forge(dir, signer);
    imitateMac(t);
    await assertFree(dir);
  });
}

test("a start succeeds before the parent has reaped a killed process", { skip }, async (t) => {
  const dir = tmpDir(t);
  const parent = start(takeLock(dir), ["sh", "-c", '"$@" & exec sleep 600', "sh"]);
  t.after(() => parent.child.kill("SIGKILL"));
  await parent.prints(/held/);
  const pid = Number(/\d+/.exec(`${await holderOf(dir)}`));
  process.kill(pid, "SIGKILL");
  await eventually("its socket is closed", async () => (await holderOf(dir)) === undefined);
  assert.equal(stateOf(pid), "Z");
  imitateMac(t);
  await assertFree(dir);
});
