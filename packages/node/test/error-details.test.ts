/** Routes let errors through to their clients, so only `detail` may say where things are. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { eventually, freeAddresses, tmpDir } from "@holdfast/testkit";
import { type Cluster, connect, machine, NotDone, open, share } from "holdfast";
import { NO_LOG as log, startWorker } from "./share-scene.ts";

const BRIEF = { timeoutMs: 300 };
/** A path, an IP address, a host with a port, or a process id. */
const PLACE = /\/\w|\d+\.\d+\.\d+|\w:\d|localhost|process \d/;
const secret = randomBytes(32).toString("hex");
const fragile = machine({
  onThrow: "stop",
  state: () => ({ total: 0 }),
  commands: {
    add: (state) => ++state.total,
    fail() {
      throw new Error("can't open /srv/app/prices at 10.1.2.3:80");
    },
  },
  queries: { total: ({ total }) => total },
});

type Handle = Pick<Cluster, "kv" | "lock"> & {
  with(options: typeof BRIEF): { do: { add(): unknown }; ask: { total(): unknown } };
};

function assertHidden(error: unknown): void {
  const { statusCode, message } = Object(error);
  assert.ok(statusCode === 503 || statusCode === 504, inspect(error));
  assert.doesNotMatch(message, PLACE);
  assert.doesNotMatch(JSON.stringify(error), PLACE);
}

/** Makes each kind of call. All must fail, and the first two must say why in their detail. */
async function assertCallsHide(cluster: Handle, detail: RegExp | undefined): Promise<void> {
  const calls = [
    () => cluster.with(BRIEF).do.add(),
    () => cluster.kv.get("a", BRIEF),
    () => cluster.with(BRIEF).ask.total(),
    () => cluster.kv.put("a", "b", BRIEF),
    () => cluster.kv.list("", BRIEF),
    () => cluster.lock("a", { waitMs: BRIEF.timeoutMs }),
  ];
  const failures = calls.map(async (call) => void (await call()));
  const errors = await Promise.all(failures.map((one) => one.catch((error: unknown) => error)));
  for (const error of errors) assertHidden(error);
  if (detail === undefined) return;
  for (const error of errors.slice(0, 2)) {
    assert.match(`${Object(error).detail}`, detail);
    assert.match(inspect(error), /detail: /);
  }
}

test("a client that reaches no member has their addresses only in the detail", async () => {
  const members = await freeAddresses(2);
  await using client = await connect({ members, secret, machine: fragile, log });
  await eventually("it has dialed", () => /ECONNREFUSED/.test(`${client.status().trouble}`));
  await assertCallsHide(client, /127\.0\.0\.1:\d+: connect ECONNREFUSED/);
});

test("a client of a directory without a member has its path only in the detail", async (t) => {
  const dir = tmpDir(t);
  writeFileSync(join(dir, "file"), "");
  for (const one of [dir, join(dir, "missing"), join(dir, "file", "below")]) {
    await using client = await connect({ dir: one, machine: fragile, log });
    await assertCallsHide(client, new RegExp(one));
  }
});

test("workers and clients of a frozen host have its process id only in the detail", async (t) => {
  const dir = tmpDir(t);
  const host = await startWorker(t, { dir });
  await using worker = await share({ dir, log });
  await using client = await connect({ dir, log });
  for (const one of [worker, client]) await one.kv.get("a");

  process.kill(Number(host.pid), "SIGSTOP");
  for (const one of [worker, client]) {
    const calls = [one.kv.get("a", BRIEF), one.kv.put("a", "b", BRIEF)];
    for (const error of await Promise.all(calls.map((call) => call.catch((cause) => cause)))) {
      assertHidden(error);
      assert.match(error.detail, new RegExp(`process ${host.pid}`));
    }
  }
  process.kill(Number(host.pid), "SIGCONT");
});

test("a member without a cluster has its trouble only in the detail", async (t) => {
  const [own = ""] = await freeAddresses(1);
  const discover = own.replace("127.0.0.1", "localhost");
  const options = { dir: tmpDir(t), discover, listen: own, secret, machine: fragile, log };
  await using member = await open(options);
  await eventually("it names the name", () => /localhost/.test(`${member.status().trouble}`));
  await assertCallsHide(member, /^this member .*localhost/);
});

test("a member that has stopped has that error only in the detail, also for its leases", async (t) => {
  const dir = tmpDir(t);
  await using member = await open({ dir, machine: fragile, log, onFailure() {} });
  const lease = await member.lock("held");
  const changes = (await member.map("things")).changes();

  const unknown = await member.do.fail().catch((error) => error);
  await eventually("the lease ends", () => lease.signal.aborted);

  const ofLoops = [member.kv.watch("a"), member.watch.total(), changes].map(async (loop) => {
    for await (const _ of loop);
  });
  const ended = await Promise.all(ofLoops.map((loop) => loop.catch((error) => error)));
  for (const error of [unknown, lease.signal.reason, ...ended]) {
    assertHidden(error);
    assert.match(error.detail, /\/srv\/app\/prices/);
  }
  await assertCallsHide(member, /\/srv\/app\/prices/);
});

test("a closed handle names no place", async (t) => {
  const dir = tmpDir(t);
  for (const start of [open, share, connect]) {
    const cluster = await start({ dir, machine: fragile, log });
    await cluster.close();
    await assertCallsHide(cluster, undefined);
  }
});

test("the text of another error becomes the detail, whichever member has sent it", () => {
  for (const reason of ["failed", "failed-call", "bad-file"]) {
    const error = new NotDone(reason, "ENOSPC: no space left on device, open '/srv/data/wal'");
    assertHidden(error);
    assert.match(`${error.detail}`, /ENOSPC/);
  }
});
