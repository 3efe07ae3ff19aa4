/**
 * Writes the package `holdfast`, which contains all published packages. Each keeps its layout in a
 * folder of its own, and their imports of each other become relative paths.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { build, type Plugin } from "esbuild";
import { COMMONJS_FOLDER, conditionsOf, writeCommonJs } from "./commonjs.ts";
import { bundleDependency, bundledFile, outsideDependencies } from "./dependencies.ts";
import { MANUAL_FILES } from "./manual.ts";
import { embeddedPage } from "./page.ts";
import { entryFields, metadataOf, PRODUCT, type PublishedPackage } from "./published.ts";

/** What `writeProduct` generates, except `package.json`. */
export const GENERATED: readonly string[] = ["dist/src", "dist/packages", COMMONJS_FOLDER];

/** Entries that are other packages. `packages/node/entries` has the same for the checkout. */
const PUBLIC_PACKAGES = { "./server": "@holdfast/server", "./sim": "@holdfast/sim" };

/** What a declaration imports of this project. Imports in comments are examples for users. */
const TYPE_IMPORTS = /(?=\.|@?holdfast\b)(?<=^(?! *\/?\*).*(?:from |import |import\()")[^"]+/gm;

/** For each specifier its module, relative to the package `holdfast`. */
type Modules = ReadonlyMap<string, string>;

/** Fills `target`. The files that the root of the checkout has already are left to the caller. */
export async function writeProduct(
  packages: readonly PublishedPackage[],
  target: string,
): Promise<void> {
  const modules: Modules = new Map(
    packages.flatMap(({ place, entries }) =>
      entries.map(({ specifier, file }) => [specifier, path.posix.join(place, file)] as const),
    ),
  );
  await Promise.all(
    packages.map(async (one) => {
      const copy = path.join(target, one.place);
      mkdirSync(path.join(copy, "dist/src"), { recursive: true });
      await joinModules(one, copy, modules);
      await Promise.all(outsideDependencies(one).map((name) => bundleDependency(name, one, copy)));
    }),
  );
  copyDeclarations(packages, target, modules);
  for (const { place, manifest } of packages) {
    const { name, version, sideEffects } = manifest;
    // Node and bundlers read the nearest manifest, and `holdfast --version` does, too.
    const inner = { version, type: "module", sideEffects };
    const outer = { ...metadataOf(manifest), ...productFields(modules) };
    writeManifest(path.join(target, place), name === PRODUCT ? outer : inner);
  }
  const publicEntries = entriesIn(modules).filter(([subpath]) => isPublic(subpath));
  await writeCommonJs(publicEntries, target);
}

/** The entry of `holdfast` that has what `specifier` has in the checkout. */
export function productSpecifier(specifier: string): string {
  return specifier.replace(/^@holdfast\//, `${PRODUCT}/packages/`);
}

export function writeManifest(folder: string, manifest: object): void {
  writeFileSync(path.join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
}

/** Each subpath of the package, with its ES module. */
function entriesIn(modules: Modules): (readonly [subpath: string, file: string])[] {
  const subpaths = [...modules.keys()].map(
    (specifier) => [`.${productSpecifier(specifier).slice(PRODUCT.length)}`, specifier] as const,
  );
  const all = [...Object.entries(PUBLIC_PACKAGES), ...subpaths];
  return all.map(([subpath, specifier]) => [subpath, `./${moduleOf(specifier, modules)}`]);
}

/** What only this project imports is not listed as API. The compiler finds its types anyway. */
function isPublic(subpath: string): boolean {
  return !subpath.startsWith("./packages/") && subpath !== "./internal";
}

function productFields(modules: Modules): object {
  const exports = entriesIn(modules).map(([subpath, file]) => [
    subpath,
    isPublic(subpath) ? conditionsOf(subpath, file) : file,
  ]);
  return {
    bin: { holdfast: "bin/holdfast.js" },
    imports: { "#cli": `./${moduleOf("@holdfast/cli/main", modules)}` },
    ...entryFields(Object.fromEntries(exports)),
    files: ["bin", ...GENERATED, ...MANUAL_FILES],
  };
}

/**
 * Copies the declarations of the entries, and all that they import. The compiler writes one for
 * every module, but users can't reach the others.
 */
function copyDeclarations(
  packages: readonly PublishedPackage[],
  target: string,
  modules: Modules,
): void {
  const declarationOf = (module: string): string => module.replace(/\.[jt]s$/, ".d.ts");
  // A set also visits what is added to it during the loop.
  const reached = new Set([...modules.values()].map(declarationOf));
  for (const file of reached) {
    const owner = packages.find(({ place }) => file.startsWith(path.posix.join(place, "dist/src")));
    if (owner === undefined) throw new Error(`${file} is imported, but not published`);
    const from = path.posix.dirname(file);
    const text = readFileSync(path.join(owner.folder, path.relative(owner.place, file)), "utf8")
      .replace(/^\/\/# sourceMappingURL=.*/m, "")
      .replaceAll(TYPE_IMPORTS, (specifier) => {
        const relative = specifier.startsWith(".") ? specifier : pathTo(specifier, from, modules);
        reached.add(declarationOf(path.posix.join(from, relative)));
        return relative;
      });
    mkdirSync(path.join(target, from), { recursive: true });
    writeFileSync(path.join(target, file), text);
  }
}

/**
 * Makes one file for each entry, and one for what they share: Node needs about half a millisecond
 * for each file, and a class must be the same one in all entries. Names stay, so that stack traces
 * can be read. The source maps contain the sources, which saves a thousand files.
 */
async function joinModules(one: PublishedPackage, copy: string, modules: Modules): Promise<void> {
  const { folder, place, manifest, entries } = one;
  const outdir = "dist/src";
  const otherPackages: Plugin = {
    name: "other-packages",
    setup: ({ onResolve }) => {
      onResolve({ filter: /^@?holdfast(\/|$)/ }, ({ path: specifier }) => ({
        path: pathTo(specifier, path.join(place, outdir), modules),
        external: true,
      }));
      for (const name of outsideDependencies(one)) {
        const bundled = { path: `./${bundledFile(name)}`, external: true };
        onResolve({ filter: new RegExp(`^${name}$`) }, () => bundled);
      }
    },
  };
  // As if it were written to the package itself, so that source maps name files in its `src`.
  const { outputFiles } = await build({
    write: false,
    entryPoints: [...entries.map(({ file }) => file), ...Object.values(manifest.bin ?? {})],
    absWorkingDir: folder,
    outdir,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20.19",
    plugins: [otherPackages, embeddedPage(one, copy)],
    sourcemap: true,
    logLevel: "warning",
  });
  for (const { path: file, contents } of outputFiles) {
    writeFileSync(path.join(copy, path.relative(folder, file)), contents);
  }
}

/** The relative import of `specifier` for a file in the folder `from`. */
function pathTo(specifier: string, from: string, modules: Modules): string {
  const relative = path.relative(from, moduleOf(specifier, modules)).replaceAll(path.sep, "/");
  return relative.startsWith(".") ? relative : `./${relative}`;
}

function moduleOf(specifier: string, modules: Modules): string {
  const file = modules.get(specifier);
  if (file === undefined) throw new Error(`${specifier} is imported, but not published`);
  return file;
}
