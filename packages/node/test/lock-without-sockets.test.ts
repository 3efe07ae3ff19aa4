/** The lock between containers on a file system without Unix sockets (fault:second-process). */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { Server } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, missing, Program, tmpDir } from "@holdfast/testkit";
import { open, share } from "holdfast";
import { markDirectory } from "../src/disk/directory-marks.ts";
import { openDiskOn } from "../src/disk/disk.ts";
import { type FileSystem, nodeFileSystem } from "../src/disk/file-system.ts";
import { bootId, placeOf } from "../src/disk/place.ts";
import { moduleUrl, start } from "./lock-processes.ts";
import { NO_LOG, PATIENT } from "./share-scene.ts";

const CONTAINER = ["unshare", "-n", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
const skip =
  spawnSync("unshare", [...CONTAINER.slice(1), "true"]).status !== 0 && "no network namespaces";
const onLinux = { skip: process.platform !== "linux" && "only Linux has containers" };

/** Makes each socket in a directory fail, as such a file system does. */
function refuseSockets(prototype: Server): () => void {
  const { listen } = prototype;
  prototype.listen = function (this: Server, ...args: unknown[]) {
    if (!Object(args[0]).path?.startsWith("/")) return Reflect.apply(listen, this, args);
    process.nextTick(() =>
      this.emit("error", Object.assign(new Error("bind"), { code: "ENOTSUP" })),
    );
    return this;
  };
  return () => {
    prototype.listen = listen;
  };
}

function freshDir(t: TestContext): string {
  t.after(refuseSockets(Server.prototype));
  return tmpDir(t);
}

function run(t: TestContext, dir: string, code: string, launcher = CONTAINER): Program {
  const program = start(
    `(${refuseSockets})((await import("node:net")).Server.prototype);
    const { open } = await import(${JSON.stringify(moduleUrl("index"))});
    const onFailure = (error) => console.log("failed:", error.message);
    const cluster = await open({ dir: ${JSON.stringify(dir)}, onFailure }).catch((error) => {
      console.log(error.code);
      process.exit();
    });
    setInterval(() => {}, 1000);
    ${code}`,
    launcher,
  );
  t.after(() => program.child.kill("SIGKILL"));
  return program;
}

const PUT = `await cluster.kv.put("first", "1"); console.log("ready");`;
const marksIn = (dir: string): string[] => readdirSync(dir).filter((one) => one.includes(".mark."));

async function crash({ child }: Program): Promise<void> {
  child.kill("SIGKILL");
  await eventually("the process has ended", () => child.signalCode !== null);
}

test("a second container is refused, even while the first is blocked", { skip }, async (t) => {
  const dir = freshDir(t);
  const block = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)";
  const first = run(t, dir, `${PUT} setImmediate(() => ${block});`);
  await first.prints(/ready/);
  const marks = marksIn(dir);
  const beats = new Set<string>();
  const beat = (): string => readFileSync(join(dir, marks[0] ?? ""), "utf8");
  await eventually("its thread has started", () => beats.add(beat()).size > 3);
  const message = new RegExp(
    `process ${first.child.pid} on .* in another container.*: .*Unix sock`,
  );
  await assert.rejects(open({ dir, log: NO_LOG }), { code: "DIR_IN_USE", message });
  await assert.rejects(share({ dir, log: NO_LOG }), { code: "DIR_IN_USE", message });
  assert.deepEqual(marksIn(dir), marks);

  await crash(first);
  await using next = await share({ dir, log: NO_LOG });
  assert.equal((await next.kv.get("first", PATIENT))?.value, "1");
  await next.close();
  assert.deepEqual(marksIn(dir), []);
});

test("of several containers that start together, exactly one runs", { skip }, async (t) => {
  const dir = freshDir(t);
  const all = [1, 2, 3].map(() => run(t, dir, PUT));
  await Promise.all(all.map((one) => one.prints(/ready|DIR_IN_USE/)));
  const running = all.filter(({ stdout }) => stdout.includes("ready"));
  assert.equal(running.length, 1, all.map(({ output }) => output).join("\n"));
});

test("a starter that has lost its mark leaves the silent mark of the winner", async (t) => {
  const dir = tmpDir(t);
  const winner = "holdfast.lock.mark.1700000000001.00000000.1.h.other";
  writeFileSync(join(dir, winner), "1");
  const signature = "1700000000002.00000000.1.h";
  const marking = markDirectory(dir, { signature, scope: () => "own", hasEnded: () => false });
  rmSync(join(dir, `holdfast.lock.mark.${signature}.own`));
  assert.equal((await marking).kind, "refused");
  assert.deepEqual(marksIn(dir), [winner]);
});

