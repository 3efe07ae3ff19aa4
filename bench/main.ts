/** `npm run bench`: runs the benchmarks one after the other, each in its own process. */

import { fork } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { TEST_SECRET } from "@holdfast/testkit";
import { isFindings, machineLine, type Row } from "./harness/report.ts";

/** With `HOLDFAST_SECRET=none`, a run shows what the default costs. */
const SECRET = process.env["HOLDFAST_SECRET"] ?? TEST_SECRET;

/** The benchmarks by folder, in the order in which they run. */
const FOLDERS: Readonly<Record<string, readonly string[]>> = {
  parts: ["core", "values", "atomic", "wal"],
  replicas: ["cluster", "trace", "tls", "snapshot"],
  store: ["store"],
  cost: ["cost"],
  library: [
    "clients",
    "warm",
    "differences",
    "idempotency",
    "start",
    "memory",
    "disk",
    "rival",
    "release",
    "writes",
    "waiters",
    "turns",
    "overload",
    "schedules",
    "watches",
    "links",
    "workers",
  ],
  server: ["abuse", "grpc", "failover", "growth", "puts", "kills", "capped", "reads"],
  minority: ["minority"],
  simulator: ["sim", "playground"],
};
const LONG = [
  "clients",
  "idempotency",
  "turns",
  "overload",
  "memory",
  "disk",
  "abuse",
  "waiters",
  "schedules",
  "links",
  "workers",
  "kills",
  "capped",
  "reads",
];
const WITH_ETCD = ["rival", "grpc", "failover", "growth", "puts", "minority"];
/** These run only if they are named. */
const ON_REQUEST: readonly string[] = [...LONG, ...WITH_ETCD, "playground", "release", "writes"];
const NAMES = Object.values(FOLDERS)
  .flat()
  .filter((name) => !ON_REQUEST.includes(name));
/** Time limit of a benchmark. */
const MS_MAX = 300_000;
const ON_REQUEST_MS_MAX = 7_200_000;
const SIGNALS = ["SIGINT", "SIGTERM"] as const;
const RESULTS = resolve(fileURLToPath(import.meta.url), "../../results");
const USAGE = `Usage: npm run bench -- [--json] [${[...NAMES, ...ON_REQUEST].join(" | ")}]...

Runs the given benchmarks, or all except those that
  take long: ${LONG.join(", ")}
  need etcd (apt-get install etcd-server, or --etcd FILE): ${WITH_ETCD.join(", ")}
  need Chromium: playground
  build a release to compare with (--from VERSION, default: the last): release, writes
--from VERSION also adds that release to clients, workers, grpc, growth and puts.
--redis FILE adds redis-server to clients and workers.
--postgres DIR adds the Postgres with initdb in DIR to clients.
--scale SHARE makes idempotency, workers, growth, puts, kills, capped and reads smaller, to try them out.
--go-client FILE lets the program benchmark of etcd make the calls of puts.
--only WORD,... runs only the rows of release or minority that have these words, such as client,ask,64.
  For growth it names sizes (such as history, 50mb, 500mb-130k, 500mb-mixed) or servers.
  For clients it names the callers (follower, client, leader).
  For overload it names loads (commands, locks, jobs, schedules, watches).
  For links it names rows (leader, follower, client, join).
  For reads it names steps (member, client, gRPC, JSON, CLI, replay, transfer, deletion).
--json also writes the results to bench/results/.`;

/** Runs a benchmark and resolves with its results. */
async function runOne(name: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const folder = Object.keys(FOLDERS).find((one) => FOLDERS[one]?.includes(name));
  const child = fork(fileURLToPath(new URL(`./${folder}/${name}.js`, import.meta.url)), {
    // The library needs a secret. A server in etcd's place has none by default, like etcd.
    env: { ...process.env, HOLDFAST_SECRET: folder === "server" ? "none" : SECRET },
    timeout: ON_REQUEST.includes(name) ? ON_REQUEST_MS_MAX : MS_MAX,
    killSignal: "SIGKILL",
  });
  // Pass signals on, so that the benchmark can clean up before this process ends.
  const stop = (signal: NodeJS.Signals): void => {
    child.kill(signal);
  };
  for (const signal of SIGNALS) process.on(signal, stop);
  child.on("message", (message) => {
    if (isFindings(message)) rows.push(...message.rows);
  });
  const ending = await new Promise<string>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
  });
  for (const signal of SIGNALS) process.off(signal, stop);
  if (ending === "exit code 0") return rows;
  console.error(`Benchmark ${name} failed: ${ending}`);
  process.exit(1);
}

async function save(results: Readonly<Record<string, readonly Row[]>>): Promise<void> {
  await mkdir(RESULTS, { recursive: true });
  const at = new Date().toISOString();
  const file = join(RESULTS, `${at.replaceAll(":", "-")}.json`);
  await writeFile(
    file,
    `${JSON.stringify({ at, machine: machineLine(), results }, undefined, 2)}\n`,
  );
  console.log(`Results written to ${file}`);
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      json: { type: "boolean", default: false },
      etcd: { type: "string", default: "etcd" },
      redis: { type: "string", default: "" },
      postgres: { type: "string", default: "" },
      from: { type: "string", default: "" },
      scale: { type: "string", default: "1" },
      "go-client": { type: "string", default: "" },
      only: { type: "string", default: "" },
      help: { type: "boolean", default: false },
    },
  });
  const unknown = positionals.find((name) => ![...NAMES, ...ON_REQUEST].includes(name));
  if (values.help || unknown !== undefined) {
    if (unknown !== undefined) console.error(`Unknown benchmark ${JSON.stringify(unknown)}\n`);
    console.log(USAGE);
    process.exitCode = unknown === undefined ? 0 : 2;
    return;
  }
  process.env["ETCD"] = values.etcd;
  process.env["REDIS_SERVER"] = values.redis;
  process.env["POSTGRES_BIN"] = values.postgres && resolve(values.postgres);
  process.env["RELEASE"] = values.from;
  process.env["ONLY"] = values.only;
  process.env["SCALE"] = values.scale;
  process.env["GO_CLIENT"] = values["go-client"];
  console.log(machineLine());
  const results: Record<string, readonly Row[]> = {};
  for (const name of positionals.length === 0 ? NAMES : positionals) {
    console.log("");
    results[name] = await runOne(name);
  }
  if (values.json) await save(results);
}

await main();
