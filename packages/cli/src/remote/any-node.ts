/** Asks a running node on its port for peers, as an operator. */

import { type Address, addressesFromEnv, parseAddress } from "holdfast/internal";
import { CallError, type TlsOptions } from "holdfast/replica";
import { addressesIn } from "../program/addresses.ts";
import { CliError, lineOf, UsageError } from "../program/cli-error.ts";
import { type Flag, missing, type Settings } from "../program/flags.ts";
import { parseTls, TLS_FLAGS } from "./tls-flags.ts";

export const PEER_FLAGS: readonly Flag[] = [
  {
    name: "peer",
    value: "HOST:PORT,...",
    help: "Peer address of any running node (default: HOLDFAST_MEMBERS)",
  },
  ...TLS_FLAGS,
];

/** Calls `ask` with one address after the other until a node can be reached. Throws `CliError`. */
export async function askAnyNode<T>(
  settings: Settings,
  ask: (address: Address, tls: TlsOptions | undefined) => Promise<T>,
): Promise<T> {
  const addresses = peersIn(settings);
  if (addresses === undefined) throw missing("peer");
  const tls = parseTls(settings);
  const failures: CallError[] = [];
  for (const one of addresses) {
    try {
      return await ask(parseAddress(one), tls);
    } catch (error) {
      if (error instanceof CliError) throw error;
      if (!(error instanceof CallError) || error.code !== "NOT_REACHED") {
        throw new CliError(lineOf(error), { cause: error });
      }
      failures.push(error);
    }
  }
  const reasons = failures.map(({ message }) => message).join("; ");
  throw new CliError(`No node answers: ${reasons}`, { cause: failures.at(-1) });
}

/** The addresses in `--peer`, or else in `HOLDFAST_MEMBERS`. Throws `UsageError`. */
export function peersIn(settings: Settings): readonly string[] | undefined {
  const text = settings.get("peer");
  if (text !== undefined) return addressesIn("peer", text);
  try {
    return addressesFromEnv();
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
