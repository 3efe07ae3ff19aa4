/**
 * Puts the dependencies of a package into its folder, each as one file with its license. So the
 * package `holdfast` installs nothing else, and programs that use only the library load none.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { build } from "esbuild";
import type { PublishedPackage } from "./published.ts";

/** Those that are not packages of this repository. */
export function outsideDependencies({ manifest }: PublishedPackage): readonly string[] {
  return Object.keys(manifest.dependencies ?? {}).filter((name) => !/^@?holdfast(\/|$)/.test(name));
}

/** Relative to the compiled modules of the package. */
export function bundledFile(name: string): string {
  return `bundled/${name}.js`;
}

export async function bundleDependency(
  name: string,
  { folder }: PublishedPackage,
  copy: string,
): Promise<void> {
  const manifest = createRequire(path.join(folder, "package.json")).resolve(`${name}/package.json`);
  const { version } = JSON.parse(readFileSync(manifest, "utf8"));
  const license = readFileSync(path.join(path.dirname(manifest), "LICENSE"), "utf8");
  await build({
    entryPoints: [name],
    absWorkingDir: folder,
    outfile: path.resolve(copy, "dist/src", bundledFile(name)),
    banner: { js: `/*! ${name} ${version}\n\n${license}*/` },
    bundle: true,
    format: "esm",
    // For Node, `yaml` is CommonJS, whose named exports and calls of `require` would be lost.
    platform: "neutral",
    target: "node20.19",
    logLevel: "warning",
  });
}
