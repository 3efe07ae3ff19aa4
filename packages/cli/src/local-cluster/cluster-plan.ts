/** The settings of `holdfast cluster`, and the settings of each server that result from them. */

import { join } from "node:path";
import { type Address, formatAddress } from "@holdfast/node";
import { UsageError } from "../program/cli-error.ts";
import { type Flag, type Settings, wholeNumber } from "../program/flags.ts";
import { NUMBER_FLAGS } from "../serve/number-flags.ts";
import { SERVE_FLAGS } from "../serve/serve-options.ts";
import { memberDirOf } from "./cluster-data.ts";

const HOST = "127.0.0.1";

/** Difference between the peer port and the client port of a node. */
const PEER_PORT_OFFSET = 100;

/** Shorter than the defaults of `serve`, as messages on one machine take no time. */
const TIMING = { "election-timeout-ms": "500", "heartbeat-ms": "50" };

/** Settings that are passed on to every server. */
const PASSED_ON = ["machine", ...NUMBER_FLAGS.map(({ name }) => name), "client-names", "http2"];

export const CLUSTER_FLAGS: readonly Flag[] = [
  { name: "nodes", value: "COUNT", help: "Number of members, 1 to 9 (default 3)" },
  { name: "dir", value: "DIR", help: "Data directory (default ./data)" },
  {
    name: "port",
    value: "PORT",
    help: "Client port of member 1; others follow, peer ports are 100 higher (default 7001)",
  },
  {
    name: "page-port",
    value: "PORT",
    help: "Port of the live page (default: one below --port); 0 turns page and write test off",
  },
  { name: "write-test", help: "Start the write test of the page at once, as npm start does" },
  ...SERVE_FLAGS.filter((flag) => PASSED_ON.includes(flag.name)).map((flag) =>
    flag.name in TIMING
      ? { ...flag, help: flag.help.replace(/\(.*\)/, `(default ${defaultTiming(flag.name)})`) }
      : flag,
  ),
  { name: "trace", value: "DIR", help: "Write a trace of each member to DIR/node-1.ndjson, ..." },
];

export interface ClusterOptions {
  readonly nodes: number;
  readonly dir: string;
  /** Settings for every server, by flag name. */
  readonly passedOn: ReadonlyMap<string, string>;
  readonly servers: readonly ServerPlan[];
  /** Where the live page is served. Absent if it is turned off. */
  readonly page?: Address;
  /** Directory for the traces of the servers. */
  readonly traceDir?: string;
}

export interface ServerPlan {
  readonly id: number;
  readonly dir: string;
  readonly client: Address;
  readonly peer: Address;
}

/** Throws `UsageError`. */
export function clusterOptions(settings: Settings): ClusterOptions {
  const nodes = wholeNumber(settings, "nodes", { fallback: 3, min: 1, max: 9 });
  const dir = settings.get("dir") ?? "./data";
  const port = wholeNumber(settings, "port", { fallback: 7001, min: 1, max: 65_535 });
  if (port + PEER_PORT_OFFSET + nodes - 1 > 65_535) {
    throw new UsageError(`--port is too high for ${nodes} members, got ${port}`);
  }
  const pagePort = wholeNumber(settings, "page-port", { fallback: port - 1, min: 0, max: 65_535 });
  const passedOn = new Map<string, string>(Object.entries(TIMING));
  for (const name of PASSED_ON) {
    const value = settings.get(name);
    if (value !== undefined) passedOn.set(name, value);
  }
  const servers = Array.from({ length: nodes }, (_, i) => ({
    id: i + 1,
    dir: memberDirOf(dir, i + 1),
    client: { host: HOST, port: port + i },
    peer: { host: HOST, port: port + PEER_PORT_OFFSET + i },
  }));
  if (servers.some(({ client, peer }) => [client.port, peer.port].includes(pagePort))) {
    throw new UsageError(`--page-port must not be the port of a member, got ${pagePort}`);
  }
  const traceDir = settings.get("trace");
  return {
    nodes,
    dir,
    passedOn,
    servers,
    ...(pagePort !== 0 && { page: { host: HOST, port: pagePort } }),
    ...(traceDir !== undefined && { traceDir }),
  };
}

/** Command line of one server, without the name of the program. */
export function serveArguments(options: ClusterOptions, id: number): string[] {
  const server = options.servers.find((candidate) => candidate.id === id);
  if (server === undefined) throw new UsageError(`There is no member ${id}`);
  const peers = options.servers.map(({ id: peer, peer: at }) => `${peer}=${formatAddress(at)}`);
  return [
    "serve",
    `--id=${id}`,
    `--dir=${server.dir}`,
    `--client=http://${formatAddress(server.client)}`,
    `--peers=${peers.join(",")}`,
    ...[...options.passedOn].map(([name, value]) => `--${name}=${value}`),
    ...(options.traceDir === undefined
      ? []
      : [`--trace=${join(options.traceDir, `node-${id}.ndjson`)}`]),
  ];
}

function defaultTiming(name: string): string {
  return name in TIMING ? TIMING[name as keyof typeof TIMING] : "";
}
