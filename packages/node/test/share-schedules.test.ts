/** Which worker runs a schedule, and the warning after a hot reload. */

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, freeMembers, Program, tmpDir } from "@holdfast/testkit";
import { connect, open, share } from "holdfast";
import { commandOf } from "../src/host/side-program.ts";
import { moduleUrl, start } from "./lock-processes.ts";
import { NO_LOG, PATIENT, SharedDirectory } from "./share-scene.ts";

const OFTEN = { everyMs: 300 };
const LATER = { nextRun: () => new Date("2100-01-01") };

/** On a slow machine a worker may miss an offer, so the tests wait for a series of runs. */
function runsIn(ran: readonly string[], name: string): Promise<void> {
  const from = ran.length;
  return eventually(`three runs in ${name}`, () =>
    ran.slice(from).join().includes([name, name, name].join()),
  );
}

test("schedules-8 runs leave the worker that runs the member, also after a takeover", async (t) => {
  const [directory, ran] = [new SharedDirectory(t), [] as string[]];
  const declaring = async (name: string) => {
    const worker = await directory.start(name);
    worker.schedule("dump", OFTEN, () => void ran.push(name));
    return worker;
  };
  const first = await declaring("first");
  await runsIn(ran, "first");
  await declaring("second");
  await runsIn(ran, "second");
  await first.close();
  await directory.untilHost("second");
  const third = await declaring("third");
  await runsIn(ran, "third");
  await third.close();
  await runsIn(ran, "second");
});

test("schedules-8 a task that works only beside the member is handed back less and less", async (t) => {
  const [directory, ran] = [new SharedDirectory(t), [] as string[]];
  const [host, other] = [await directory.start("host"), await directory.start("other")];
  host.schedule("dump", OFTEN, () => void ran.push("host"), { retryMs: 0 });
  const fail = (): never => assert.fail(`failure ${ran.push("other")}`);
  other.schedule("dump", OFTEN, fail, { retryMs: 0 });
  await eventually("the other worker has failed", () => ran.includes("other"));
  await runsIn(ran, "host");
});

test("schedules-8 a script that imports the service's schedules gets none of its runs", async (t) => {
  const [dir, ran] = [tmpDir(t), [] as string[]];
  await using service = await share({ dir, log: NO_LOG });
  service.schedule("charge", OFTEN, () => void ran.push("service"));
  await runsIn(ran, "service");
  const script = start(`
    const { share } = await import(${JSON.stringify(moduleUrl("index"))});
    const cluster = await share({ dir: ${JSON.stringify(dir)} });
    cluster.schedule("charge", { everyMs: 300 }, () => {});
    await cluster.schedules.list();
    console.log("declared");`);
  t.after(() => script.child.kill("SIGKILL"));
  await script.prints(/declared/);

  await runsIn(ran, "service");
  await runsIn(ran, "service");
});

/** Starts programs that declare one schedule on one directory, and print a line for each run. */
function programsWith(t: TestContext, options: object = {}) {
  const cwd = tmpDir(t);
  const code = `
    import { share } from ${JSON.stringify(moduleUrl("index"))};
    const cluster = await share({ dir: "data" });
    cluster.schedule("charge", { everyMs: 300 }, () => console.log("ran"), ${JSON.stringify(options)});
    await cluster.schedules.list();
    console.log("declared");`;
  return async (folder: string, ...args: readonly string[]): Promise<Program> => {
    mkdirSync(join(cwd, folder), { recursive: true });
    writeFileSync(join(cwd, folder, "index.mjs"), code);
    const program = new Program([process.execPath, join(folder, "index.mjs"), ...args], { t, cwd });
    await program.prints(/declared/);
    return program;
  };
}

test("schedules-8 so does a script in another folder, and a subcommand of the service", async (t) => {
  const started = programsWith(t);
  const service = await started("server");
  await service.prints(/ran/);
  await Promise.all([started("scripts"), started("server", "migrate")]);

  const runs = (): number => service.stdout.split("ran").length;
  const before = runs();
  await eventually("six runs in the service", () => runs() >= before + 6);
});

