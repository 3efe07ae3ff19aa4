/** `npm run etcd`: compares the answers of a server with those of a real etcd, by gRPC. */

import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import {
  CliError,
  type Command,
  EXIT_FAILED,
  printLine,
  watchForStop,
  wholeNumber,
} from "@holdfast/cli";
import type { Comparison } from "../etcd/comparison.ts";
import { counted, duration, grouped } from "../number-text.ts";

const COMPARED_VERSION = "3.5.30";
const SEQUENCES = 1000;
/** From here on, a run must have seen every kind of request and error. */
const SEQUENCES_FOR_ALL = 500;
const EXIT_STOPPED = 130;

export const etcd: Command = {
  call: "npm run etcd --",
  summary: "Compare the answers of a server with those of a real etcd",
  flags: [
    { name: "sequences", value: "N", help: `Sequences of requests (default ${SEQUENCES})` },
    { name: "seed", value: "N", help: "Seed of the first sequence (default random)" },
    { name: "etcd", value: "FILE", help: "The etcd program (default etcd, from the PATH)" },
  ],
  examples: ["npm run etcd", "npm run etcd -- --seed 42 --sequences 1"],
  async run(settings) {
    const sequences = wholeNumber(settings, "sequences", { fallback: SEQUENCES, min: 1, max: 1e9 });
    const seed = wholeNumber(settings, "seed", { fallback: randomInt(2 ** 31), min: 0, max: 1e12 });
    const program = settings.get("etcd") ?? "etcd";
    const version = versionOf(program);
    if (version === undefined) {
      throw new CliError(
        "This needs etcd: install it with apt-get install etcd-server, or set --etcd",
      );
    }
    const stop = watchForStop();
    const abort = new AbortController();
    void stop.requested.then(() => abort.abort());
    const isOld = version.localeCompare(COMPARED_VERSION, "en", { numeric: true }) < 0;
    if (isOld) printLine(`etcd ${version} is older than ${COMPARED_VERSION}: comparing less`);
    // The other commands of this program start faster without the server.
    const { Comparison } = await import("../etcd/comparison.ts");
    const { startEtcd } = await import("../etcd/servers.ts");
    const comparison = new Comparison({
      startEtcd: () => startEtcd(program),
      isOld,
      print: printLine,
      signal: abort.signal,
    });
    const startedAt = performance.now();
    await comparison.run(seed, sequences);
    stop.dispose();
    printLine(`Seeds from ${seed}, ${duration(performance.now() - startedAt)}`);
    const exitCode = report(comparison);
    return abort.signal.aborted ? EXIT_STOPPED : exitCode;
  },
};

/** Undefined if there is no such program. */
function versionOf(etcd: string): string | undefined {
  return /^etcd Version: (\S+)/.exec(String(spawnSync(etcd, ["--version"]).stdout))?.[1];
}

/** Returns the exit code. */
function report({ sequences, differences, requests, errors }: Comparison): number {
  const total = Object.values(requests).reduce((sum, count) => sum + count, 0);
  printLine(`${counted(sequences, "sequence")}, ${counted(total, "request")}: ${listed(requests)}`);
  printLine(`Errors: ${listed(errors)}`);
  const missing = Object.entries({ ...requests, ...errors }).filter(([, count]) => count === 0);
  const isIncomplete = sequences >= SEQUENCES_FOR_ALL && missing.length > 0;
  if (isIncomplete) printLine(`Never compared: ${missing.map(([name]) => name).join(", ")}`);
  printLine(`${counted(differences, "unexplained difference")}`);
  return differences > 0 || total === 0 || isIncomplete ? EXIT_FAILED : 0;
}

function listed(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([name, count]) => `${grouped(count)} ${name}`)
    .join(", ");
}
