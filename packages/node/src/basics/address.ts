/** Parses and formats addresses: `host:port`, `[::1]:7001`. */

import type { Socket } from "node:net";
import type { Address } from "@holdfast/member";

export { type Address, addressFlaw, isHidden, parseAddress } from "@holdfast/member";

export function formatAddress(address: Address): string {
  const host = address.host.includes(":") ? `[${address.host}]` : address.host;
  return `${host}:${address.port}`;
}

/** The address for this port on all interfaces. Without IPv6, `listen` takes those of IPv4. */
export function onAllInterfaces(port: number | string): string {
  return `[::]:${port}`;
}

/** Whether only processes on the same host can connect to it. */
export function isLoopback({ host }: Pick<Address, "host">): boolean {
  return /^(127(\.\d+){3}|::1|localhost)$/.test(host);
}

/** Remote address of a connection, for reports. */
export function formatRemote({ remoteAddress, remotePort }: Socket): string {
  return `${unmapped(remoteAddress ?? "unknown")} port ${remotePort ?? 0}`;
}

/**
 * The IP address of the machine that has opened this connection. Undefined if a local proxy has
 * passed it on, as the sidecar of a service mesh does.
 */
export function sourceOf(
  socket: Pick<Socket, "remoteAddress" | "localAddress">,
): string | undefined {
  const { remoteAddress, localAddress } = socket;
  if (remoteAddress === undefined || localAddress === undefined) return undefined;
  const host = unmapped(remoteAddress);
  return isLoopback({ host }) && !isLoopback({ host: unmapped(localAddress) }) ? undefined : host;
}

/** A listener on `[::]` sees IPv4 addresses in their mapped form. */
function unmapped(ip: string): string {
  return ip.replace(/^::ffff:(?=\d+\.)/, "");
}
