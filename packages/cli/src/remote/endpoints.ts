/** The flag that names the servers of a running cluster. */

import { addressesIn } from "../program/addresses.ts";
import type { Flag, Settings } from "../program/flags.ts";

const DEFAULT_ENDPOINTS = "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003";

export const ENDPOINTS_FLAG: Flag = {
  name: "endpoints",
  value: "HOST:PORT,...",
  help: "Client addresses of the servers (default: those of `holdfast cluster`)",
};

/** Client addresses as `host:port`. Throws `UsageError`. */
export function endpointsIn(settings: Settings): readonly string[] {
  return addressesIn(ENDPOINTS_FLAG.name, settings.get(ENDPOINTS_FLAG.name) ?? DEFAULT_ENDPOINTS);
}
