/** Writes all packages as they are published: `holdfast`, and the aliases `@holdfast/*`. */

import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { productSpecifier, writeManifest, writeProduct } from "./product.ts";
import { metadataOf, PRODUCT, type PublishedPackage, publishedPackages } from "./published.ts";

/** Fills `modules` like a `node_modules`. Returns the folders, that of `holdfast` first. */
export async function writePackages(root: string, modules: string): Promise<readonly string[]> {
  const packages = publishedPackages(root);
  const product = path.join(modules, PRODUCT);
  await writeProduct(packages, product);
  for (const name of ["README.md", "LICENSE", "bin"]) {
    cpSync(path.join(root, name), path.join(product, name), { recursive: true });
  }
  const others = packages.filter(({ manifest }) => manifest.name !== PRODUCT);
  return [product, ...others.map((one) => writeAlias(one, modules))];
}

/** An alias has no code: a second copy would have other classes than `holdfast`. */
function writeAlias({ folder, manifest, entries }: PublishedPackage, modules: string): string {
  const { name, version, bin, exports } = manifest;
  const copy = path.join(modules, name);
  mkdirSync(path.join(copy, "dist/src"), { recursive: true });
  for (const file of ["README.md", "LICENSE"]) {
    cpSync(path.join(folder, file), path.join(copy, file));
  }
  for (const { specifier, file } of entries) {
    const text = `export * from "${productSpecifier(specifier)}";\n`;
    const head = Object.values(bin ?? {}).includes(file) ? "#!/usr/bin/env node\n" : "";
    writeFileSync(path.join(copy, file), head + text);
    writeFileSync(path.join(copy, file.replace(/\.js$/, ".d.ts")), text);
  }
  const dependencies = { [PRODUCT]: version };
  writeManifest(copy, { ...metadataOf(manifest), bin, exports, dependencies });
  return copy;
}
