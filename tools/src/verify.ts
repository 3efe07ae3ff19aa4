/** The commands `check` and `verify`, which write nothing, and `fix`, which writes what it can. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { apiReports } from "./api-report.ts";
import { compareStep, type Document, writeStep } from "./documents.ts";
import { errorsDoc } from "./errors-doc.ts";
import { readFloors } from "./floors.ts";
import { packagesStep } from "./packages-step.ts";
import { paperMap, type Sections } from "./paper-map/paper-map.ts";
import { readProject } from "./project.ts";
import { programStep, runSteps, type Step } from "./steps.ts";
import { findTestFiles } from "./test-files.ts";
import { runTestFiles } from "./test-run.ts";
import { tidyStep } from "./tidy.ts";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");

const BIOME = "node_modules/@biomejs/biome/bin/biome";
const KNIP = "node_modules/knip/bin/knip.js";
const TSC = "node_modules/typescript/bin/tsc";

const types = programStep("types", ROOT, [TSC, "-b"], () => "tsc -b");

const biome = programStep(
  "biome",
  ROOT,
  [BIOME, "check", "--error-on-warnings", "--max-diagnostics=50"],
  (output) => /Checked \d+ files/.exec(output)?.[0] ?? "no count",
);

const knip = programStep(
  "knip",
  ROOT,
  [KNIP, "--no-config-hints"],
  () => "no unused file, export or dependency",
);

/** Runs the test files that use golden files. Can also update the golden files. */
function golden(isUpdate: boolean): Step {
  return {
    name: "golden",
    async run() {
      const users = new Set(
        readProject(ROOT)
          .filter((file) => /\bgolden\(/.test(file.text))
          .map((file) => file.path),
      );
      const files = findTestFiles(ROOT).filter((file) => users.has(file.source));
      const env = { UPDATE: isUpdate ? "1" : "" };
      const run = await runTestFiles(files, { live: false, env });
      const summary = `${files.length} test files, ${run.passed} passed, ${run.failed} failed`;
      const isOk = run.failed === 0 && run.fault === undefined;
      return { isOk, summary, details: [run.fault ?? "", ...run.output.split("\n")] };
    },
  };
}

const biomeFix = programStep("biome", ROOT, [BIOME, "check", "--write"], (output) => {
  return /Fixed \d+ files?/.exec(output)?.[0] ?? "nothing to fix";
});

const floors = readFloors(ROOT);
const sections = JSON.parse(
  readFileSync(path.join(ROOT, "tools", "sections.json"), "utf8"),
) as Sections;
const makePaperMap = (): Document => paperMap(readProject(ROOT), sections, floors.citations);
const makeErrorsDoc = (): Document => errorsDoc(readProject(ROOT), floors.errorCodes);
const makeApiReports = (): readonly Document[] => apiReports(ROOT);

const CHECK: readonly Step[] = [types, biome, tidyStep(ROOT, floors.tidyFiles), knip];
const VERIFY: readonly Step[] = [
  ...CHECK,
  golden(false),
  compareStep("paper-map", ROOT, makePaperMap),
  compareStep("errors", ROOT, makeErrorsDoc),
  compareStep("api", ROOT, makeApiReports),
  packagesStep(ROOT),
];
const FIX: readonly Step[] = [
  biomeFix,
  types,
  golden(true),
  writeStep("paper-map", ROOT, makePaperMap),
  writeStep("errors", ROOT, makeErrorsDoc),
  writeStep("api", ROOT, makeApiReports),
];

async function main(command: string): Promise<number> {
  const steps = stepsOf(command);
  if (steps === undefined) {
    console.error(`Unknown command ${JSON.stringify(command)}, expected check, verify or fix`);
    return 2;
  }
  const failed = await runSteps(steps, console.log);
  console.log(`${steps.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

function stepsOf(command: string): readonly Step[] | undefined {
  if (command === "fix") return FIX;
  const before = fingerprint();
  if (command === "check") return [...CHECK, unchangedTree(before)];
  if (command === "verify") return [...VERIFY, unchangedTree(before)];
  return undefined;
}

/** Fails if `check` or `verify` changed any file that git tracks. */
function unchangedTree(before: string | undefined): Step {
  return {
    name: "tree",
    run() {
      if (before === undefined) return { isOk: true, summary: "not a git clone", details: [] };
      const isOk = fingerprint() === before;
      return { isOk, summary: "nothing was written", details: ["the checks changed files"] };
    },
  };
}

function fingerprint(): string | undefined {
  if (!existsSync(path.join(ROOT, ".git"))) return undefined;
  const git = (...args: string[]): string =>
    execFileSync("git", args, { cwd: ROOT, encoding: "utf8", maxBuffer: 1 << 28 });
  const state = git("status", "--porcelain") + git("diff", "HEAD");
  return createHash("sha256").update(state).digest("hex");
}

process.exitCode = await main(process.argv[2] ?? "");
