/** The test runner counts tests correctly, and fails if nothing ran. */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { floorFault, readFloors } from "../src/floors.ts";
import { withSourcePlaces } from "../src/source-places.ts";
import { projectsFor, startsPrograms, watchSources } from "../src/test-build.ts";
import { findTestFiles, selectTestFiles, tiersOf } from "../src/test-files.ts";
import { SHARING, type TestFile, testProcesses } from "../src/test-processes.ts";
import { watchProgress } from "../src/test-progress.ts";
import { runTestFiles, type TestRun } from "../src/test-run.ts";
import { describeSkips, skipFault } from "../src/test-skips.ts";

const REPOSITORY = new URL("../../../", import.meta.url);
const HEAD = `import { after, test, describe } from "node:test";\n`;

let root = "";

beforeEach(() => {
  root = mkdtempSync(path.join(os.tmpdir(), "holdfast-runner-"));
});

afterEach(() => {
  rmSync(root, { recursive: true, force: true });
});

describe("findTestFiles", () => {
  test("findTestFiles ignores files in dist whose source is gone", () => {
    put("packages/a/test/deep/one.test.ts", "");
    put("packages/a/dist/test/deep/one.test.js", "");
    put("packages/a/dist/test/gone.test.js", "");
    put("packages/a/test/scene.ts", "");
    put("tools/test/two.test.ts", "");
    put("tools/dist/test/two.test.js", "");
    const sources = findTestFiles(root).map((file) => file.source);
    assert.deepEqual(sources, ["packages/a/test/deep/one.test.ts", "tools/test/two.test.ts"]);
  });

  test("a test that isn't compiled fails the run", async () => {
    put("packages/a/test/one.test.ts", "");
    const run = runTestFiles(findTestFiles(root), { live: false });
    await assert.rejects(run, /packages\/a\/test\/one\.test\.ts was not built/);
  });

  test("selectTestFiles selects the files with one of the fragments in their path", () => {
    const files = ["packages/raft/test/log.test.ts", "packages/virtual/test/disk.test.ts"].map(
      (source) => ({ source, built: "" }),
    );
    assert.deepEqual(selectTestFiles(files, []), files);
    assert.deepEqual(selectTestFiles(files, ["raft"]), [files[0]]);
    assert.deepEqual(selectTestFiles(files, ["log", "disk"]), files);
    assert.deepEqual(selectTestFiles(files, ["nothing"]), []);
  });

  test("listed files are slow or long and keep their order, the quick ones alternate between halves", () => {
    const files = ["a/1", "a/2", "a/3", "b/1", "b/2", "b/3", "c/1", "d/1"].map((source) => ({
      source,
      built: "",
    }));
    put("tools/slow-tests.txt", "# longest first\nc/1\n\na/3 # waits\nc/1\n");
    put("tools/long-tests.txt", "d/1\n");
    const { quick, slow, long } = tiersOf(root, files);
    assert.deepEqual(long, files.slice(-1));
    assert.deepEqual(
      slow.map(({ source }) => source),
      ["c/1", "a/3"],
    );
    assert.deepEqual(
      quick.map(({ source }) => source),
      ["a/1", "b/2", "a/2", "b/3", "b/1"],
    );
  });

  test("tiersOf throws if the list names a file that doesn't exist", () => {
    put("tools/slow-tests.txt", "a/gone.test.ts\n");
    assert.throws(() => tiersOf(root, []), /names a\/gone\.test\.ts, which isn't a test file/);
  });

  test("tiersOf throws if both lists name a file", () => {
    for (const tier of ["slow", "long"]) put(`tools/${tier}-tests.txt`, "a/1\n");
    assert.throws(() => tiersOf(root, [{ source: "a/1", built: "" }]), /as slow and as long/);
  });
});

test("the tests of the core need few projects, and tests that start programs need the product", () => {
  const repository = fileURLToPath(REPOSITORY);
  const filesOf = (word: string) => selectTestFiles(findTestFiles(repository), [word]);
  assert.equal(startsPrograms(filesOf("packages/raft")), false);
  assert.equal(startsPrograms(filesOf("packages/library")), false);
  assert.deepEqual(projectsFor(repository, filesOf("packages/raft")).toSorted(), [
    ...["explorer", "kv", "raft", "raft/test", "replica"].map((name) => `packages/${name}`),
    "tests/testkit",
  ]);
  const projects = projectsFor(repository, filesOf("node/test/examples"));
  const wanted = ["packages/node/test", "packages/cli", "examples"];
  assert.deepEqual(
    [...wanted, "packages/cli/test", "bench"].filter((one) => projects.includes(one)),
    wanted,
  );
});

test("a source that changes in a nested folder is noticed", async (t) => {
  put("a/src/deep/one.ts", "");
  const sources = watchSources(root, ["a"]);
  t.after(sources.close);
  // Node 20 starts to watch a nested folder some time after the call.
  const editor = setInterval(() => put("a/src/deep/one.ts", "changed"), 300);
  assert.equal(await sources.changed, undefined);
  clearInterval(editor);
});

test("a tier that passes its floor fails once it has lost a twentieth", () => {
  const floors = { ...readFloors(fileURLToPath(REPOSITORY)), quickTests: 950, slowTests: 10 };
  assert.equal(
    floorFault(floors, "quick", 949, true),
    "949 quick tests ran, expected at least 950",
  );
  assert.equal(floorFault(floors, "quick", 950, true), undefined);
  assert.equal(floorFault(floors, "quick", 999, true), undefined);
  assert.match(floorFault(floors, "quick", 1000, true) ?? "", /raise quickTests in \S+ to 990$/);
  assert.equal(floorFault(floors, "slow", 10, true), undefined);
  assert.match(floorFault(floors, "slow", 9, true) ?? "", /at least 10$/);
  assert.equal(floorFault(floors, "quick", 1000, false), undefined);
});

test("skips are described in one line, and are a fault only in CI", () => {
  const skips = ["no curl", "no unshare:\nnot permitted\n", "no curl"];
  assert.equal(describeSkips(skips), "no curl (2 tests); no unshare: not permitted (1 test)");
  assert.equal(skipFault(skips, {}), undefined);
  assert.equal(skipFault([], { CI: "true" }), undefined);
  assert.match(skipFault(skips, { CI: "true" }) ?? "", /^CI may skip nothing: no curl /);
  const env = { CI: "true", HOLDFAST_TEST_MAY_SKIP: "no curl" };
  assert.match(skipFault(skips, env) ?? "", /^CI may skip nothing: no unshare/);
  assert.equal(skipFault(["no curl"], env), undefined);
});

test("files that share a process have no hooks outside of a describe", () => {
  const shared = testProcesses(findTestFiles(fileURLToPath(REPOSITORY))).filter(
    (files) => files.length > 1,
  );
  assert.ok(shared.length > 5);
  for (const { source } of shared.flat()) {
    const text = readFileSync(new URL(source, REPOSITORY), "utf8");
    assert.doesNotMatch(text, /^(after|before)(Each)?\(/m, source);
  }
});

test("each pattern of a shared process matches a test file", () => {
  const sources = findTestFiles(fileURLToPath(REPOSITORY)).map(({ source }) => source);
  const unused = SHARING.flat().filter((pattern) => !sources.some((one) => pattern.test(one)));
  assert.deepEqual(unused, []);
});

describe("runTestFiles", () => {
  test("runTestFiles counts tests and skips, not suites", async () => {
    const run = await runOne(
      `describe("s", () => { test("a", () => {}); test("b", () => {}); });
       test("c", async (t) => { await t.test("d", () => {}); });
       test("e", (t) => t.skip("not here"));`,
    );
    assert.deepEqual(countsOf(run), { passed: 4, failed: 0, skipped: 1 });
    assert.equal(run.fault, undefined);
  });

  test("runTestFiles gives the reason of each skip, also of a suite, or else the name", async () => {
    const run = await runOne(
      `test("a", (t) => t.skip("no curl")); test("b", { skip: true }, () => {});
       describe("s", { skip: "no mkfifo" }, () => { test("c", () => {}); });`,
    );
    assert.deepEqual(run.skips, ["no curl", "b", "no mkfifo"]);
  });

  test("runTestFiles counts a failed test once and returns its output", async () => {
    const run = await runOne(
      `describe("s", () => { test("works", () => {});
       test("breaks", () => { throw new Error("on purpose"); }); });`,
    );
    assert.deepEqual(countsOf(run), { passed: 1, failed: 1, skipped: 0 });
    assert.match(run.output, /on purpose/);
  });

  test("runTestFiles reports a file without tests, and one that exits before its tests", async () => {
    const empty = await runOne("");
    assert.equal(empty.fault, "no test in one.test.js");
    const exited = await runOne(`process.exit(0); test("never", () => {});`);
    assert.equal(exited.fault, "no test in one.test.js");
  });

  test("runTestFiles names a file without tests even if it shares its process", async () => {
    put("package.json", `{ "type": "module" }`);
    const files = ["one", "two", "three"].map((name): TestFile => {
      const body = name === "two" ? "" : `test("a", () => {}); test("b", () => {});`;
      const built = put(`packages/raft/dist/test/${name}.test.js`, HEAD + body);
      return { source: `packages/raft/test/${name}.test.ts`, built };
    });
    assert.deepEqual(testProcesses(files), [files]);
    const run = await runTestFiles(files, { live: false });
    assert.deepEqual(countsOf(run), { passed: 4, failed: 0, skipped: 0 });
    assert.equal(run.fault, "no test in two.test.ts");
  });

  test("runTestFiles runs a file that computes beside all that wait, at a lower priority", async () => {
    put("package.json", `{ "type": "module" }`);
    const head = `${HEAD}import fs from "node:fs"; import os from "node:os";`;
    const mark = path.join(root, "priority");
    const waits = `test("waits", async () => {
      while (!fs.existsSync(${JSON.stringify(mark)})) await new Promise((go) => setTimeout(go, 20));
    });`;
    const computes = `test("computes", () => {
      fs.writeFileSync(${JSON.stringify(mark)}, String(os.getPriority()));
      throw new Error("on purpose");
    });`;
    const count = 2 * os.availableParallelism();
    const files = Array.from({ length: count }, (_, nth) => ({
      source: `${nth}.test.ts`,
      built: put(`${nth}.test.js`, head + waits),
    }));
    files.push({ source: "packages/raft/test/a.test.ts", built: put("a.js", head + computes) });

    const run = await runTestFiles(files, { live: false, hangMs: 120_000 });

    assert.deepEqual(countsOf(run), { passed: count, failed: 1, skipped: 0 });
    assert.match(run.output, /on purpose/);
    assert.ok(Number(readFileSync(mark, "utf8")) > Math.min(18, os.getPriority()));
  });

  test("runTestFiles reports a run in which all tests were skipped", async () => {
    const run = await runOne(`test("a", { skip: true }, () => {});`);
    assert.equal(run.fault, "no test ran");
  });

  test("runTestFiles counts a file that fails to load as a failed test", async () => {
    const run = await runOne(`throw new Error("at load");`);
    assert.deepEqual(countsOf(run), { passed: 0, failed: 1, skipped: 0 });
  });

  test("runTestFiles counts a suite whose body or hook throws, even if its tests pass", async () => {
    const body = `describe("s", () => { throw new Error("x"); });`;
    const hook = `describe("s", () => { after(() => { throw new Error("x"); }); test("b", () => {}); });`;
    const run = await runOne(`test("a", () => {}); ${body} ${hook}`);
    assert.deepEqual(countsOf(run), { passed: 2, failed: 2, skipped: 0 });
  });

  test("runTestFiles ends a test that hangs, and names it", async () => {
    const body = `test("a", () => {}); test("spins", () => { for (;;); });`;
    // On a slow machine, a short limit is over before the test begins.
    for (let hangMs = 500; ; hangMs *= 2) {
      const { fault = "" } = await runOne(body, { hangMs });
      assert.match(fault, /^no progress for [\d.]+ s in one\.test\.js/);
      if (fault.endsWith(', at "spins"')) return;
      assert.ok(hangMs < 30_000, fault);
    }
  });
});

test("a stack trace is shown with the places in the sources", () => {
  const { stack = "" } = new Error("on this line");
  const [, file = "", line] = /\((.*\.ts):(\d+):\d+\)/.exec(withSourcePlaces(stack)) ?? [];
  assert.match(readFileSync(file, "utf8").split("\n")[Number(line) - 1] ?? "", /on this line/);
});

test("the time limit is for each test, not for all", (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const hangs: string[] = [];
  t.after(watchProgress(root, 1000, (place) => hangs.push(place)));
  for (let nth = 0; nth < 10; nth++) {
    put(`${process.pid}`, `${nth} test ${nth}\n`);
    t.mock.timers.tick(900);
  }
  assert.deepEqual([...hangs], []);
  t.mock.timers.tick(200);
  assert.deepEqual(hangs, ["test 9"]);
});

function put(name: string, text: string): string {
  const file = path.join(root, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

async function runOne(body: string, limit: { hangMs?: number } = {}): Promise<TestRun> {
  put("package.json", `{ "type": "module" }`);
  const built = put("one.test.js", HEAD + body);
  const files: readonly TestFile[] = [{ source: "one.test.ts", built }];
  return await runTestFiles(files, { live: false, ...limit });
}

function countsOf(run: TestRun): Record<"passed" | "failed" | "skipped", number> {
  return { passed: run.passed, failed: run.failed, skipped: run.skips.length };
}
