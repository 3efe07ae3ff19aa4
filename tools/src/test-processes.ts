/**
 * Decides which test files share a process. Starting one and compiling the same code again takes
 * longer than most files with tests.
 */

import { writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { TestFile } from "./test-files.ts";

/**
 * Packages whose tests use no files, sockets, signals or real time, and no hooks outside of a
 * `describe`, so they can't disturb each other.
 */
const SHARING = /^packages\/(cluster|explorer|kv|linearizability|raft|replica|sim|trace|virtual)\//;
/** It counts the objects in the heap. */
const ALONE = "packages/replica/test/at-rest.test.ts";
const FILES_PER_PROCESS = 40;

/** Returns the files of each process, in the given order of their first files. */
export function testProcesses(files: readonly TestFile[]): readonly (readonly TestFile[])[] {
  const processes: TestFile[][] = [];
  const open = new Map<string, TestFile[]>();
  for (const file of files) {
    const name = file.source === ALONE ? undefined : SHARING.exec(file.source)?.[1];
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
