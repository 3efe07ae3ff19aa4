/** `npm run release` resumes, repeats and reports its steps. Small programs stand in for them. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { PLANTED_BUGS } from "@holdfast/campaign/bugs/catalogue";
import { nodeEval, Program, tmpDir } from "@holdfast/testkit";
import { WORKING_TREE } from "../src/checkout.ts";
import { Journal } from "../src/release/journal.ts";
import { cleanCommit, selectRows } from "../src/release/release.ts";
import { releaseRows } from "../src/release/rows.ts";
import { type Row, type Run, runRows, type Step } from "../src/release/steps.ts";
import { standingOf, tableOf } from "../src/release/table.ts";

function stepOf(name: string, code = ""): Step {
  return { name, args: ["--eval", `${code};`] };
}

function rowOf(...steps: Step[]): Row {
  return { name: "row", unit: "runs", lane: "simulated", steps };
}

/** Each call reads the journal again, as a new start of the command does. */
function setUp(t: TestContext) {
  const dir = tmpDir(t);
  const file = join(dir, "journal");
  const run = async (row: Row, changes: Partial<Run> = {}): Promise<number> => {
    const lines: string[] = [];
    const defaults = { dir, commit: "one", workers: 2, keepsPassed: false, checkCommit() {} };
    await runRows([row], {
      ...defaults,
      journal: new Journal(file),
      print: (line) => lines.push(line),
      ...changes,
    });
    return lines.length - 1;
  };
  const table = (row: Row): string =>
    tableOf([standingOf(row, new Journal(file))]).replaceAll(/ +/g, " ");
  return { dir, file, run, table };
}

test("a release resumes after a torn line, and repeats its steps on another commit", async (t) => {
  const { file, run, table } = setUp(t);
  const row = rowOf(stepOf("a"), stepOf("b"));
  await run(rowOf(stepOf("a")));
  appendFileSync(file, '\n{"step":"b","com');
  assert.match(table(row), /\| one \| 1 of 2 steps not run \|$/);
  assert.equal(await run(row), 1);
  assert.equal(await run(row), 0);
  assert.equal(await run(row, { commit: "two" }), 2);
  assert.match(table(row), /\| row \| 2 runs \| 0 \| \d+ \| two \| passed \|$/);
});

test("after a fix, --keep repeats only what has failed, and the table names both commits", async (t) => {
  const { run, table } = setUp(t);
  const fixed = rowOf(stepOf("a"), stepOf("b"));
  await run(rowOf(stepOf("a"), stepOf("b", "process.exit(1)")));
  assert.match(table(fixed), /^Failed: b\n.*\| 1 runs \| 1 \| \d+ \| one \| FAILED \|$/s);
  assert.equal(await run(fixed, { commit: "two", keepsPassed: true }), 1);
  assert.match(table(fixed), /\| one, two \| passed \|$/);
});

test("the progress that a step has made on another commit counts only with --keep", async (t) => {
  const { dir, run, table } = setUp(t);
  const progressFile = join(dir, "progress");
  const adding = (text: string, exit: number): Row => {
    const code = `fs.appendFileSync(${JSON.stringify(progressFile)}, "${text}")`;
    return rowOf({ ...stepOf("a", `${code}; process.exit(${exit})`), progressFile });
  };
  await run(adding("a", 1));
  await run(adding("b", 1));
  await run(adding("c", 0), { commit: "two", keepsPassed: true });
  assert.equal(readFileSync(progressFile, "utf8"), "abc");
  assert.match(table(adding("", 0)), /\| one, two \| passed \|$/);
  await run(adding("d", 0), { commit: "two" });
  assert.equal(readFileSync(progressFile, "utf8"), "d");
  assert.match(table(adding("", 0)), /\| two \| passed \|$/);
});

test("a step without its counts fails, and the table shows a retry on the same commit", async (t) => {
  const { run, table } = setUp(t);
  await run(rowOf({ ...stepOf("a"), count: () => assert.fail("no counts") }));
  await run(rowOf(stepOf("a")));
  assert.match(table(rowOf(stepOf("a"))), /^Failed: a\n.*\| passed on a retry \|$/s);
});

test("a row fails for a mark that none of its steps has reached", async (t) => {
  const { run, table } = setUp(t);
  const steps = ["a", "b"].map((name) => ({
    ...stepOf(name),
    count: () => ({ passed: 1, failed: 0, missed: [name, "rare"] }),
  }));
  const row = { ...rowOf(...steps), demandsMarks: true };
  await run(row);
  assert.match(table(row), /^Never reached in row: rare\n\n.*\| FAILED \|$/s);
});

