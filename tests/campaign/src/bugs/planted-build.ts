/**
 * Makes a copy of the compiled code with a planted bug. Production code has no test switches. The
 * copy is joined into a few files, because loading a thousand modules takes longer than many hunts.
 */

import { readFileSync, rmSync } from "node:fs";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { DEFAULT_ENGINE, type PlantedBug, planted } from "./bug.ts";

/** The modules that a hunt loads, besides the engine. */
const ENTRIES = ["campaign.js", "worker-thread.js", "worker.js"];

/**
 * Builds a campaign with the bug's engine in `directory`, and plants the bug, if any. Resolves with
 * the URL of the directory, ending in a slash. Rejects with `PlantError`.
 */
export async function plantedBuild(
  bug: Partial<PlantedBug> | undefined,
  directory: string,
): Promise<URL> {
  const { name = "", changes = [], engine = DEFAULT_ENGINE } = bug ?? {};
  const texts = new Map<string, string>();
  for (const change of changes) {
    const path = pathOf(change.file);
    texts.set(path, planted(texts.get(path) ?? readFileSync(path, "utf8"), name, change));
  }
  // Each file that passes the filter costs a message from esbuild's process.
  const filter = new RegExp(["^$", ...changes.map(({ file }) => basename(file))].join("|"));
  const load = ({ path }: { path: string }): { contents: string } | undefined => {
    const contents = texts.get(path);
    return contents === undefined ? undefined : { contents };
  };
  const { build } = await import("esbuild");
  await build({
    entryPoints: [...ENTRIES, engine].map((file) => pathOf(`campaign/${file}`)),
    outdir: directory,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    logLevel: "silent",
    plugins: [{ name: "plant", setup: ({ onLoad }) => onLoad({ filter }, load) }],
  });
  await writeFile(join(directory, "package.json"), `{ "type": "module" }`);
  return pathToFileURL(join(directory, "/"));
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Calls `use` with a planted build, and deletes the build afterwards, even after a signal. */
export async function withPlantedBuild<T>(
  bug: Partial<PlantedBug> | undefined,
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

/** The place in the checkout of a file such as `raft/log.js`. */
function pathOf(file: string): string {
  const folder = file.startsWith("campaign/") ? "tests" : "packages";
  const path = `../../../../../${folder}/${file.replace("/", "/dist/src/")}`;
  return fileURLToPath(new URL(path, import.meta.url));
}
