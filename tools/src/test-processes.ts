/**
 * Decides which test files share a process. Starting one and compiling the same code again takes
 * longer than most files with tests.
 */

import { writeFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { TestFile } from "./test-files.ts";

/**
 * The files of each shared process. They run the same code, leave the process as they found it,
 * and have no hooks outside of a `describe`, so they can't disturb each other.
 */
const SHARING: readonly (readonly RegExp[])[] = [
  [/^packages\/raft\//],
  [/^packages\/replica\//],
  [/^packages\/(cluster|kv|member)\//],
  [/^packages\/explorer\//],
  [/^packages\/linearizability\//],
  [/^tests\/lab\//],
  [/^packages\/server\//],
  [
    /^packages\/(sim|trace|virtual)\//,
    /campaign\/test\/(application-machine|store-machine|sim-engine|store-checks)\./,
    /node\/test\/simulated-readme\./,
  ],
  [/campaign\/test\/(seeds|store-seeds|library-seeds|hashes)\./],
  [/campaign\/test\/(campaign|etcd|guarded-machine|planted-\w+|sim-options|summary)\./],
  [/web\/test\/(browser|one-cluster|real-cluster)\./],
  [/cli\/test\/(cluster-data|cut-off|options|output|status|supervisor|tls)\./],
  [
    /node\/test\/(client-lane|commit-\w+|connect|explain|machine-reports|mistakes)\./,
    /node\/test\/(network-(?!faults|restart)|open-node|tls-rotation|trace-file)/,
  ],
  [/node\/test\/(data-syncs|full-disk|handshake|members|metrics|node-log|sentences|traps)\./],
];
/** They measure the memory or the files of their process. */
const ALONE = /\/(at-rest|event-stream|large-responses|open-files|server\/test\/watch)\.test\.ts$/;

/** Returns the files of each process, in the given order of their first files. */
export function testProcesses(files: readonly TestFile[]): readonly (readonly TestFile[])[] {
  const processes = new Map<unknown, TestFile[]>();
  for (const file of files) {
    const group = groupOf(file) ?? file;
    processes.set(group, [...(processes.get(group) ?? []), file]);
  }
  return [...processes.values()];
}

function groupOf({ source }: TestFile): readonly RegExp[] | undefined {
  if (ALONE.test(source)) return undefined;
  return SHARING.find((group) => group.some((files) => files.test(source)));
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