test("a step doesn't count if the checkout has changed meanwhile", async (t) => {
  const { run, table } = setUp(t);
  const cwd = tmpDir(t);
  execFileSync("git", ["init", "--quiet"], { cwd });
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  execFileSync("git", [...author, "commit", "--allow-empty", "--no-gpg-sign", "-m", "One"], {
    cwd,
  });
  mkdirSync(join(cwd, "tests/campaign"), { recursive: true });
  writeFileSync(join(cwd, "tests/campaign/bug-seeds.txt"), "");
  assert.match(cleanCommit(cwd), /^\w{8}$/);
  const row = rowOf(stepOf("a", `fs.writeFileSync(${JSON.stringify(join(cwd, "edit.ts"))}, "")`));
  await assert.rejects(run(row, { checkCommit: () => cleanCommit(cwd) }), /edit\.ts differs/);
  assert.match(table(row), /not run/);
});

test("a step ends when the release gets SIGKILL", async (t) => {
  const dir = tmpDir(t);
  const path = join(dir, "socket");
  const server = createServer().listen(path);
  t.after(() => server.close());
  const row = rowOf(stepOf("a", `net.connect(${JSON.stringify(path)}).resume()`));
  const code = `import { runRows } from "${new URL("../src/release/steps.js", import.meta.url)}";
    const journal = { of: () => [] };
    const run = { dir: process.argv[1], commit: "one", workers: 1, journal, print() {} };
    await runRows([${JSON.stringify(row)}], run);`;
  const release = new Program(nodeEval(code, dir), { t });
  const [socket] = await once(server, "connection");
  await Promise.all([once(socket.resume(), "close"), release.kill("SIGKILL")]);
});

test("the steps have every planted bug once, and all the seeds", () => {
  const rows = releaseRows({ from: 1, count: 10_000, dir: "" });
  const valuesOf = (flag: string, some: readonly Row[]): string[] =>
    some.flatMap(({ steps }) =>
      steps.flatMap(({ args }) => args[args.indexOf(flag) + 1]?.split(",") ?? []),
    );
  assert.deepEqual(
    valuesOf("--bug", selectRows(rows, ["bugs"])).sort(),
    PLANTED_BUGS.map(({ name }) => name).sort(),
  );
  const counts = valuesOf(
    "--seeds",
    rows.filter(({ demandsMarks }) => demandsMarks),
  );
  assert.equal(
    counts.reduce((sum, count) => sum + Number(count), 0),
    10_000,
  );
  // A step would skip the seeds that another step has recorded in the same file.
  const files = rows.flatMap(({ steps }) => steps.flatMap((step) => step.progressFile ?? []));
  assert.equal(new Set(files).size, files.length);
  assert.deepEqual(
    selectRows(rows, ["store"]).map(({ name }) => name),
    ["seeds/store", "bugs/store"],
  );
  assert.throws(() => selectRows(rows, ["sok"]), /PART is one of .*soak, got sok/);
});

test("each kept seed is a step of its own, and the step of a seed runs it", async (t) => {
  const { dir, run, table } = setUp(t);
  const [kept = assert.fail()] = selectRows(releaseRows({ from: 1, count: 1, dir }), ["kept"]);
  const listed = readFileSync(join(WORKING_TREE, "tests/campaign/kept-seeds.txt"), "utf8");
  const seeds = listed.match(/^(sim|lab) /gm) ?? assert.fail("No seed is kept");
  assert.equal(new Set(kept.steps.map(({ name }) => name)).size, seeds.length);
  const row = { ...kept, steps: kept.steps.slice(-1) };
  await run(row);
  assert.match(table(row), /\| seeds\/kept \| 1 seeds \| 0 .* passed \|$/);
});

test("a real campaign is counted", async (t) => {
  const { dir, run, table } = setUp(t);
  const [row = assert.fail()] = releaseRows({ from: 1, count: 1, dir });
  await run(row);
  assert.match(table(row), /\| seeds\/replicas \| 1 seeds \| 0 .* passed, with only 1 of 2,000 /);
});

test("the table says which rows have fewer seeds than a release demands", (t) => {
  const { dir, table } = setUp(t);
  const shortRows = (count: number): string[] =>
    releaseRows({ from: 1, count, dir })
      .map(table)
      .flatMap((text) => /, with (only .*) \|$/.exec(text)?.[1] ?? []);
  assert.deepEqual(shortRows(10_000), []);
  assert.deepEqual(shortRows(5000), [
    ...Array(5).fill("only 1,000 of 2,000 seeds and no check of marks"),
    "only 20 of 40 seeds for each recipe",
  ]);
});
