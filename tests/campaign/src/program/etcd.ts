/** `npm run etcd`: compares the answers of the store or of a server with those of a real etcd. */

import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import {
  CliError,
  type Command,
  EXIT_FAILED,
  printLine,
  watchForStop,
  wholeNumber,
} from "@holdfast/cli/internal";
import { Store } from "@holdfast/kv";
import { Comparison } from "../etcd/comparison.ts";
import { Etcd } from "../etcd/etcd.ts";
import { storeMode } from "../etcd/store-mode.ts";
import { counted, duration, grouped } from "../number-text.ts";

const SEQUENCES = 1000;
/** From here on, a run must have seen every kind of request and error. */
const SEQUENCES_FOR_ALL = 500;
const EXIT_STOPPED = 130;

export const etcd: Command = {
  call: "npm run etcd --",
  summary: "Compare the answers of the store or of a server with those of a real etcd",
  flags: [
    { name: "grpc", help: "Compare a whole server by gRPC, instead of the bare store" },
    { name: "sequences", value: "N", help: `Sequences of requests (default ${SEQUENCES})` },
    { name: "seed", value: "N", help: "Seed of the first sequence (default random)" },
    { name: "etcd", value: "FILE", help: "The etcd program (default etcd, from the PATH)" },
  ],
  examples: ["npm run etcd", "npm run etcd -- --grpc", "npm run etcd -- --seed 42 --sequences 1"],
  async run(settings) {
    const sequences = wholeNumber(settings, "sequences", { fallback: SEQUENCES, min: 1, max: 1e9 });
    const seed = wholeNumber(settings, "seed", { fallback: randomInt(2 ** 31), min: 0, max: 1e12 });
    const program = settings.get("etcd") ?? "etcd";
    if (!canRun(program)) {
      throw new CliError(
        "This needs etcd: install it with apt-get install etcd-server, or set --etcd",
      );
    }
    const stop = watchForStop();
    const abort = new AbortController();
    void stop.requested.then(() => abort.abort());
    const setup = { print: printLine, signal: abort.signal };
    const startEtcd = (): Promise<Etcd> => Etcd.start(program);
    // The other commands of this program start faster without the server.
    const comparison = settings.has("grpc")
      ? new Comparison((await import("../etcd/grpc/grpc-mode.ts")).grpcMode(startEtcd), setup)
      : new Comparison(
          storeMode(startEtcd, () => new Store()),
          setup,
        );
    const startedAt = performance.now();
    await comparison.run(seed, sequences);
    stop.dispose();
    printLine(`Seeds from ${seed}, ${duration(performance.now() - startedAt)}`);
    const exitCode = report(comparison);
    return abort.signal.aborted ? EXIT_STOPPED : exitCode;
  },
};

/** True if this program exists. */
export function canRun(etcd: string): boolean {
  return spawnSync(etcd, ["--version"]).status === 0;
}

/** Returns the exit code. */
function report({
  sequences,
  differences,
  requests,
  errors,
}: Pick<Comparison<never>, "sequences" | "differences" | "requests" | "errors">): number {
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
