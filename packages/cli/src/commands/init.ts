/** `holdfast init`: founds a cluster among replicas that find each other by DNS. */

import { CallError, callAt, mayBeDone, parseAddress } from "@holdfast/node";
import { CliError, failWith, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import type { Settings } from "../program/flags.ts";
import { printLine } from "../program/output.ts";
import {
  CLUSTER_FLAGS,
  clusterAccess,
  discoverOf,
  namedEndpoints,
} from "../remote/cluster-flags.ts";
import type { Endpoint } from "../remote/endpoint-status.ts";
import { namingTlsFlags } from "../remote/tls-flags.ts";

export const init: Command = {
  call: "holdfast init",
  summary: "Found a cluster in the replica on this machine; run it once for a new deployment",
  flags: CLUSTER_FLAGS,
  examples: ["holdfast init", "holdfast init --discover visits:7101 --members 10.0.0.1:7101"],
  async run(settings) {
    const address = replicaOf(settings, await namedEndpoints(settings));
    // It never tries another replica: the first one may have founded a cluster all the same.
    const answer = await callAt(address, { call: "init" }, clusterAccess(settings)).catch(
      (error: unknown) => failWith(explained(error, address)),
    );
    const { restoredFrom } = Object(answer);
    const done = restoredFrom
      ? `restored a backup of cluster ${restoredFrom}`
      : "founded a cluster";
    printLine(`The replica at ${address} has ${done}. The others join it by themselves.`);
    return 0;
  },
};

function replicaOf(settings: Settings, [given, another]: readonly Endpoint[]): string {
  if (another !== undefined) {
    throw new UsageError("Only one replica may found the cluster: give --members one address");
  }
  if (given !== undefined) return given.address;
  const name = discoverOf(settings);
  if (name !== undefined) return `127.0.0.1:${parseAddress(name).port}`;
  throw new UsageError("Run this beside a replica, with its HOLDFAST_DISCOVER or with --discover");
}

function explained(cause: unknown, address: string): unknown {
  if (!(cause instanceof CallError)) return cause;
  const error = (text: string): CliError => new CliError(text, { cause });
  if (cause.reason === "unknown-call") {
    return error(`The member at ${address} has a list of members, so it needs no holdfast init`);
  }
  if (mayBeDone(cause)) {
    const remedy = "run the command again in the same replica, and in no other";
    return error(`The outcome is unknown: ${cause.message}; ${remedy}`);
  }
  if (cause.code === "CALL_REFUSED") return cause;
  const why = namingTlsFlags(cause.message);
  return error(`No replica answers at ${why}; run this in one, or name it with --members`);
}
