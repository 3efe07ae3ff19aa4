/** Parses and formats addresses: `host:port`, `[::1]:7001`. */

import type { Socket } from "node:net";
import type { networkInterfaces } from "node:os";
import { isNodeText } from "@holdfast/raft/internal";
import { AddressError } from "./errors.ts";

export interface Address {
  readonly host: string;
  /** 0 lets the system choose a port. For listening only. */
  readonly port: number;
}

/** Throws {@link AddressError}. */
export function parseAddress(text: string): Address {
  const [, bracketed, plain, digits] =
    /^(?:\[([^\s[\]]+)\]|([^\s:[\]/]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  if (host === undefined) throw new AddressError(text, "must be host:port");
  if (!isNodeText(text)) throw new AddressError(text, "must be up to 255 characters of ASCII");
  if (port > 65_535) throw new AddressError(text, "port must be at most 65535");
  return { host, port };
}

/** What is wrong with an address, or undefined. */
export function addressFlaw(text: string): string | undefined {
  try {
    parseAddress(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

export function formatAddress(address: Address): string {
  const host = address.host.includes(":") ? `[${address.host}]` : address.host;
  return `${host}:${address.port}`;
}

/** The host to listen on for all interfaces. `[::]` accepts IPv4, too, but needs IPv6. */
export function anyHost(interfaces: ReturnType<typeof networkInterfaces>): string {
  const all = Object.values(interfaces).flat();
  return all.some((one) => one?.family === "IPv6") ? "[::]" : "0.0.0.0";
}

/** Whether the address is only good for listening, so that others can't connect to it. */
export function isHidden(address: string): boolean {
  return /^(0\.0\.0\.0|\[::\]):|:0$/.test(address);
}

/** Whether only processes on the same host can connect to it. */
export function isLoopback({ host }: Address): boolean {
  return /^(127(\.\d+){3}|::1|localhost)$/.test(host);
}

/** Remote address of a connection, for reports. */
export function formatRemote({ remoteAddress, remotePort }: Socket): string {
  // A listener on `[::]` sees IPv4 addresses in their mapped form.
  const host = remoteAddress?.replace(/^::ffff:(?=\d+\.)/, "");
  return `${host ?? "unknown"} port ${remotePort ?? 0}`;
}
