/** Where the cluster is: the same flags and variable for every command that talks to one. */

import { addressesFromEnv } from "holdfast/internal";
import { addressesIn } from "../program/addresses.ts";
import { lineOf, UsageError } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";
import { TLS_FLAGS } from "./tls-flags.ts";

/** A member has a port for peers, clients and operators. A server has one for HTTP, too. */
export type PortKind = "peer" | "http";

export interface Endpoint {
  /** `host:port`. */
  readonly address: string;
  /** What to try first. It may turn out to be the other kind. */
  readonly kind: PortKind;
}

const LIST = "HOST:PORT,...";
const ADDRESS_FLAGS: readonly Flag[] = [
  {
    name: "members",
    value: LIST,
    help: "Peer or HTTP addresses (default: HOLDFAST_MEMBERS, or else `holdfast cluster`)",
  },
  { name: "endpoints", value: LIST, help: "Same as --members" },
  { name: "peer", value: LIST, help: "Same as --members" },
];

export const CLUSTER_FLAGS: readonly Flag[] = [...ADDRESS_FLAGS, ...TLS_FLAGS];

/** The first port of each kind in `holdfast cluster`. */
const LOCAL_PORTS = { http: 7001, peer: 7101 } as const;

/**
 * The addresses in the flags, or else in `HOLDFAST_MEMBERS`, or else those of `holdfast cluster` of
 * the kind `local`. Throws `UsageError`.
 */
export function addressesOf(settings: Settings, local: PortKind): readonly Endpoint[] {
  const given = givenAddresses(settings);
  if (given.length > 0) return given;
  const members = fromVariable();
  if (members !== undefined) return members.map((address) => ({ address, kind: "peer" }));
  // A script whose variable has lost its value must not change some other cluster.
  if (local === "peer" && process.env["HOLDFAST_MEMBERS"] !== undefined) {
    throw new UsageError("HOLDFAST_MEMBERS is empty: fill it in, unset it, or use --members");
  }
  return [0, 1, 2].map((at) => ({ address: `127.0.0.1:${LOCAL_PORTS[local] + at}`, kind: local }));
}

/** The addresses in the flags. Throws `UsageError`. */
export function givenAddresses(settings: Settings): readonly Endpoint[] {
  return ADDRESS_FLAGS.flatMap(({ name }) => {
    const text = settings.get(name);
    const kind: PortKind = name === "endpoints" ? "http" : "peer";
    return text === undefined ? [] : addressesIn(name, text).map((address) => ({ address, kind }));
  });
}

/** The error if none of the addresses leads to a member. */
export function unreached(settings: Settings, reasons: string): string {
  const isLocal = givenAddresses(settings).length === 0 && fromVariable() === undefined;
  if (!isLocal) return `No node answers: ${reasons.replaceAll("option tls", "set of --tls flags")}`;
  const remedy =
    "start one with holdfast cluster, or name yours with --members or HOLDFAST_MEMBERS";
  return `No cluster answers at 127.0.0.1:${LOCAL_PORTS.peer}: ${remedy}`;
}

function fromVariable(): readonly string[] | undefined {
  try {
    return addressesFromEnv();
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
