/** Binds a server socket and reports its address. */

import type { Server } from "node:net";
import { type Address, formatAddress } from "../basics/address.ts";
import { AddressError, AddressInUseError } from "../basics/network-errors.ts";
import { lookupFault } from "./resolver.ts";

/**
 * Listens on `address`. `text` is the address as the user wrote it. Rejects with
 * `AddressInUseError` or `AddressError`.
 */
export function listen(server: Server, text: string, address: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", (cause: NodeJS.ErrnoException) => {
      if (cause.code === "EADDRINUSE") reject(new AddressInUseError(text, { cause }));
      else reject(new AddressError(text, reasonOf(cause, address), { cause }));
    });
    // Without a host, Node takes `::` if this process may use IPv6, and otherwise `0.0.0.0`.
    const host = address.host === "::" ? undefined : address.host;
    // exclusive: otherwise workers of node:cluster would share the port.
    server.listen({ host, port: address.port, exclusive: true }, () => {
      server.removeAllListeners("error");
      resolve();
    });
  });
}

function reasonOf(cause: NodeJS.ErrnoException, { host, port }: Address): string {
  const { code, message, syscall } = cause;
  if (syscall === "getaddrinfo") return lookupFault(host, cause);
  if (code !== "EADDRNOTAVAIL") return message;
  return `this machine doesn't have it. If others reach it there, listen on 0.0.0.0:${port}`;
}

/** Address that `server` listens on, with the actual port. */
export function addressOf(server: Server): string {
  const address = server.address();
  if (address === null || typeof address === "string") return "";
  return formatAddress({ host: address.address, port: address.port });
}
