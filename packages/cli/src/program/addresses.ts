/** Reads addresses from the command line, and checks that they are free. */

import { createServer } from "node:net";
import { type Address, addressIn, itemsIn, parseAddress, type Refuse } from "@holdfast/node";
import { UsageError } from "./cli-error.ts";
import { required, type Settings } from "./flags.ts";

/** Returns the address in a setting, or `fallback` if it is absent. Throws `UsageError`. */
export function address(settings: Settings, name: string, fallback?: Address): Address {
  if (!settings.has(name) && fallback !== undefined) return fallback;
  return parseAddress(addressIn(required(settings, name), refusing(name)));
}

/** The addresses of a flag, as `host:port`. They may have the numbers of their members. */
export function addressesIn(name: string, text: string): readonly string[] {
  return itemsIn(text).map((item) => addressIn(item.replace(/^\d+\s*=/, ""), refusing(name)));
}

/** Makes the errors about a flag. */
export function refusing(name: string): Refuse {
  return (problem) => new UsageError(`--${name} ${problem}`);
}

/** Whether this process could listen on the address now. */
export async function canListen(address: Address): Promise<boolean> {
  return await new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", () => resolve(false));
    probe.listen({ ...address, exclusive: true }, () => probe.close(() => resolve(true)));
  });
}
