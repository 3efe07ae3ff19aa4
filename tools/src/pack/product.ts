/**
 * Writes the package `holdfast`. It has the code of the private packages that its entries and its
 * command reach, and depends on no other package.
 */

import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { build } from "esbuild";
import { repositoryOf } from "../repository.ts";
import { COMMONJS_FOLDER, conditionsOf, writeCommonJs } from "./commonjs.ts";
import { bundledYaml } from "./dependencies.ts";
import { MANUAL, MANUAL_FILES, packedPages } from "./manual.ts";
import { embeddedPage } from "./page.ts";
import { type Entry, entriesOf, manifestOf, PRODUCT, PRODUCT_HOME } from "./published.ts";
import { embeddedRenewer } from "./renewer.ts";

/** Has the modules, and the declarations of the entries. */
const CODE = "dist/src";
/** Has the other declarations, in a folder for each private package. */
const TYPES = "dist/types";

/** What `writeProduct` generates, except `package.json`. */
export const GENERATED: readonly string[] = [CODE, TYPES, COMMONJS_FOLDER];

/** What a declaration imports of this project. Imports in comments are examples for users. */
const TYPE_IMPORTS = /(?=\.|@holdfast\/)(?<=^(?! *\/?\*).*(?:from |import |import\()")[^"]+/gm;

/** Writes the whole package to `target`, a folder outside of the checkout. */
export async function writePackage(root: string, target: string): Promise<void> {
  await writeProduct(root, target);
  for (const name of ["bin", ...MANUAL]) {
    cpSync(path.join(root, name), path.join(target, name), { recursive: true });
  }
  for (const [name, text] of packedPages(root)) writeFileSync(path.join(target, name), text);
}

/** Fills `target`. The files that the root of the checkout has already are left to the caller. */
export async function writeProduct(root: string, target: string): Promise<void> {
  const entries = entriesOf(root);
  await joinModules(root, entries, target);
  copyDeclarations(root, entries, target);
  const manifest = { ...metadataOf(root), ...entryFields(entries) };
  writeFileSync(path.join(target, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  await writeCommonJs(entries, target);
}

/** What users and registries read about the package, without what says how it is built. */
function metadataOf(root: string): object {
  const kept = /^(name|version|description|keywords|license|author|type|engines|sideEffects)$/;
  const repository = repositoryOf(process.env);
  return {
    ...Object.fromEntries(Object.entries(manifestOf(root)).filter(([key]) => kept.test(key))),
    // npm accepts a statement of provenance only from the repository that the manifest names.
    ...(repository && { repository: { type: "git", url: `git+${repository.url}.git` } }),
  };
}

/**
 * The fields of the manifest that name files. With `"module": "commonjs"`, TypeScript 5 ignores
 * `exports`, and finds types by the older fields.
 */
function entryFields(entries: readonly Entry[]): object {
  const exports = entries.map(({ subpath, name }) => [subpath, conditionsOf(name)]);
  const types = entries
    .filter(({ subpath }) => subpath !== ".")
    .map(({ name }) => [name, [`./${CODE}/${name}.d.ts`]]);
  return {
    bin: { holdfast: "bin/holdfast.js" },
    imports: { "#cli": `./${CODE}/main.js` },
    exports: { ...Object.fromEntries(exports), "./package.json": "./package.json" },
    main: `./${CODE}/index.js`,
    types: `./${CODE}/index.d.ts`,
    typesVersions: { "*": Object.fromEntries(types) },
    files: ["bin", ...GENERATED, ...MANUAL_FILES],
  };
}

/**
 * Makes one file for each entry and for the command, and a few for what they share: Node needs
 * about half a millisecond for each file, and a class must be the same one in all entries. An entry
 * loads only the modules that it reaches. Names stay, so that stack traces can be read. The source
 * maps contain the sources, which saves a thousand files.
 */
async function joinModules(root: string, entries: readonly Entry[], target: string): Promise<void> {
  const names = [...entries.map(({ name }) => name), "main"];
  mkdirSync(path.join(target, CODE), { recursive: true });
  // As if it were written to the checkout, so that source maps name files in `packages`.
  const { outputFiles } = await build({
    write: false,
    entryPoints: names.map((name) => `${PRODUCT_HOME}/dist/src/${name}.js`),
    absWorkingDir: root,
    outdir: CODE,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20.19",
    plugins: [bundledYaml(path.join(target, CODE)), embeddedPage(root), embeddedRenewer(root)],
    sourcemap: true,
    logLevel: "warning",
  });
  for (const { path: file, contents } of outputFiles) {
    writeFileSync(path.join(target, CODE, path.basename(file)), contents);
  }
}

/**
 * Copies the declarations of the entries, and all that they import. The compiler writes one for
 * every module, but users can't reach the others. Imports of packages become relative paths.
 */
function copyDeclarations(root: string, entries: readonly Entry[], target: string): void {
  // A set also visits what is added to it during the loop.
  const reached = new Set(entries.map(({ name }) => `${CODE}/${name}.d.ts`));
  for (const file of reached) {
    const from = path.posix.dirname(file);
    const original = file
      .replace(CODE, `${TYPES}/${PRODUCT}`)
      .replace(new RegExp(`^${TYPES}/([^/]+)`), "packages/$1/dist/src");
    const text = readFileSync(path.join(root, original), "utf8")
      .replace(/^\/\/# sourceMappingURL=.*/m, "")
      // The type has no argument before TypeScript 5.7.
      .replaceAll("Uint8Array<ArrayBuffer>", "Uint8Array")
      .replaceAll(TYPE_IMPORTS, (specifier) => {
        const relative = specifier.startsWith(".")
          ? specifier
          : path.posix.relative(from, `${TYPES}/${path.posix.basename(specifier)}/index.js`);
        reached.add(path.posix.join(from, relative).replace(/\.[jt]s$/, ".d.ts"));
        return relative;
      });
    mkdirSync(path.join(target, from), { recursive: true });
    writeFileSync(path.join(target, file), text);
  }
}
