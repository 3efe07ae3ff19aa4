/**
 * Makes a copy of the compiled packages with a planted bug. Production code has no test switches.
 */

import { rmSync } from "node:fs";
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { type PlantedBug, planted } from "./bug.ts";

/** All packages that a campaign loads. In the copy they find each other in `node_modules`. */
const PACKAGES = [
  "campaign",
  "cluster",
  "kv",
  "linearizability",
  "raft",
  "replica",
  "sim",
  "explorer",
  "trace",
  "virtual",
] as const;

/**
 * Copies the compiled packages into `directory` and plants the bug, if any. Resolves with the URL
 * of the campaign's sources in the copy, ending in a slash. Rejects with `PlantError`.
 */
export async function plantedBuild(bug: PlantedBug | undefined, directory: string): Promise<URL> {
  const scope = join(directory, "node_modules", "@holdfast");
  await mkdir(scope, { recursive: true });
  await Promise.all(PACKAGES.map((name) => copyPackage(name, join(scope, name))));
  for (const change of bug?.changes ?? []) {
    const [name = "", ...path] = change.file.split("/");
    const file = join(scope, name, "dist", "src", ...path);
    const text = await readFile(file, "utf8");
    await writeFile(file, planted(text, bug?.name ?? "", change));
  }
  return pathToFileURL(join(scope, "campaign", "dist", "src", "/"));
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Calls `use` with a planted build, and deletes the build afterwards, even after a signal. */
export async function withPlantedBuild<T>(
  bug: PlantedBug | undefined,
  use: (campaign: URL) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "holdfast-bug-"));
  const end = (signal: NodeJS.Signals): void => {
    rmSync(directory, { recursive: true, force: true });
    // The listener has been removed, so this ends the process.
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.once(signal, end);
  try {
    return await use(await plantedBuild(bug, directory));
  } finally {
    for (const signal of SIGNALS) process.off(signal, end);
    await rm(directory, { recursive: true, force: true });
  }
}

async function copyPackage(name: string, to: string): Promise<void> {
  const from = homeOf(name);
  await mkdir(to, { recursive: true });
  await cp(join(from, "package.json"), join(to, "package.json"));
  await cp(join(from, "dist", "src"), join(to, "dist", "src"), {
    recursive: true,
    filter: (path) => !path.endsWith(".map") && !path.endsWith(".d.ts"),
  });
}

/** The folder of a package, found by its entry `dist/src/index.js`. This package has no entry. */
function homeOf(name: string): string {
  const entry =
    name === "campaign"
      ? new URL("../index.js", import.meta.url).href
      : import.meta.resolve(`@holdfast/${name}`);
  return dirname(dirname(dirname(fileURLToPath(entry))));
}
