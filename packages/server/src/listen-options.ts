/** Checks the options of `serve` that say where and how it listens. */

import { shown } from "@holdfast/library";
import {
  bareAddresses,
  checkClientTls,
  formatAddress,
  NodeConfigError,
  parseAddress,
} from "@holdfast/node";
import type { ClientTls } from "./http/client-tls.ts";
import type { HttpOptions } from "./http/http-api.ts";
import { type Port, urlOf } from "./http/listeners.ts";

export type Listening = Pick<HttpOptions, "address" | "otherPorts" | "clientTls" | "names">;

/** As a program has given them. */
interface Given {
  readonly listen: unknown;
  readonly clientNames?: unknown;
  readonly advertise?: unknown;
  readonly clientTls?: ClientTls | undefined;
  readonly etcd?: { readonly listenMetrics?: unknown } | undefined;
}

const AN_ADDRESS =
  'an address like "127.0.0.1:7001" or "https://127.0.0.1:7001", or a list of them';
const URLS = 'a list of URLs like "http://db1.example:7001"';

/**
 * `field` is what the caller names `listen`. Only `client` may be left out, and the result is
 * undefined if no port remains. Throws `NodeConfigError` or `AddressError`.
 */
export function checkListening(options: Given, field: string): Listening | undefined {
  const { listen, clientNames = [], advertise = [], clientTls, etcd } = options;
  const texts = listen === undefined && field === "client" ? [] : addressesIn(field, listen);
  const given = [
    ...texts.map((text) => portIn(field, text, false)),
    ...textsIn("listenMetrics", URLS, etcd?.listenMetrics ?? []).map((text) =>
      portIn("listenMetrics", text, true),
    ),
  ];
  checkTls(clientTls, given);
  const names = [
    ...given.map(({ host }) => host),
    ...textsIn("clientNames", "a list of host names", clientNames),
    ...textsIn("advertise", URLS, advertise).map(advertisedHost),
  ];
  const [address, ...otherPorts] = distinct(field, given);
  return address && { address, otherPorts, clientTls, names };
}

/** Of an object, the message has only the type, because it may hold a private key. */
export function wrong(field: string, rule: string, given: unknown): never {
  const text = typeof given === "string" ? given : shown(given);
  throw new NodeConfigError(field, `must be ${rule}, got ${text}`);
}

function addressesIn(field: string, listen: unknown): readonly string[] {
  const texts = textsIn(field, AN_ADDRESS, typeof listen === "string" ? [listen] : listen);
  return texts.length > 0 ? texts : wrong(field, AN_ADDRESS, "an empty list");
}

function textsIn(field: string, rule: string, given: unknown): readonly string[] {
  const isList = Array.isArray(given) && given.every((one) => typeof one === "string");
  return isList ? given : wrong(field, rule, given);
}

function portIn(field: string, text: string, isForMetrics: boolean): Port {
  const bare = bareAddresses(text);
  const rest = bare.replace(/^https:\/\//i, "");
  if (rest.includes("://")) wrong(field, "host:port, or a URL with http:// or https://", text);
  const { host, port } = parseAddress(rest);
  // The name may also mean ::1, which clients that were given 127.0.0.1 wouldn't reach.
  const isLocalhost = host.toLowerCase() === "localhost";
  return { host: isLocalhost ? "127.0.0.1" : host, port, hasTls: rest !== bare, isForMetrics };
}

function advertisedHost(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url && /^https?:$/.test(url.protocol) ? url.hostname : wrong("advertise", URLS, text);
}

/** Settings for etcd often have both localhost and 127.0.0.1. */
function distinct(field: string, ports: readonly Port[]): readonly Port[] {
  return ports.filter((port) => {
    const first = ports.find((one) => formatAddress(one) === formatAddress(port)) ?? port;
    if (first === port || port.port === 0) return true;
    if (first.hasTls === port.hasTls) return false;
    const both = `${urlOf(first)} and ${urlOf(port)}`;
    throw new NodeConfigError(field, `${both} can't share a port: give each its own`);
  });
}

function checkTls(tls: ClientTls | undefined, ports: readonly Port[]): void {
  const secure = ports.find(({ hasTls }) => hasTls);
  if (tls === undefined) {
    if (secure === undefined) return;
    throw new NodeConfigError("clientTls", `${urlOf(secure)} needs a certificate and its key`);
  }
  checkClientTls(tls);
  if (secure !== undefined) return;
  throw new NodeConfigError("clientTls", "no address uses it: begin one with https://");
}
