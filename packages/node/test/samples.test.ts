/**
 * Compiles and runs the samples for users of `holdfast`: those in the comments of its public API,
 * in the READMEs and in the guides, also those of earlier releases. `sample-scene.ts` has what they
 * take for granted.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execPath } from "node:process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { INSTALLED } from "@holdfast/testkit";
import * as holdfast from "holdfast";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));
const HELPERS = ["sample-scene.js", "sample-scene.d.ts", "sample-runner.js"];
const SOURCES = ["raft", "library", "member", "node"].flatMap((name) =>
  filesIn(`packages/${name}/src`, ".ts"),
);
const GUIDES = [...filesIn("docs/guide", ".md"), "docs/reference/api.md"];
const PAGES = ["README.md", "packages/node/README.md", ...GUIDES];
const RELEASED = filesIn("tests/compatibility/testdata", "samples.md");

const run = promisify(execFile);

function filesIn(folder: string, ending: string): readonly string[] {
  const names = readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(ending)).map((name) => join(folder, name));
}

interface Sample {
  /** The file with the sample, and its line there. */
  readonly place: string;
  readonly code: string;
}

function samplesIn(path: string): readonly Sample[] {
  const text = readFileSync(join(ROOT, path), "utf8");
  const blocks = text.matchAll(/^( *(?:\* )?)```ts\n(.*?)^\1```$/gms);
  return [...blocks].map(({ index, 1: margin = "", 2: code = "" }) => ({
    place: `${path}:${text.slice(0, index).split("\n").length}`,
    code: code.replaceAll(new RegExp(`^${margin.trimEnd().replace("*", "\\*")} ?`, "gm"), ""),
  }));
}

/** The sample as a function, with the names that it takes for granted. */
function moduleOf({ code }: Sample, given: readonly string[]): string {
  const imports = code.match(/^import .*?;$/gms) ?? [];
  const body = code
    .replaceAll(/^import .*?;$/gms, "")
    .replaceAll(/^export /gm, "")
    .replaceAll(/"10\.0\.0\.\d:7101"/g, "memberAddress")
    .replaceAll("port: 3000", "port: 0");
  const isWhole = imports.some((line) => line.endsWith('"holdfast";'));
  const missing = (names: readonly string[]): string =>
    names
      .filter((name) => new RegExp(`(?:\\.{3}|(?<![.\\w]))${name}\\b`).test(body))
      .filter((name) => !imports.some((line) => new RegExp(`\\b${name}\\b`).test(line)))
      .join(", ");
  return [
    ...imports,
    `import { ${missing(given)} } from "../sample-scene.js";`,
    isWhole ? "" : `import { ${missing(Object.keys(holdfast))} } from "holdfast";`,
    `export async function run(): Promise<void> {{\n${body}\n}}`,
  ].join("\n");
}

test("the samples in comments, READMEs and guides compile and run", async (context) => {
  const dir = await mkdtemp(join(tmpdir(), "holdfast-samples-"));
  context.after(() => rmSync(dir, { recursive: true, force: true }));
  symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"));
  for (const name of HELPERS) cpSync(new URL(name, import.meta.url), join(dir, name));
  const [scene, runner] = [join(dir, "sample-scene.js"), join(dir, "sample-runner.js")];
  writeFileSync(join(dir, "package.json"), `{ "type": "module" }`);
  const all = [...SOURCES, ...PAGES, ...RELEASED].flatMap(samplesIn);
  const samples = all.filter(({ code }, at) => all.findIndex((one) => one.code === code) === at);
  assert.ok(samples.length > 30, `only ${samples.length} samples`);
  // Simulations block the process, so they run before other samples have calls in flight.
  const rank = ({ code }: Sample): number => (/\b(simulate|testCluster)\(/.test(code) ? 0 : 1);
  samples.sort((a, b) => rank(a) - rank(b));

  const [, exported = ""] = /^export \{(.*?)\}/ms.exec(readFileSync(scene, "utf8")) ?? [];
  const given = exported.split(",").flatMap((name) => name.match(/\w+(?=\s*$)/) ?? []);
  const names = samples.map(({ place }) => place.replaceAll(/\W+/g, "-"));
  for (const [at, sample] of samples.entries()) {
    mkdirSync(join(dir, "src"), { recursive: true });
    writeFileSync(join(dir, "src", `${names[at]}.ts`), moduleOf(sample, given));
  }
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const flags = "--strict --types node --target es2023 --lib es2023,esnext.disposable";
  const files = names.map((name) => join("src", `${name}.ts`));
  await run(execPath, [tsc, ...flags.split(" "), "--module", "nodenext", ...files], {
    cwd: dir,
  }).catch(({ stdout }) => assert.fail(stdout));

  const programs = names.map((name) => join(dir, "src", `${name}.js`));
  // Samples don't remove their temporary directories, so those go where this test cleans up.
  const env = { ...process.env, TMPDIR: dir };
  const { stdout } = await run(execPath, [runner, ...programs], { env }).catch((failure) =>
    assert.fail(`After ${failure.stdout}${failure.stderr}`),
  );
  assert.deepEqual(stdout.trim().split("\n"), programs);

  // Each gets a cluster of its own, as they all lead the same name.
  const leaders = programs.filter((_, at) => {
    const { place, code } = samples[at] ?? assert.fail();
    return code.includes("cluster.lead(") && !place.includes("testdata");
  });
  assert.ok(leaders.length >= 4, `only ${leaders.length} samples of lead`);
  const failing = { env: { ...env, FIRST_POLL_FAILS: "1" } };
  for (const program of leaders) {
    assert.match((await run(execPath, [runner, program], failing)).stdout, /^It polls again$/m);
  }
});

test("all that holdfast exports has a comment, and what a program uses an example", () => {
  const [report = ""] = readFileSync(join(ROOT, "api/holdfast.d.ts"), "utf8").split("\n// Used");
  const names = [...report.matchAll(/^export (?:\w+ )+?(\w+)(?=[<(; ]|$)/gm)];
  const sources = SOURCES.map((path) => readFileSync(join(ROOT, path), "utf8")).join("\n");
  assert.ok(names.length > 50, `only ${names.length} names`);
  const flaws = names.flatMap(([, name = ""]) => {
    const declared = `^export (?:async |abstract )?(?:function\\*?|class|interface|type) ${name}\\b`;
    const [, comment] =
      new RegExp(`/\\*\\*((?:(?!\\*/).)*)\\*/\\n${declared}`, "ms").exec(sources) ?? [];
    if (comment === undefined) return [`${name} has no comment`];
    return name in holdfast && !comment.includes("@example") ? [`${name} has no example`] : [];
  });
  assert.deepEqual(flaws, []);
});
