/** `holdfast page`: the live page of a cluster that runs elsewhere. It can't stop members. */

import { address } from "../program/addresses.ts";
import { failWith } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { printLine } from "../program/output.ts";
import { watchForStop } from "../program/stop-signal.ts";
import {
  addressesOf,
  CLUSTER_FLAGS,
  clusterAccess,
  directoryMemberOf,
} from "../remote/cluster-flags.ts";
import { CLIENT_NAMES_FLAG, clientNames } from "../serve/serve-options.ts";

const DEFAULT_ADDRESS = { host: "127.0.0.1", port: 7000 };

export const page: Command = {
  call: "holdfast page",
  summary: "Show a running cluster in the browser, and edit its keys and jobs",
  flags: [
    {
      name: "listen",
      value: "HOST:PORT",
      help: "Listen here (default 127.0.0.1:7000); browsers need the printed address",
    },
    CLIENT_NAMES_FLAG,
    ...CLUSTER_FLAGS,
  ],
  examples: ["holdfast page --members db1:7101,db2:7101,db3:7101 --listen 127.0.0.1:7000"],
  async run(settings) {
    const servers = await addressesOf(settings);
    const access = clusterAccess(settings);
    const listen = address(settings, "listen", DEFAULT_ADDRESS);
    const names = [listen.host, ...clientNames(settings)];
    const { PageServer } = await import("../server-code.ts");
    const stop = watchForStop();
    const options = { address: listen, names, servers, access, onLine: printLine };
    const server = await PageServer.open(options).catch(failWith);
    printLine(`open ${server.url} in a browser; Ctrl-C ends it`);
    const moves = directoryMemberOf(settings)?.follow((moved) => server.moveTo(moved));
    await stop.requested;
    await moves?.close();
    await server.close();
    return 0;
  },
};
