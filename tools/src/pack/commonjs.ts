/**
 * Lets Jest load the package. Node's `require` loads ES modules, but Jest has a `require` of its
 * own, which can't. So each entry gets a small CommonJS module that tries the ES module, and
 * falls back to a CommonJS copy of the library. Node and bundlers never get that copy, so `import`
 * and `require` still give a program the same classes.
 *
 * Loading the ES modules outside of Jest's sandbox would need no copy. But the library would then
 * return maps and errors of another realm, which fail a test's `instanceof` and `toStrictEqual`.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { build } from "esbuild";
import type { Entry } from "./published.ts";

export const COMMONJS_FOLDER = "dist/commonjs";

/** The conditions of `exports` for the entry whose module has this name. */
export function conditionsOf(name: string): object {
  const [file, loader] = [`./dist/src/${name}.js`, `./${COMMONJS_FOLDER}/${name}`];
  // Node matches `module-sync` if it can require an ES module, and bundlers match `module`.
  const require = {
    types: `${loader}.d.cts`,
    "module-sync": file,
    module: file,
    default: `${loader}.cjs`,
  };
  return { require, types: file.replace(/\.js$/, ".d.ts"), default: file };
}

/** The ES modules of the entries must be in `target` already. */
export async function writeCommonJs(entries: readonly Entry[], target: string): Promise<void> {
  const folder = path.resolve(target, COMMONJS_FOLDER);
  mkdirSync(folder, { recursive: true });
  for (const { name } of entries) {
    const module = `../src/${name}.js`;
    writeFileSync(path.join(folder, `${name}.cjs`), loaderText(name, module));
    writeFileSync(path.join(folder, `${name}.d.cts`), `export * from "${module}";\n`);
  }
  // The entries share one file, and so their classes. An entry's code runs when it is asked for.
  const lines = entries.map(
    ({ name }) => `exports.${name} = () => require("./dist/src/${name}.js");`,
  );
  await build({
    stdin: { contents: ['"use strict";', ...lines].join("\n"), resolveDir: path.resolve(target) },
    absWorkingDir: path.resolve(target),
    outfile: path.join(folder, "library.cjs"),
    bundle: true,
    platform: "node",
    target: "node20.19",
    // Names stay and lines are short, so that stack traces can be read without a source map.
    minifyWhitespace: true,
    lineLimit: 120,
    logLevel: "warning",
    // The entries import even those shared files of which they use nothing.
    logOverride: { "ignored-bare-import": "silent" },
  });
}

function loaderText(name: string, module: string): string {
  return `try {
  module.exports = require("${module}");
} catch (error) {
  if (error.code !== "ERR_REQUIRE_ESM" && error.name !== "SyntaxError") throw error;
  // This loader can't require ES modules. The variable keeps the copy out of bundles.
  const copy = "./library.cjs";
  module.exports = require(copy).${name}();
}
`;
}
