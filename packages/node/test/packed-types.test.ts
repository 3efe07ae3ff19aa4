/** The types, under the compiler settings that the generators of projects write. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Program } from "@holdfast/testkit";
import { outputOf, userProject } from "./user-project.ts";

const read = (name: string) =>
  readFileSync(new URL(`../../testdata/types/${name}`, import.meta.url), "utf8");
const PROGRAM = read("program.ts");
const COMPILERS = {
  5: createRequire(import.meta.url).resolve("typescript/bin/tsc"),
  7: fileURLToPath(new URL("../../../../node_modules/typescript/bin/tsc", import.meta.url)),
};

const COMMON = { skipLibCheck: true, isolatedModules: true, types: [], lib: ["esnext"] };
const NEST = { strict: false, module: "nodenext", target: "es2022", declaration: true };
const BUNDLED = { strict: true, module: "esnext", moduleResolution: "bundler", noEmit: true };
const SETTINGS = {
  "NestJS 10": NEST,
  "NestJS 11": { ...NEST, strictNullChecks: true },
  "Next.js and SvelteKit": { ...BUNDLED, target: "es2017", verbatimModuleSyntax: true },
};

for (const [version, compiler] of Object.entries(COMPILERS)) {
  for (const [name, settings] of Object.entries(SETTINGS)) {
    // TypeScript 5 takes seconds, so it gets only the loosest and the strictest settings.
    if (version === "5" && name === "NestJS 11") continue;
    test(`TypeScript ${version} as in ${name} reports the mistakes, and only those`, async (t) => {
      const config = JSON.stringify({ compilerOptions: { ...COMMON, ...settings } });
      const cwd = userProject(t, {
        "package.json": "{}",
        "tsconfig.json": config,
        "app.ts": PROGRAM,
      });
      const mark = settings.strict ? /\/\/ (?:strict )?error: (.*)/ : /\/\/ error: (.*)/;
      const expected = PROGRAM.split("\n").flatMap((line, at) => {
        const [, cause] = mark.exec(line) ?? [];
        return cause === undefined ? [] : [{ place: `app.ts(${at + 1},`, cause }];
      });

      const { stdout } = await new Program([process.execPath, compiler], { t, cwd }).ended();

      const errors = stdout.split(/\n(?=\S)/);
      assert.equal(errors.length, expected.length, stdout);
      for (const [at, { place, cause }] of expected.entries()) {
        assert.ok(errors[at]?.startsWith(place) && errors[at].includes(cause), errors[at]);
      }
    });
  }

  test(`TypeScript ${version} finds the manual's calls in the types of handles, and no others`, async (t) => {
    const cwd = userProject(t, {
      "package.json": "{}",
      "tsconfig.json": JSON.stringify({ compilerOptions: { ...COMMON, ...BUNDLED } }),
      "app.ts": read("handles.ts"),
    });

    assert.equal(await outputOf(t, cwd, compiler), "");
  });

  test(`TypeScript ${version} declares inferred exports with entry points only`, async (t) => {
    const compilerOptions = { ...COMMON, ...NEST, strict: true, emitDeclarationOnly: true };
    const cwd = userProject(t, {
      "package.json": '{ "type": "module" }',
      "tsconfig.json": JSON.stringify({ compilerOptions }),
      "app.ts": read("inferred.ts"),
    });

    await outputOf(t, cwd, compiler);

    const paths = readFileSync(join(cwd, "app.d.ts"), "utf8").match(/(?<=import\(|from )".*?"/g);
    assert.deepEqual(new Set(paths), new Set(['"holdfast"', '"holdfast/replica"']));
  });
}