test("a suspended member that was replaced stops, and changes no file", { skip }, async (t) => {
  const dir = freshDir(t);
  const write = `cluster.kv.put("late", "1").then(() => "written", () => "refused").then(console.log)`;
  // It suspends itself, so never between a check and its write, which is a limit of the manual.
  const suspend = `process.kill(process.pid, "SIGSTOP"); ${write}`;
  const first = run(t, dir, `${PUT} setTimeout(() => { ${suspend} }, 100);`);
  await first.prints(/ready/);
  const state = (): string => readFileSync(`/proc/${first.child.pid}/stat`, "utf8");
  await eventually("it is suspended", () => /\) T /.test(state()));
  const second = await open({ dir, log: NO_LOG });
  await second.kv.put("second", "2", PATIENT);
  await second.close();

  const contents = () => readdirSync(dir).map((name) => [name, readFileSync(join(dir, name))]);
  const before = contents();
  first.child.kill("SIGCONT");
  await first.prints(/failed: .*another process has taken it/);
  await first.prints(/refused/);
  assert.deepEqual(contents(), before);
});

test("the mark of a crash in the same container is removed unwatched", onLinux, async (t) => {
  const dir = freshDir(t);
  const first = run(t, dir, PUT, []);
  await first.prints(/ready/);
  await crash(first);
  // If the next start watched this mark, it would take it for alive.
  const path = JSON.stringify(join(dir, marksIn(dir)[0] ?? assert.fail()));
  const beat = `fs.writeFileSync(${path}, String(Date.now()), { flag: "r+" })`;
  const beating = start(`import fs from "node:fs"; setInterval(() => console.log(${beat}), 20);`);
  t.after(() => beating.child.kill("SIGKILL"));
  await beating.prints(/undefined/);
  await using next = await open({ dir, log: NO_LOG });
  assert.equal((await next.kv.get("first", PATIENT))?.value, "1");
});

test("a mark of release 0.9 is dead unless its process has a form of the name", {
  skip: onLinux.skip || missing("python3"),
}, async (t) => {
  const dir = freshDir(t);
  const scope = placeOf(dir, `${bootId()} ${readlinkSync("/proc/self/ns/net")}`);
  const path = join(dir, `holdfast.lock.mark.${Date.now() - 1}.00000000.1.host.${scope}`);
  writeFileSync(path, "");
  // If a start watches this mark, it takes it for alive.
  const timer = setInterval(() => existsSync(path) && writeFileSync(path, `${Date.now()}`), 20);
  t.after(() => clearInterval(timer));
  // Node 20 can't listen at the form without padding, as that release does on a later Node.
  const { dev, ino } = statSync(dir, { bigint: true });
  const name = createHash("sha256").update(`${dev}:${ino}`).digest("hex").slice(0, 32);
  const bind = `s = socket.socket(socket.AF_UNIX); s.bind(b"\\0holdfast-${name}"); s.listen()`;
  const code = `import socket, time; ${bind}; print("listens", flush=True); time.sleep(600)`;
  const owner = new Program(["python3", "-c", code], { t });
  await owner.prints(/listens/);

  await assert.rejects(open({ dir, log: NO_LOG }), { code: "DIR_IN_USE" });
  await owner.kill();
  await (await open({ dir, log: NO_LOG })).close();
});

test("an idle member notices that its mark is gone", onLinux, async (t) => {
  const dir = freshDir(t);
  const failures: Error[] = [];
  const member = await open({ dir, log: NO_LOG, onFailure: (error) => failures.push(error) });
  await member.kv.get("none", PATIENT);
  rmSync(join(dir, marksIn(dir)[0] ?? assert.fail()));
  await eventually("the member stops", () => failures.length > 0);
  await assert.rejects(member.kv.get("none"), { detail: /The lock on .* is gone/ });
  await member.close().catch(() => {});
  assert.equal(failures.length, 1);
});

test("a disk without its mark makes no change, and confirms no sync", onLinux, async (t) => {
  const dir = freshDir(t);
  const syncData: FileSystem["syncData"] = async () => rmSync(join(dir, marksIn(dir)[0] ?? ""));
  const disk = await openDiskOn({ ...nodeFileSystem, syncData }, dir);
  const [synced, other] = [await disk.create("a"), await disk.create("b")];
  other.write(0, Uint8Array.of(1));
  const changes = [
    () => synced.sync(),
    () => other.write(1, Uint8Array.of(2)),
    () => other.truncate(0),
    () => disk.create("b"),
    () => disk.rename("a", "b"),
    () => disk.remove("b"),
    () => disk.syncDirectory(),
  ];
  for (const change of changes) await assert.rejects(async () => change(), /lock on .* is gone/);
  assert.equal(statSync(join(dir, "b")).size, 1);
  await Promise.all([synced.close(), other.close()]);
  await disk.close();
});
