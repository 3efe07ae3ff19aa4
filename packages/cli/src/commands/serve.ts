/** `holdfast serve`: runs one node with its HTTP server until it is stopped or fails. */

import type { Logger } from "@holdfast/node";
import { claimPool, leaderIn } from "@holdfast/node";
import { MachineVersionError } from "@holdfast/replica";
import {
  isSupervised,
  notifySupervisor,
  onSupervisorMessage,
} from "../local-cluster/supervision.ts";
import { CliError, EXIT_FAILED, failWith, lineOf } from "../program/cli-error.ts";
import { type Command, helpFor } from "../program/command.ts";
import { secretRefusal } from "../program/flags.ts";
import { printError, printLine } from "../program/output.ts";
import { watchForStop } from "../program/stop-signal.ts";
import { withoutMetricsPort } from "../serve/client-ports.ts";
import { withConfigFile } from "../serve/config-file.ts";
import { asksFor, isNamedEtcd, versionLines } from "../serve/etcd/etcd-command.ts";
import { etcdLaunch } from "../serve/etcd/etcd-launch.ts";
import { isEtcdStart } from "../serve/etcd/read-settings.ts";
import { failedRestoreIn } from "../serve/failed-restore.ts";
import { allowHeapGrowth } from "../serve/heap-growth.ts";
import { showJoining } from "../serve/joining-progress.ts";
import { loadMachine } from "../serve/machine-file.ts";
import { type AnyLaunch, LOG_LEVELS, SERVE_FLAGS, serveOptions } from "../serve/serve-options.ts";
import { notifySystemd } from "../serve/systemd.ts";
import { checkOwnStart } from "../serve/unused-settings.ts";

export const serve: Command = {
  call: "holdfast serve",
  summary: "Run one member of a cluster",
  flags: SERVE_FLAGS,
  examples: [
    "holdfast serve --id 1 --dir data/1 --metrics 127.0.0.1:7001 \\",
    "    --peers 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103",
    "holdfast serve --discover visits:7101 --id visits-0 --dir /data --metrics 0.0.0.0:7001",
    "holdfast serve --config node-1.json --machine ./app.js",
    "holdfast serve --name db1 --data-dir db1.etcd     # or any flags and ETCD_* variables of etcd",
    "holdfast serve --config-file etcd.conf.yml",
  ],
  async run(flags) {
    const settings = withConfigFile(flags, SERVE_FLAGS, printLine);
    checkOwnStart(settings, process.env, printLine);
    const launch = serveOptions(settings);
    const failedRestore = failedRestoreIn(launch.server.dir);
    if (failedRestore !== undefined) throw new CliError(failedRestore);
    return await start(launch);
  },
  runForeign(argv) {
    if (asksFor("help", argv)) return show(helpFor(serve));
    if (asksFor("version", argv)) return showVersions();
    if (argv.some((word) => /^--?secret(=|$)/.test(word))) throw secretRefusal("flag --secret");
    if (!isNamedEtcd() && !isEtcdStart(withoutMetricsPort(argv), process.env)) return undefined;
    return etcdLaunch(argv, process.env, printLine).then(start, failWith);
  },
};

function show(text: string): Promise<number> {
  printLine(text);
  return Promise.resolve(0);
}

async function showVersions(): Promise<number> {
  const { SERVER_VERSION } = await import("../server-code.ts");
  return await show(versionLines(SERVER_VERSION));
}

async function start(launch: AnyLaunch): Promise<number> {
  try {
    return await serveUntilStopped(launch);
  } catch (error) {
    const failure = new CliError(explained(error, launch), { cause: error });
    if (!isSupervised()) throw failure;
    notifySupervisor({ kind: "failed", message: failure.message });
    return failure.exitCode;
  }
}

async function serveUntilStopped(launch: AnyLaunch): Promise<number> {
  const { server: options, machineFile, logLevel } = launch;
  const { id, dir, listen } = options;
  const { openServerInternally } = await import("../server-code.ts");
  const machine = machineFile === undefined ? undefined : await loadMachine(machineFile);
  const stop = watchForStop();
  let fail: (error: Error) => void = () => {};
  const failed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  if (machine === undefined) claimPool();
  const server = await openServerInternally({
    ...options,
    ...(machine === undefined ? {} : { machine }),
    log: logFrom(logLevel),
    observe: (event) => {
      const known = leaderIn(event, id);
      if (known !== undefined) notifySupervisor({ kind: "leader", ...known });
    },
    onFailure: fail,
  });
  if (machine === undefined) allowHeapGrowth();
  const peers = `for peers on ${listen ?? server.status().address}`;
  printLine(`listens ${[...portsOf(launch, server.address), peers].join(", ")}; data in ${dir}`);
  notifySystemd(printLine);
  const stopListening = onSupervisorMessage(({ kind }) => server.setCutOff(kind === "cut-off"));
  notifySupervisor({ kind: "listening" });
  const stopShowing = showJoining(() => server.status());
  const end = await Promise.race([stop.requested, failed]);
  stopShowing();
  if (typeof end === "string") printLine(`stopping: ${end}`);
  await server.close();
  stopListening();
  stop.dispose();
  if (typeof end === "string") return 0;
  reportFailure(`member ${server.status().id} has stopped: ${explained(end, launch)}`);
  return EXIT_FAILED;
}

/** Names the ports besides the peer port. `address` is the first for clients, as it is bound. */
function portsOf({ server: { client, etcd } }: AnyLaunch, address: string): readonly string[] {
  const [first, ...others] = [client ?? []].flat();
  const urls = [`${first?.startsWith("https:") ? "https" : "http"}://${address}`, ...others];
  const metrics = etcd?.listenMetrics ?? [];
  return [
    ...(first === undefined ? [] : [`for clients on ${urls.join(" and ")}`]),
    ...(metrics.length === 0 ? [] : [`for health checks on ${metrics.join(" and ")}`]),
  ];
}

function explained(error: unknown, { machineFile }: AnyLaunch): string {
  const isMissing = error instanceof MachineVersionError && error.isMissing;
  return isMissing && machineFile === undefined
    ? "This cluster runs a state machine: start this server with its --machine"
    : lineOf(error);
}

/** Why a node has stopped is printed last, by `reportFailure`. */
function logFrom(lowest: AnyLaunch["logLevel"]): Logger {
  const at = (level: AnyLaunch["logLevel"]): Logger["info"] =>
    LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(lowest)
      ? () => {}
      : (_, text) => printLine(text);
  return {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: (fields, text) => {
      if (!("event" in fields && fields.event === "failed")) printLine(text);
    },
  };
}

function reportFailure(message: string): void {
  if (isSupervised()) notifySupervisor({ kind: "failed", message });
  else printError(`holdfast serve: ${message}`);
}