test("schedules-8 with a raised TTL, a worker with other arguments gets the runs", async (t) => {
  const started = programsWith(t, { ttlMs: 10_001 });
  await (await started("server", "--port=3001")).prints(/ran/);
  await (await started("server", "--port=3002")).prints(/(ran\n){3}/);
});

test("under pm2, the entry file is the one that pm2 names", () => {
  const inPm2 = (file: string, ...args: string[]): string =>
    commandOf(["node", "/pm2/lib/ProcessContainerFork.js", ...args], file);
  const service = inPm2("/app/web.js");
  assert.equal(service, commandOf(["node", "/app/web.js"]));
  assert.notEqual(service, inPm2("/app/import.js"));
  assert.notEqual(service, inPm2("/app/web.js", "migrate"));
  assert.notEqual(service, commandOf(["node", "/app/spawned.js"], "/app/web.js"));
});

test("the working directory has no part in which workers are alike", (t) => {
  const commandIn = (cwd: string, ...argv: string[]): string => {
    const mocked = t.mock.method(process, "cwd", () => cwd);
    const command = commandOf(["node", ...argv]);
    mocked.mock.restore();
    return command;
  };
  const service = commandIn("/app/web", "/app/web/index.js");
  assert.notEqual(service, commandIn("/app/migrate", "/app/migrate/index.js"));
  assert.equal(service, commandIn("/", "/app/web/index.js"));
  assert.notEqual(commandIn("/app", "/app"), commandIn("/app"), "node . is not node -e");
});

test("a schedule adds nothing to the global object, which test runners check for leaks", async (t) => {
  await using cluster = await open({ dir: tmpDir(t), log: NO_LOG });
  cluster.schedule("report", LATER, () => {});
  const ours = Reflect.ownKeys(globalThis).filter((key) => /holdfast/i.test(String(key)));
  assert.deepEqual(ours, []);
});

function warningsOf(t: TestContext) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => text.includes("schedule") && warnings.push(text);
  return { warnings, options: { dir: tmpDir(t), log: { ...NO_LOG, warn } } };
}

const before = (): string => "before the edit";
const after = (): string => "after the edit";

test("a handle warns of different code in one that had the schedule before it was opened", async (t) => {
  for (const kind of ["share", "open", "connect"]) {
    const { warnings, options } = warningsOf(t);
    const members = await freeMembers(1);
    await using first = await (kind === "share" ? share : open)({ ...options, members });
    const again = () =>
      kind === "connect"
        ? connect({ members: Object.values(members), log: options.log })
        : share({ ...options, members });
    await using old = kind === "connect" ? await again() : first;
    old.schedule("report", LATER, before);
    await using reloaded = await again();
    reloaded.schedule("report", LATER, after);
    // A test of two workers opens both first, and either of them may declare first.
    old.schedule("of a test", LATER, before);
    for (const name of ["of a test", "reversed"]) reloaded.schedule(name, LATER, after);
    old.schedule("reversed", LATER, before);
    await reloaded.close();
    await old.close();
    assert.equal(warnings.length, 1, kind);
    assert.match(`${warnings}`, /schedule "report" with different code .* restart the process$/);
  }
});

test("the same code, an ended schedule and another directory get none", async (t) => {
  const { warnings, options } = warningsOf(t);
  const withSame = async () => {
    const one = await share(options);
    one.schedule("same", LATER, () => one.kv.put("a", "", PATIENT));
    return one;
  };
  const [first, closed, stop] = [await withSame(), await withSame(), new AbortController()];
  first.schedule("ended", LATER, before, { signal: stop.signal });
  closed.schedule("closed", LATER, before);
  const second = await withSame();
  stop.abort();
  await closed.close();
  for (const name of ["ended", "closed"]) second.schedule(name, LATER, after);
  await using elsewhere = await open({ ...options, dir: tmpDir(t) });
  elsewhere.schedule("same", LATER, after);
  for (const one of [first, second, elsewhere]) await one.close();
  assert.deepEqual(warnings, []);
});
