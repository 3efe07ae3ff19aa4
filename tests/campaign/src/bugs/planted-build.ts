/**
 * Makes a copy of the compiled packages with a planted bug. Production code has no test switches.
 */

import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { type PlantedBug, planted } from "./bug.ts";

/** All packages that a campaign loads. In the copy they find each other in `node_modules`. */
const PACKAGES = [
  "campaign",
  "cluster",
  "kv",
  "linearizability",
  "member",
  "node",
  "raft",
  "replica",
  "server",
  "sim",
  "explorer",
  "testkit",
  "trace",
  "virtual",
] as const;

/**
 * Copies the compiled packages into `directory` and plants the bug, if any. Resolves with the URL
 * of the campaign's sources in the copy, ending in a slash. Rejects with `PlantError`.
 */
export async function plantedBuild(bug: PlantedBug | undefined, directory: string): Promise<URL> {
  const copyOf = (name: string): string => join(directory, "node_modules", npmNameOf(name));
  for (const name of PACKAGES) copyPackage(name, copyOf(name));
  for (const change of bug?.changes ?? []) {
    const [name = "", ...path] = change.file.split("/");
    const file = join(copyOf(name), "dist", "src", ...path);
    const text = await readFile(file, "utf8");
    await writeFile(file, planted(text, bug?.name ?? "", change));
  }
  return pathToFileURL(join(copyOf("campaign"), "dist", "src", "/"));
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
    rmSync(directory, { recursive: true, force: true });
  }
}

function copyPackage(name: string, to: string): void {
  const from = homeOf(name);
  copyCode(join(from, "dist", "src"), join(to, "dist", "src"));
  if (existsSync(join(from, "entries"))) copyCode(join(from, "entries"), join(to, "entries"));
  copyFileSync(join(from, "package.json"), join(to, "package.json"));
}

/** `fs.cp` makes several more system calls for each file, even for those that it leaves out. */
function copyCode(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    if (entry.name.endsWith(".map") || entry.name.endsWith(".d.ts")) continue;
    const copy = entry.isDirectory() ? copyCode : copyFileSync;
    copy(join(from, entry.name), join(to, entry.name));
  }
}

function npmNameOf(name: string): string {
  return name === "node" ? "holdfast" : `@holdfast/${name}`;
}

/** The folder of a package, found by its `index.js`. This package has no entry. */
function homeOf(name: string): string {
  const entry =
    name === "campaign"
      ? new URL("../index.js", import.meta.url).href
      : import.meta.resolve(`${npmNameOf(name)}${name === "member" ? "/internal" : ""}`);
  return fileURLToPath(entry.replace(/\/(dist\/src|entries)\/\w+\.js$/, ""));
}
