/**
 * `holdfast cluster`, also run by `npm start`: several servers on this machine under one
 * supervisor.
 */

import { mkdirSync } from "node:fs";
import { DIRECTORY_MODE, formatAddress } from "@holdfast/node";
import type { PageServer } from "@holdfast/server";
import { openClusterData } from "../local-cluster/cluster-data.ts";
import {
  CLUSTER_FLAGS,
  type ClusterOptions,
  clusterOptions,
  serveArguments,
} from "../local-cluster/cluster-plan.ts";
import { Supervisor } from "../local-cluster/supervisor.ts";
import { canListen } from "../program/addresses.ts";
import { CliError, failWith, lineOf } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { type Color, paint, printLabeled, wantsColor } from "../program/output.ts";
import { watchForStop } from "../program/stop-signal.ts";
import { PROGRAM_FILE } from "../program-file.ts";
import { clientNames } from "../serve/serve-options.ts";

const OPEN_NOTE =
  "this is a demonstration: every user of this machine can read and change its data";

export const cluster: Command = {
  call: "holdfast cluster",
  summary: "Run a whole cluster on this machine, for tests and to try Holdfast out",
  flags: CLUSTER_FLAGS,
  examples: ["holdfast cluster", "holdfast cluster --nodes 5 --dir /tmp/five --port 8001"],
  async run(settings) {
    const options = clusterOptions(settings);
    await checkPorts(options);
    const isNew = await openClusterData(options.dir, options.nodes);
    makeTraceDir(options.traceDir);
    const print = linePrinter();
    let page: PageServer | undefined;
    const supervisor = new Supervisor({
      print,
      onEvent: (event) => page?.addEvent(event),
      // A new cluster needs all nodes to form. After that a majority is enough.
      needed: isNew ? options.nodes : Math.floor(options.nodes / 2) + 1,
      servers: options.servers.map(({ id, client }) => ({
        id,
        client,
        command: [process.execPath, PROGRAM_FILE, ...serveArguments(options, id)],
      })),
    });
    const stop = watchForStop(() => supervisor.kill());
    page = await openPage(options, supervisor);
    if (page !== undefined) print("cluster", "green", `open ${page.url} in a browser`);
    print("cluster", "yellow", OPEN_NOTE);
    supervisor.start();
    if (settings.has("write-test")) page?.startTest();
    const failure = await Promise.race([stop.requested.then(() => undefined), supervisor.failed]);
    page?.stopTest();
    await supervisor.stop();
    await page?.close();
    if (failure !== undefined) throw new CliError(failure);
    return 0;
  },
};

async function openPage(
  { page: address, servers, passedOn }: ClusterOptions,
  controls: Supervisor,
): Promise<PageServer | undefined> {
  if (address === undefined) return undefined;
  const code = await import("../server-code.ts");
  const names = clientNames(passedOn);
  const clients = servers.map(({ id, client }) => ({ id, address: formatAddress(client) }));
  return await code.PageServer.open({
    address,
    names,
    servers: clients,
    controls,
    isOpen: true,
  }).catch(failWith);
}

function makeTraceDir(dir: string | undefined): void {
  if (dir === undefined) return;
  try {
    mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE });
  } catch (cause) {
    throw new CliError(`Cannot create the trace directory ${dir}: ${lineOf(cause)}`, {
      cause,
    });
  }
}

/**
 * Checks all ports before anything is started or written. A port in use should cause one error
 * message, not three half-started servers.
 */
async function checkPorts({ servers, page }: ClusterOptions): Promise<void> {
  if (page !== undefined && !(await canListen(page))) {
    throw new CliError(
      `Address ${formatAddress(page)} of the live page is already in use; choose another port ` +
        "with --page-port, or turn the page off with --page-port 0",
    );
  }
  for (const { id, client, peer } of servers) {
    for (const [what, address] of [
      ["Client", client],
      ["Peer", peer],
    ] as const) {
      if (await canListen(address)) continue;
      throw new CliError(
        `${what} address ${formatAddress(address)} of member ${id} is already in use; choose other ports with --port`,
      );
    }
  }
}

/** Prints `member1 | line` in the member's color. The label is as wide as `cluster`. */
function linePrinter(): (who: string, color: Color, line: string) => void {
  const colored = wantsColor(process.env, process.stdout);
  return (who, color, line) => {
    const name = `${who.replace(" ", "")} |`;
    printLabeled(colored ? paint(color, name) : name, line);
  };
}
