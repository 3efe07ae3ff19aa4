/** Runs test files in a process of their own, and reports how that went. */

import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import type { TestFile } from "./test-files.ts";
import { programOf, testProcesses } from "./test-processes.ts";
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
  /** Time limit for the whole run, which is killed then. */
  readonly limitMs: number;
  readonly env?: Readonly<Record<string, string>>;
  /** Makes what the tests need in a folder that is removed after them. Returns more of `env`. */
  readonly prepare?: (dir: string) => Promise<Readonly<Record<string, string>>>;
}

const RUNNER = fileURLToPath(new URL("./run-files.js", import.meta.url));
const PRELOADED = new URL("./without-promise-hooks.js", import.meta.url).href;
/**
 * Test files that run at once on each core: many of them wait for processes, sockets and timers.
 */
const FILES_PER_CORE = 2;
/**
 * Most test code runs too briefly for much inlining to pay off, and no core is free for parallel
 * garbage collection.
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
  skipped: 0,
  emptyFiles: [],
  testedFiles: [],
  slowest: [],
};

export async function runTestFiles(
  files: readonly TestFile[],
  options: TestRunOptions,
): Promise<TestRun> {
  const scratch = mkdtempSync(path.join(os.tmpdir(), "holdfast-test-"));
  try {
    const report = path.join(scratch, "counts.json");
    const processes = testProcesses(files);
    const programs = processes.map((shared) => programOf(shared, scratch));
    const began = performance.now();
    const env = { ...options.env, ...(await options.prepare?.(path.join(scratch, "prepared"))) };
    const end = await runNode(nodeArguments(programs, report), { ...options, env });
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
  const isTested = ({ source, built }: TestFile): boolean =>
    testedFiles.some((file) => file === built || file.replaceAll("\\", "/").endsWith(`/${source}`));
  return shared.filter((file) => !isTested(file)).map(({ source }) => source);
}

function nodeArguments(programs: readonly string[], report: string): readonly string[] {
  const atOnce = FILES_PER_CORE * os.availableParallelism();
  // Node passes its own options on to the processes of the test files.
  const options = [...V8_FLAGS, "--enable-source-maps", "--import", PRELOADED];
  return [...options, RUNNER, report, `${atOnce}`, ...programs];
}

interface End {
  readonly exit: number | string;
  readonly isOverTime: boolean;
  readonly output: string;
}

async function runNode(args: readonly string[], options: TestRunOptions): Promise<End> {
  const stdout = options.live ? "inherit" : "pipe";
  // In a new process group, so that processes started by tests can be killed too.
  const child = spawn(process.execPath, args, {
    stdio: ["ignore", stdout, stdout],
    detached: process.platform !== "win32",
    env: childEnv(options),
  });
  const output: Buffer[] = [];
  child.stdout?.on("data", (chunk: Buffer) => output.push(chunk));
  child.stderr?.on("data", (chunk: Buffer) => output.push(chunk));
  let isOverTime = false;
  const limit = setTimeout(() => {
    isOverTime = true;
    killGroup(child.pid);
  }, options.limitMs);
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
  clearTimeout(limit);
  process.off("SIGINT", onSignal);
  process.off("SIGTERM", onSignal);
  killGroup(child.pid);
  return { exit, isOverTime, output: Buffer.concat(output).toString("utf8") };
}

function childEnv(options: TestRunOptions): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = { ...process.env, ...options.env };
  // Node sets this inside of tests. A test runner that finds it set runs nothing.
  delete env["NODE_TEST_CONTEXT"];
  // No test needs the machine's certificates, and reading them triples the time of Node's start.
  delete env["NODE_EXTRA_CA_CERTS"];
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
  if (end.isOverTime) return "the run was killed at its time limit";
  if (counts.emptyFiles.length > 0) {
    return `no test in ${counts.emptyFiles.map((file) => path.basename(file)).join(", ")}`;
  }
  if (end.exit !== 0 && counts.failed === 0) return `the test runner exited with ${end.exit}`;
  if (end.exit === 0 && counts.passed === 0) return "no test ran";
  return undefined;
}
