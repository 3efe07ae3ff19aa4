/** `holdfast serve`: runs one node with its HTTP server until it is stopped or fails. */

import { openServer } from "@holdfast/server";
import { formatAddress, leaderIn } from "holdfast/internal";
import type { Logger } from "holdfast/replica";
import {
  isSupervised,
  notifySupervisor,
  onSupervisorMessage,
} from "../local-cluster/supervision.ts";
import { CliError, EXIT_FAILED, lineOf } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { printError, printLine } from "../program/output.ts";
import { watchForStop } from "../program/stop-signal.ts";
import { showJoining } from "../serve/joining-progress.ts";
import { loadMachine } from "../serve/machine-file.ts";
import { SERVE_FLAGS, type ServeOptions, serveOptions } from "../serve/serve-options.ts";

export const serve: Command = {
  call: "holdfast serve",
  summary: "Run one node of a cluster",
  flags: SERVE_FLAGS,
  examples: [
    "holdfast serve --id 1 --dir data/1 --client 127.0.0.1:7001 \\",
    "    --peers 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103",
    "holdfast serve --config node-1.json --machine ./app.js",
  ],
  async run(settings) {
    const options = serveOptions(settings);
    try {
      return await serveUntilStopped(options);
    } catch (error) {
      const failure = new CliError(explained(error, options), { cause: error });
      if (!isSupervised()) throw failure;
      notifySupervisor({ kind: "failed", message: failure.message });
      return failure.exitCode;
    }
  },
};

async function serveUntilStopped(options: ServeOptions): Promise<number> {
  const { id, dir, listen, client, clientNames, peers, timing, trace, tls } = options;
  const { historyMb, quotaMb } = options;
  const machine = options.machine === undefined ? undefined : await loadMachine(options.machine);
  const stop = watchForStop();
  let fail: (error: Error) => void = () => {};
  const failed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  const server = await openServer({
    id,
    dir,
    listen: formatAddress(listen),
    peers: Object.fromEntries([...peers].map(([peer, at]) => [peer, formatAddress(at)])),
    client: formatAddress(client),
    clientNames,
    timing,
    snapshot: { everyEntries: options.snapshotEntries },
    requestTimeoutMs: options.requestTimeoutMs,
    ...(historyMb === undefined ? {} : { historyBytesMax: historyMb * 1e6 }),
    ...(quotaMb === undefined ? {} : { quotaBytes: quotaMb * 1e6 }),
    ...(machine === undefined ? {} : { machine }),
    ...(trace === undefined ? {} : { trace }),
    ...(tls === undefined ? {} : { tls }),
    log: LOG,
    observe: (event) => {
      const known = leaderIn(event, id);
      if (known !== undefined) notifySupervisor({ kind: "leader", ...known });
    },
    onFailure: fail,
  });
  const addresses = `clients on http://${server.address}, for peers on ${formatAddress(listen)}`;
  printLine(`listens for ${addresses}; data in ${dir}`);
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
  reportFailure(`node ${id} has stopped: ${explained(end, options)}`);
  return EXIT_FAILED;
}

function explained(error: unknown, { machine }: ServeOptions): string {
  const line = lineOf(error);
  const lacksMachine = machine === undefined && /this node has (version )?0\b/.test(line);
  return lacksMachine
    ? "This cluster runs a state machine: start this server with its --machine"
    : line;
}

/** Why a node has stopped is printed last, by `reportFailure`. */
const LOG: Logger = {
  debug: () => {},
  info: (_fields, text) => printLine(text),
  warn: (_fields, text) => printLine(text),
  error: (fields, text) => {
    if (!("event" in fields && fields.event === "failed")) printLine(text);
  },
};

function reportFailure(message: string): void {
  if (isSupervised()) notifySupervisor({ kind: "failed", message });
  else printError(`holdfast serve: ${message}`);
}
