/** `serve`: etcd's API, health, metrics and the live page, in front of a member. */

import { type Member, NodeConfigError, type NodeStatus } from "holdfast";
import {
  type Address,
  bareAddresses,
  checkNames,
  formatAddress,
  parseAddress,
  RunningMember,
} from "holdfast/internal";
import type { HoldfastNode } from "holdfast/replica";
import type { Routes } from "./http/routes.ts";
import { openApi } from "./open-api.ts";
import { MemberPage } from "./page/member-page.ts";
import { DEFAULT_LIMITS, KvService, type ServiceLimits } from "./service/kv-service.ts";

export interface ServeOptions {
  /** Where to listen for clients: `host:port` or a URL, or several. Port 0 chooses a free port. */
  readonly listen: string | readonly string[];
  /**
   * Host names that clients may use, besides the host that it listens on, `localhost` and IP
   * addresses.
   */
  readonly clientNames?: readonly string[] | undefined;
  /** Time limit for a request in ms. Default 5000. */
  readonly requestTimeoutMs?: number | undefined;
  /** URLs at which clients reach it, for the list of members. Default: where it listens. */
  readonly advertise?: readonly string[] | undefined;
  /** For the addresses in `listen` that begin with `https://`. */
  readonly clientTls?: ClientTls | undefined;
  /** @internal What `holdfast serve` takes from the settings of etcd. */
  readonly etcd?: EtcdSettings | undefined;
}

/** Paths of PEM files. They are read again when they change. */
export interface ClientTls {
  readonly certificateFile: string;
  readonly keyFile: string;
  /** If set, each client needs a certificate of this CA, whose common name is its user. */
  readonly caFile?: string | undefined;
}

export interface EtcdSettings {
  /** In the list of members. Default: the member's number. */
  readonly name?: string | undefined;
  /** URLs that serve only health and metrics. */
  readonly listenMetrics?: readonly string[] | undefined;
  readonly limits?: Partial<ServiceLimits> | undefined;
}

interface Settings {
  readonly address: Address;
  readonly names: readonly string[];
  readonly limits: ServiceLimits;
}

type AnyMember = Member<object, object>;

const NAMES = {
  listen: true,
  clientNames: true,
  requestTimeoutMs: true,
  advertise: true,
  clientTls: true,
  etcd: true,
};
/** Time for running requests to finish when the server closes. */
const CLOSE_GRACE_MS = 1000;

/** A running server. Created by {@link serve} or `openServer`. */
export class HoldfastServer {
  readonly #node: HoldfastNode<unknown>;
  readonly #address: string;
  readonly #close: () => Promise<void>;

  /** Use {@link serve} or `openServer` instead. */
  constructor(node: HoldfastNode<unknown>, address: string, close: () => Promise<void>) {
    this.#node = node;
    this.#address = address;
    this.#close = close;
  }

  /** Address for clients as `host:port`, with the actual port. */
  get address(): string {
    return this.#address;
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  /**
   * @internal Cuts the server off from its peers, or lets it join them again. For tests and
   * demonstrations.
   */
  setCutOff(isCutOff: boolean): void {
    this.#node.setCutOff(isCutOff);
  }

  /**
   * Rejects new requests, and waits up to a second for running ones. A member that was given to
   * `serve` keeps running.
   */
  close(): Promise<void> {
    return this.#close();
  }
}

/**
 * Serves a member over HTTP, until the server or the member is closed. Whoever reaches the address
 * can read and change the store. Rejects with `HOLDFAST_CONFIG`, `ADDRESS_IN_USE` or
 * `ADDRESS_UNUSABLE`, and the member keeps running then.
 *
 * @example
 * ```ts
 * await serve(cluster, { listen: "127.0.0.1:7001" });
 * ```
 */
export async function serve(member: AnyMember, options: ServeOptions): Promise<HoldfastServer> {
  return await startServer(member, checkServeOptions(options));
}

/** Throws `NodeConfigError` or `AddressError`. `field` is what its caller names the address. */
export function checkServeOptions(options: ServeOptions, field = "listen"): Settings {
  checkNames("", options, NAMES);
  const { listen, clientNames = [], requestTimeoutMs = DEFAULT_LIMITS.requestTimeoutMs } = options;
  if (typeof listen !== "string") wrong(field, 'an address like "127.0.0.1:7001"', listen);
  if (!Array.isArray(clientNames) || clientNames.some((name) => typeof name !== "string")) {
    wrong("clientNames", "a list of host names", clientNames);
  }
  if (typeof requestTimeoutMs !== "number" || !(requestTimeoutMs >= 0)) {
    wrong("requestTimeoutMs", "a time in ms", requestTimeoutMs);
  }
  const address = parseAddress(bareAddresses(listen));
  const limits = { ...DEFAULT_LIMITS, ...options.etcd?.limits, requestTimeoutMs };
  return { address, names: [address.host, ...clientNames], limits };
}

/** `close` is what closing the server does, if that is more than to stop serving. */
export async function startServer(
  member: AnyMember,
  { address, names, limits }: Settings,
  close?: () => Promise<void>,
): Promise<HoldfastServer> {
  const parts = RunningMember.partsOf(member);
  if (parts === undefined) wrong("member", "what open() resolves with, not a client", member);
  const { node, port, inspector, fronts, log, tls } = parts;
  const service = new KvService({ node, store: port.store, inspector, limits });
  const onLine = (line: string): void => log.warn({ node: node.status().id }, line);
  const page = new MemberPage(node.status().id, tls);
  const extend = (routes: Routes): Routes => page.addTo(routes);
  const api = await openApi({ service, address, names, onLine, extend });
  page.address = api.address;
  const bound = formatAddress(api.address);
  const stop = await fronts.add(async () => {
    await Promise.all([page.close(), api.close(CLOSE_GRACE_MS)]);
  });
  return new HoldfastServer(node, bound, close ?? stop);
}

function wrong(field: string, rule: string, given: unknown): never {
  throw new NodeConfigError(field, `must be ${rule}, got ${String(given)}`);
}
