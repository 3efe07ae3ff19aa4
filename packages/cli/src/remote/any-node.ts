/** Asks a running node on its port for peers, as an operator. */

import { type Address, isOtherProtocol, parseAddress } from "holdfast/internal";
import { CallError, type TlsOptions } from "holdfast/replica";
import { CliError, lineOf } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";
import { addressesOf, unreached } from "./cluster-flags.ts";
import { peerAddressOf } from "./endpoint-status.ts";
import { parseTls } from "./tls-flags.ts";

/** Calls `ask` with one address after the other until a node can be reached. Throws `CliError`. */
export async function askAnyNode<T>(
  settings: Settings,
  ask: (address: Address, tls: TlsOptions | undefined) => Promise<T>,
): Promise<T> {
  const addresses = new Set(addressesOf(settings, "peer").map(({ address }) => address));
  const given = new Set(addresses);
  const tls = parseTls(settings);
  const failures: Error[] = [];
  for (const one of addresses) {
    try {
      return await ask(parseAddress(one), tls);
    } catch (error) {
      const failure = notReached(error);
      const mayBeHttp = given.has(one) && isOtherProtocol(failure.message);
      const peer = mayBeHttp ? await peerAddressOf(one).catch((why: Error) => why) : undefined;
      if (typeof peer === "string") addresses.add(peer);
      else failures.push(peer ?? failure);
    }
  }
  const reasons = failures.map(({ message }) => message).join("; ");
  throw new CliError(unreached(settings, reasons), { cause: failures.at(-1) });
}

/** Throws `CliError` unless another node may do better. */
function notReached(error: unknown): CallError {
  if (error instanceof CallError && error.code === "NOT_REACHED") return error;
  throw error instanceof CliError ? error : new CliError(lineOf(error), { cause: error });
}
