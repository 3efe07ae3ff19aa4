/** Finds what has to be built for some test files, and watches its sources. */

import { existsSync, readFileSync, watch } from "node:fs";
import path from "node:path";
import { homesOf } from "./test-files.ts";
import type { TestFile } from "./test-processes.ts";

/** The tests of these packages start no program, so they need only the code that they import. */
const PLATFORM_FREE =
  /^packages\/(raft|kv|linearizability|replica|library|member|trace|virtual|explorer|sim)\//;
/** An editor may save a file in several steps, and git changes many files in a row. */
const SETTLE_MS = 100;

/** Whether any of the tests may start the `holdfast` command, an example or another program. */
export function startsPrograms(files: readonly TestFile[]): boolean {
  return files.some(({ source }) => !PLATFORM_FREE.test(source));
}

/** The folders of the TypeScript projects that the tests need, relative to `root`. */
export function projectsFor(root: string, files: readonly TestFile[]): readonly string[] {
  const projects = new Set<string>();
  const add = (project: string): void => {
    if (projects.has(project)) return;
    projects.add(project);
    const config = JSON.parse(readFileSync(path.join(root, project, "tsconfig.json"), "utf8"));
    for (const reference of config.references ?? []) add(path.posix.join(project, reference.path));
  };
  // A hunt for planted bugs may run a test of any package.
  const hunts = files.some(({ source }) => source.startsWith("tests/campaign/"));
  for (const home of homesOf(root)) {
    const hasTestProject = existsSync(path.join(root, home, "test/tsconfig.json"));
    const isTested =
      files.some(({ source }) => source.startsWith(`${home}/test/`)) ||
      (hunts && PLATFORM_FREE.test(`${home}/`));
    if (isTested) add(hasTestProject ? `${home}/test` : home);
    // No test starts a benchmark or the playground, unless it is their own test.
    if (startsPrograms(files) && !/^(bench|learn)\b/.test(home)) add(home);
  }
  return [...projects];
}

/**
 * Watches the sources of the projects. `changed` resolves once a source has changed since the call
 * of this function, and `close` stops watching.
 */
export function watchSources(
  root: string,
  projects: readonly string[],
): { readonly changed: Promise<void>; close(): void } {
  let timer: NodeJS.Timeout | undefined;
  let notify = (): void => {};
  const changed = new Promise<void>((resolve) => {
    notify = resolve;
  });
  const watchers = projects.map((project) => {
    const sources = path.join(root, project, "src");
    const folder = existsSync(sources) ? sources : path.join(root, project);
    return watch(folder, { recursive: true }, (_, name) => {
      // The compiler writes declarations, which must not start another run.
      if (!/(?<!\.d)\.ts$/.test(name ?? "")) return;
      clearTimeout(timer);
      timer = setTimeout(notify, SETTLE_MS);
    });
  });
  const close = (): void => {
    clearTimeout(timer);
    for (const watcher of watchers) watcher.close();
  };
  return { changed, close };
}
