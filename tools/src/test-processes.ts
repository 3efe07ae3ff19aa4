/**
 * Decides which test files share a process. Starting one and compiling the same code again takes
 * longer than most files with tests.
 */

import { writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { TestFile } from "./test-files.ts";

/**
 * Packages whose tests leave their process as they found it, and have no hooks outside of a
 * `describe`, so they can't disturb each other.
 */
const SHARING =
  /^packages\/(cluster|explorer|kv|linearizability|raft|replica|server|sim|trace|virtual)\//;
/** The same holds for these files of other packages. */
const SHARING_SOME = [
  /^packages\/(campaign)\/test\/(application-machine|store-machine|sim-engine|store-checks)\./,
  /^packages\/(cli)\/test\/(cut-off|options|status|supervisor|tls)\./,
  /^packages\/(lab)\/test\/(?!suite)/,
  /^packages\/(node)\/test\/(client-lane|commit-stages|connect|explain|machine-reports|mistakes)\./,
  /^packages\/(node)\/test\/(network-(?!faults|restart)|open-node|tls-rotation|trace-file)/,
];
/** They measure the memory or the files of their process. */
const ALONE = /\/(at-rest|event-stream|large-responses|open-files|server\/test\/watch)\.test\.ts$/;
const FILES_PER_PROCESS = 40;

/** Returns the files of each process, in the given order of their first files. */
export function testProcesses(files: readonly TestFile[]): readonly (readonly TestFile[])[] {
  const processes: TestFile[][] = [];
  const open = new Map<string, TestFile[]>();
  for (const file of files) {
    const name = groupOf(file);
    const shared = name === undefined ? undefined : open.get(name);
    if (shared !== undefined && shared.length < FILES_PER_PROCESS) {
      shared.push(file);
      continue;
    }
    const own = [file];
    processes.push(own);
    if (name !== undefined) open.set(name, own);
  }
  return processes;
}

function groupOf({ source }: TestFile): string | undefined {
  if (ALONE.test(source)) return undefined;
  return [SHARING, ...SHARING_SOME].map((files) => files.exec(source)?.[1]).find(Boolean);
}

/** Returns the program of a process. It is written to `folder` if the process has several files. */
export function programOf(files: readonly TestFile[], folder: string): string {
  const [first] = files;
  if (first !== undefined && files.length === 1) return first.built;
  const name = path.basename(first?.source ?? "", ".test.ts");
  const program = path.join(folder, `${name}-and-others.test.mjs`);
  const lines = files.map(({ built }) => `import ${JSON.stringify(pathToFileURL(built).href)};\n`);
  writeFileSync(program, lines.join(""));
  return program;
}
