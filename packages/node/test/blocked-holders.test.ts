/** Real processes that block while they hold a name, and the thread that renews for them. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  CertificateAuthority,
  eventually,
  freeMembers,
  Program,
  TEST_SECRET,
  tmpDir,
} from "@holdfast/testkit";
import { build } from "esbuild";
import { type Cluster, open, share } from "holdfast";
import { NO_LOG, PATIENT } from "./share-scene.ts";
import { userProject } from "./user-project.ts";

/** It blocks in the first lease of its process, until the file `go` exists. Then it just ends. */
const APP = `
import { existsSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, open, share } from "holdfast";

async function main() {
  const cluster = await { connect, open, share }[process.argv[2]](JSON.parse(process.argv[3]));
  await cluster.kv.get("ready", { timeoutMs: 60_000 });
  const task = async ({ signal }) => {
    for (const [id, address] of Object.entries(JSON.parse(process.argv[4]))) {
      await cluster.members.add(Number(id), address);
      const votes = (one) => one.id === Number(id) && one.part === "voter";
      while (!cluster.members.list().some(votes)) await sleep(100);
      // The thread learns of a new member at one of the lease's next checks.
      await sleep(3000);
    }
    writeSync(1, "blocks\\n");
    while (!existsSync("go")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    writeSync(1, signal.aborted ? "lost\\n" : "kept\\n");
  };
  await cluster.once("migrate", task, { ttlMs: Number(process.argv[5]) });
  await cluster.close();
}
void main();
`;

/**
 * On a starved machine, an election or the start of the thread can take longer than the default
 * TTL allows for (locks-13). This one leaves them about 15 s.
 */
const TTL_MS = 30_000;

/** Lets the application block beyond its TTL. `meanwhile` runs during that block. */
async function expectKept(
  t: TestContext,
  other: Pick<Cluster, "lock" | "once">,
  [cwd, way, options, added = {}]: readonly [string, string, object, added?: object],
  meanwhile: () => Promise<unknown> = async () => {},
): Promise<void> {
  const app = new Program(
    [
      process.execPath,
      "--disallow-code-generation-from-strings",
      "app.mjs",
      way,
      JSON.stringify(options),
      JSON.stringify(added),
      String(TTL_MS),
    ],
    { t, cwd },
  );
  await app.prints(/^blocks$/m);
  await meanwhile();
  await sleep(TTL_MS + 2000);
  // A blocked leader has been replaced by now, so the answer doesn't depend on an election.
  await assert.rejects(other.lock("migrate", { waitMs: 0 }), { reason: "busy" });
  writeFileSync(join(cwd, "go"), "");
  const { code, stdout } = await app.ended();
  assert.deepEqual([code, stdout], [0, "blocks\nkept\n"], app.output);
  assert.equal(await other.once("migrate", () => assert.fail("it runs again")), false);
}

function project(t: TestContext): string {
  return userProject(t, { "app.mjs": APP });
}

async function closedAfter<T extends Pick<Cluster, "close">>(
  t: TestContext,
  opened: Promise<T>,
): Promise<T> {
  const cluster = await opened;
  t.after(() => cluster.close());
  return cluster;
}

describe("locks-19 a blocked process keeps its name", { concurrency: true }, () => {
  test("as a worker, which keeps its note current and follows a new host", async (t) => {
    const dir = tmpDir(t);
    const first = await closedAfter(t, share({ dir, log: NO_LOG }));
    const second = await closedAfter(t, share({ dir, log: NO_LOG }));
    await expectKept(t, second, [project(t), "share", { dir }], async () => {
      const name = readdirSync(dir).find((one) => one.endsWith(".txt") && /worker/.test(one));
      const note = (): string => readFileSync(join(dir, name ?? assert.fail("no note")), "utf8");
      const before = note();
      await eventually("the note is written again", () => note() !== before);
      assert.equal(note().slice(31), before.slice(31));
      await first.close();
      await second.kv.get("ready", PATIENT);
    });
  });

  test("as a worker whose host ends, beside two other members", async (t) => {
    const [members, secret] = [await freeMembers(3), TEST_SECRET];
    const own = { id: 3, members, secret, dir: tmpDir(t) };
    const [host, other] = await Promise.all([
      closedAfter(t, share({ ...own, log: NO_LOG })),
      ...[1, 2].map((id) =>
        closedAfter(t, open({ id, members, secret, dir: tmpDir(t), log: NO_LOG })),
      ),
    ]);
    await host.kv.get("ready", PATIENT);
    await expectKept(t, other ?? assert.fail(), [project(t), "share", own], async () => {
      // By then the thread has a client, which follows that host.
      await sleep(3000);
      await host.close();
    });
  });

  test("as one of three members", async (t) => {
    const [members, secret] = [await freeMembers(3), TEST_SECRET];
    const [other] = await Promise.all(
      [1, 2].map((id) =>
        closedAfter(t, open({ id, members, secret, dir: tmpDir(t), log: NO_LOG })),
      ),
    );
    const own = { id: 3, members, secret, dir: tmpDir(t) };
    await expectKept(t, other ?? assert.fail(), [project(t), "open", own]);
  });

  test("as the only member of a cluster that then grows", async (t) => {
    const [members, secret, dir] = [await freeMembers(3), TEST_SECRET, tmpDir(t)];
    const { 1: address = "", ...added } = members;
    const founder = await open({ id: 1, members: { 1: address }, secret, dir, log: NO_LOG });
    await founder.kv.put("ready", "", PATIENT);
    await founder.close();
    const [other] = await Promise.all(
      [2, 3].map((id) =>
        closedAfter(t, open({ id, members, secret, dir: tmpDir(t), log: NO_LOG })),
      ),
    );
    const own = { id: 1, members, secret, dir };
    await expectKept(t, other ?? assert.fail(), [project(t), "open", own, added]);
  });

  test("as a client of a directory", async (t) => {
    const dir = tmpDir(t);
    const member = await closedAfter(t, open({ dir, log: NO_LOG }));
    await expectKept(t, member, [project(t), "connect", { dir }]);
  });

  test("as a client with TLS, in a minified bundle without other files", async (t) => {
    const tls = new CertificateAuthority(tmpDir(t)).sign("member");
    const member = await closedAfter(t, open({ dir: tmpDir(t), tls, log: NO_LOG }));
    const [empty, entryPoints] = [tmpDir(t), [join(project(t), "app.mjs")]];
    const options = { entryPoints, outfile: join(empty, "app.mjs"), format: "esm" } as const;
    await build({ ...options, bundle: true, minify: true, keepNames: true, platform: "node" });
    await expectKept(t, member, [empty, "connect", { members: [member.status().address], tls }]);
  });
});
