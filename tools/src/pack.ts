/**
 * `npm run pack -- DIR`: makes the files that are published. The modules of each package are joined
 * into a few files, because Node needs about half a millisecond for each.
 */

import { execFileSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

interface Manifest {
  readonly name: string;
  readonly private?: boolean;
  readonly files: readonly string[];
  readonly bin?: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
}

interface PublishedPackage {
  readonly folder: string;
  readonly manifest: Manifest;
}

export function publishedPackages(root: string): readonly PublishedPackage[] {
  return readdirSync(path.join(root, "packages"))
    .map((name) => path.join(root, "packages", name))
    .map((folder) => {
      const text = readFileSync(path.join(folder, "package.json"), "utf8");
      return { folder, manifest: JSON.parse(text) as Manifest };
    })
    .filter(({ manifest }) => manifest.private !== true);
}

/** Writes a tarball for each published package to `target`, and returns their paths. */
export async function packAll(root: string, target: string): Promise<readonly string[]> {
  const packages = publishedPackages(root);
  const staging = mkdtempSync(path.join(tmpdir(), "holdfast-pack-"));
  try {
    const folders = packages.map(({ folder }) => path.join(staging, path.basename(folder)));
    for (const [at, one] of packages.entries()) await writePackage(one, folders[at] ?? staging);
    mkdirSync(target, { recursive: true });
    const args = ["pack", "--silent", "--pack-destination", target, ...folders];
    const shell = process.platform === "win32";
    const options = { cwd: root, encoding: "utf8", shell } as const;
    const names = execFileSync("npm", args, options).trim().split("\n");
    return names.map((name) => path.join(target, name));
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Writes the files of a package to the folder `copy`, as they are published. */
export async function writePackage(one: PublishedPackage, copy: string): Promise<void> {
  copyFiles(one, copy);
  await joinModules(one, copy);
}

/** Without the compiled modules, which are joined. */
function copyFiles({ folder, manifest }: PublishedPackage, copy: string): void {
  const filter = (file: string): boolean => !/[\\/]dist[\\/]src[\\/].*\.js(\.map)?$/.test(file);
  for (const name of ["package.json", "README.md", "LICENSE", ...manifest.files]) {
    cpSync(path.join(folder, name), path.join(copy, name), { recursive: true, filter });
  }
}

/**
 * Makes one file for each entry, and one for what they share: a class must be the same one in all
 * entries. Names stay, so that stack traces can be read.
 */
async function joinModules({ folder, manifest }: PublishedPackage, copy: string): Promise<void> {
  const exported = Object.values(manifest.exports);
  const entries = exported.map((entry) => (typeof entry === "string" ? entry : entry.default));
  const outdir = path.join("dist", "src");
  // As if it were written to the package itself, so that source maps point to the package's `src`.
  const { outputFiles } = await build({
    write: false,
    entryPoints: [...entries, ...Object.values(manifest.bin ?? {})],
    absWorkingDir: folder,
    outdir,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20.19",
    packages: "external",
    sourcemap: true,
    sourcesContent: false,
    logLevel: "warning",
  });
  for (const { path: file, contents } of outputFiles) {
    writeFileSync(path.join(copy, path.relative(folder, file)), contents);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
  const target = process.argv[2];
  if (target === undefined) {
    process.stderr.write("usage: npm run pack -- DIR\n");
    process.exitCode = 2;
  } else {
    for (const tarball of await packAll(root, path.resolve(target))) console.log(tarball);
  }
}
