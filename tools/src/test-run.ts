/** Runs test files in a process of their own, and reports how that went. */

import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import type { Queue } from "./run-files.ts";
import { isComputing, programOf, type TestFile, testProcesses } from "./test-processes.ts";
import { PROGRESS_DIR, watchProgress } from "./test-progress.ts";
import type { TestCounts } from "./test-reporter.ts";

export interface TestRun extends TestCounts {
  readonly ms: number;
  /** What went wrong apart from failed tests; undefined if nothing did. */
  readonly fault: string | undefined;
  /** What the tests printed; empty if `live`. */
  readonly output: string;
}

export interface TestRunOptions {
  /** Shows the output of the tests while they run instead of collecting it. */
  readonly live: boolean;
  /** A test that takes longer hangs, and ends the run. Default: 10 minutes. */
  readonly hangMs?: number;
  readonly env?: Readonly<Record<string, string>>;
  /** Makes what the tests need in a folder that is removed after them. Returns more of `env`. */
  readonly prepare?: (dir: string) => Promise<Readonly<Record<string, string>>>;
}

const RUNNER = fileURLToPath(new URL("./run-files.js", import.meta.url));
const PRELOADED = new URL("./without-promise-hooks.js", import.meta.url).href;
const HANG_MS = 10 * 60_000;
/**
 * Test processes that run at once on each core. Those that compute have a queue of their own, so
 * that they use the time in which the others wait for programs, sockets and timers.
 */
const PER_CORE = { waiting: 2, computing: 1 };
/**
 * Most test code runs too briefly for much inlining to pay off, and no core is free for parallel
 * garbage collection. These flags help `npm test` to stay at about two minutes.
 */
const V8_FLAGS = [
  "--single-threaded-gc",
  "--min-semi-space-size=16",
  "--initial-old-space-size=256",
  "--max-inlined-bytecode-size=100",
  "--max-inlined-bytecode-size-cumulative=200",
];
const NOTHING: TestCounts = {
  passed: 0,
  failed: 0,
  skips: [],
  emptyFiles: [],
  testedFiles: [],
  slowest: [],
};

/** Rejects if a file isn't compiled. */
export async function runTestFiles(
  files: readonly TestFile[],
  options: TestRunOptions,
): Promise<TestRun> {
  for (const { source, built } of files) {
    if (!existsSync(built)) throw new Error(`${source} was not built, expected ${built}`);
  }
  const scratch = mkdtempSync(path.join(os.tmpdir(), "holdfast-test-"));
  try {
    const report = path.join(scratch, "counts.json");
    const processes = testProcesses(files);
    const queues = queuesOf(processes, scratch);
    const began = performance.now();
    const env = { ...options.env, ...(await options.prepare?.(path.join(scratch, "prepared"))) };
    const progress = mkdtempSync(path.join(scratch, "progress-"));
    const end = await runNode(nodeArguments(queues, report), progress, { ...options, env });
    const counts = readCounts(report);
    const ms = performance.now() - began;
    const emptyFiles = [...counts.emptyFiles, ...untested(processes, counts)];
    const fault = faultOf(end, { ...counts, emptyFiles });
    return { ...counts, emptyFiles, ms, fault, output: end.output };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** The files that had no test in a process that they shared. */
function untested(
  processes: readonly (readonly TestFile[])[],
  { testedFiles }: TestCounts,
): readonly string[] {
  const shared = processes.filter((files) => files.length > 1).flat();
  return shared
    .filter(({ built }) => !testedFiles.includes(realpathSync(built)))
    .map(({ source }) => source);
}

function queuesOf(processes: readonly (readonly TestFile[])[], scratch: string): readonly Queue[] {
  const queues = [false, true].map((computes) => ({
    files: processes
      .filter((files) => isComputing(files) === computes)
      .map((files) => programOf(files, scratch)),
    concurrency: (computes ? PER_CORE.computing : PER_CORE.waiting) * os.availableParallelism(),
  }));
  return queues.filter(({ files }) => files.length > 0);
}

function nodeArguments(queues: readonly Queue[], report: string): readonly string[] {
  // Node passes its own options on to the processes of the test files.
  return [...V8_FLAGS, "--import", PRELOADED, RUNNER, report, JSON.stringify(queues)];
}

interface End {
  readonly exit: number | string;
  /** Says which test hung, if one did. */
  readonly hang: string | undefined;
  readonly output: string;
}

async function runNode(
  args: readonly string[],
  progress: string,
  options: TestRunOptions,
): Promise<End> {
  const stdout = options.live ? "inherit" : "pipe";
  // In a new process group, so that processes started by tests can be killed too.
  const child = spawn(process.execPath, args, {
    stdio: ["ignore", stdout, stdout],
    detached: process.platform !== "win32",
    env: { ...childEnv(options), [PROGRESS_DIR]: progress },
  });
  const output: Buffer[] = [];
  child.stdout?.on("data", (chunk: Buffer) => output.push(chunk));
  child.stderr?.on("data", (chunk: Buffer) => output.push(chunk));
  const { hangMs = HANG_MS } = options;
  let hang: string | undefined;
  const stopWatching = watchProgress(progress, hangMs, (place) => {
    hang = `no progress for ${hangMs / 1000} s in ${place}`;
    killGroup(child.pid);
  });
  const onSignal = (signal: NodeJS.Signals): void => {
    killGroup(child.pid);
    process.exit(signal === "SIGINT" ? 130 : 143);
  };
  process.once("SIGINT", onSignal);
  process.once("SIGTERM", onSignal);
  const exit = await new Promise<number | string>((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("close", (code, signal) => resolve(code ?? signal ?? "no exit code"));
  });
  stopWatching();
  process.off("SIGINT", onSignal);
  process.off("SIGTERM", onSignal);
  killGroup(child.pid);
  return { exit, hang, output: Buffer.concat(output).toString("utf8") };
}

function childEnv(options: TestRunOptions): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = { ...process.env, ...options.env };
  // Node sets this inside of tests. A test runner that finds it set runs nothing.
  delete env["NODE_TEST_CONTEXT"];
  // No test needs the machine's certificates, and reading them triples the time of Node's start.
  delete env["NODE_EXTRA_CA_CERTS"];
  // The test kit sets its own secret.
  delete env["HOLDFAST_SECRET"];
  return env;
}

function killGroup(pid: number | undefined): void {
  if (pid === undefined) return;
  try {
    process.kill(process.platform === "win32" ? pid : -pid, "SIGKILL");
  } catch {
    // The group has already ended, as usual after a run.
  }
}

function readCounts(report: string): TestCounts {
  try {
    return JSON.parse(readFileSync(report, "utf8")) as TestCounts;
  } catch {
    // The test runner died early, which `faultOf` reports.
    return NOTHING;
  }
}

function faultOf(end: End, counts: TestCounts): string | undefined {
  if (end.hang !== undefined) return end.hang;
  if (counts.emptyFiles.length > 0) {
    return `no test in ${counts.emptyFiles.map((file) => path.basename(file)).join(", ")}`;
  }
  if (end.exit !== 0 && counts.failed === 0) return `the test runner exited with ${end.exit}`;
  if (end.exit === 0 && counts.passed === 0) return "no test ran";
  return undefined;
}
