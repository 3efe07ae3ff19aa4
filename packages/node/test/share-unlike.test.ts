/** Workers that differ in their user, options or code, and hosts that block. */

import assert from "node:assert/strict";
import { chmodSync, chownSync, lchownSync, lstatSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { eventually, missingSetuid, tmpDir } from "@holdfast/testkit";
import { machine, nextVersion, open } from "holdfast";
import { NO_LOG, PATIENT, SharedDirectory, startWorker } from "./share-scene.ts";

const USER = 65_534;
const AS_USER = `process.setgid(${USER}); process.setuid(${USER});`;
const PUTS = `for (let nth = 0; ; nth++) {
  const said = await cluster.kv.put("a", "b", { timeoutMs: 500 }).then(() => "written", (error) => error.detail);
  console.log(said, "by", cluster.status().host?.pid);
  await new Promise((resolve) => setTimeout(resolve, 50));
}`;

const first = machine({ state: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });

function warningsOf(event: string) {
  const lines: string[] = [];
  const warn = (fields: object, text: string) => Object(fields).event === event && lines.push(text);
  return { lines, log: { ...NO_LOG, warn } };
}

function dirOfUser(t: TestContext): SharedDirectory {
  const scene = new SharedDirectory(t);
  chownSync(scene.dir, USER, USER);
  return scene;
}

function ofRootIn(dir: string): readonly string[] {
  const isOfRoot = (name: string) =>
    lstatSync(join(dir, name), { throwIfNoEntry: false })?.uid === 0;
  return readdirSync(dir).filter((name) => !/lock(\.new|\.door)?-/.test(name) && isOfRoot(name));
}

async function writesAgain(worker: Awaited<ReturnType<typeof startWorker>>): Promise<void> {
  const { length } = worker.stdout;
  await eventually("it writes", () => worker.stdout.includes("written", length));
}

describe("unlike workers", { concurrency: 3 }, () => {
  const skip = missingSetuid();

  test("root takes over last, and leaves no file or socket of its own", { skip }, async (t) => {
    const scene = dirOfUser(t);
    const start = () => startWorker(t, { dir: scene.dir }, { loaded: AS_USER, rest: PUTS });
    const [one, two] = [await start(), await start()];
    const backup = { dir: tmpDir(t), everyMs: 200 };
    const script = await scene.start("script", { backup, snapshot: { everyEntries: 10 } });
    await writesAgain(two);
    await one.kill();
    await eventually("a new host", () => ![undefined, one.pid].includes(script.status().host?.pid));
    assert.equal(script.status().host?.pid, two.pid);

    await two.kill();
    await scene.untilHost("script");
    for (let nth = 0; nth < 30; nth++) {
      await script.kv.put("a", "c", PATIENT);
      assert.deepEqual(ofRootIn(scene.dir), []);
    }
    const backups = () => readdirSync(backup.dir).filter((name) => name.endsWith(".snap"));
    await eventually("a backup", () => backups().length > 0);
    const three = await start();
    await three.prints(new RegExp(`written by ${process.pid}`));
    await script.close();

    await three.prints(new RegExp(`written by ${three.pid}`));
    assert.deepEqual([ofRootIn(scene.dir), ofRootIn(backup.dir)], [[], []]);
  });

  test("a worker that may not read the files says so, and goes on after chown", {
    skip,
  }, async (t) => {
    const scene = dirOfUser(t);
    const host = await startWorker(t, { dir: scene.dir }, { loaded: AS_USER });
    const worker = await startWorker(t, { dir: scene.dir }, { loaded: AS_USER, rest: PUTS });
    const identity = join(scene.dir, "identity.dat");
    lchownSync(identity, 0, 0);
    await host.kill();
    await worker.prints(new RegExp(`chown -R ${USER}`));

    lchownSync(identity, USER, USER);

    await writesAgain(worker);
    assert.equal(worker.stderr.match(/has no member/g)?.length, 1, worker.stderr);
  });

  test("a member that a refused access has stopped starts again", { skip }, async (t) => {
    const { dir } = dirOfUser(t);
    const options = { dir, snapshot: { everyEntries: 5 } };
    const worker = await startWorker(t, options, { loaded: AS_USER, rest: PUTS });
    await writesAgain(worker);
    chmodSync(dir, 0o500);
    await eventually("it has stopped", () => worker.stderr.includes("has no member"));
    await worker.prints(/can't be used/);

    chmodSync(dir, 0o700);

    await writesAgain(worker);
  });

  test("a worker with backups warns while its host makes none, and takes over first", async (t) => {
    const scene = new SharedDirectory(t);
    const { lines, log } = warningsOf("backup-failed");
    const backup = { dir: tmpDir(t), everyMs: 200 };
    const host = await scene.start("host");
    const service = await scene.start("service", { backup, log });
    await scene.start("newer");
    assert.match(lines.join(), /gets no backups, because process \d+ runs the member without/);

    await host.close();
    await service.kv.put("a", "b", PATIENT);

    assert.deepEqual(scene.hosts, ["host"], "the newer worker has taken over");
    await eventually("a backup", () => readdirSync(backup.dir).join().includes(".snap"));
    await scene.start("second", { backup, log });
    assert.equal(lines.length, 1);
  });

  test("`open` says whether workers have the directory", async (t) => {
    const scene = new SharedDirectory(t);
    const again = () => open({ dir: scene.dir, log: NO_LOG });
    const member = await again();
    await scene.start("worker");
    await assert.rejects(again(), ({ message }) => !message.includes("workers of share"));

    await member.close();
    await scene.untilHost("worker");

    const message = /in use by this process: workers of share have the directory, .* call share/;
    await assert.rejects(again(), { code: "DIR_IN_USE", message, stack: message });
  });

  test("only a worker that starts with a machine older than the data warns of that", async (t) => {
    const scene = new SharedDirectory(t);
    const { lines, log } = warningsOf("old-client");
    const host = await scene.start("host", { machine: first });
    await host.with(PATIENT).do.add();
    const running = await scene.start("running", { machine: first, log });
    const next = nextVersion(first, { activation: "manual" });
    const newer = await scene.start("newer", { machine: next });
    await eventually("all is well", () => running.status().trouble === undefined);
    await host.close();
    await scene.untilHost("newer");
    await (await scene.start("rolled back in time", { machine: first, log })).close();
    await newer.activate(2, PATIENT);
    await scene.start("without a machine", { log });
    assert.deepEqual(lines, []);

    await scene.start("too late", { machine: first, log });

    assert.equal(lines.length, 1);
    assert.match(lines.join(), /has version 1 of the machine, but the data has version 2/);
  });

  test("both logs name a blocked host, if that has cost another worker a call", async (t) => {
    const scene = new SharedDirectory(t);
    const gate = join(tmpDir(t), "gate");
    const rest = `const { existsSync } = await import("node:fs");
      process.on("SIGUSR2", () => {
        console.log("blocks");
        const nap = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
        nap(1500);
        while (!existsSync(${JSON.stringify(gate)})) nap(10);
      });
      console.log("listens");`;
    const host = await startWorker(t, { dir: scene.dir }, { rest });
    await host.prints(/listens/);
    const { lines, log } = warningsOf("stalled");
    const worker = await scene.start("worker", { log });
    host.child.kill("SIGUSR2");
    await host.prints(/blocks/);

    await assert.rejects(worker.kv.get("a", { timeoutMs: 100 }), { reason: "no-answer" });
    writeFileSync(gate, "");

    const cause = `process ${host.pid}, (and that|which) was blocked or paused for [\\d.]+ s`;
    const said = new RegExp(`${cause}.* call open in a process of its own, and connect in the`);
    await eventually("both say it", () => said.test(host.stderr) && said.test(lines.join()));
  });
});
