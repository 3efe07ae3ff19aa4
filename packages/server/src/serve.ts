/** `serve`: etcd's API, health, metrics and the live page, in front of a member. */

import type { Member, NodeStatus, RunningNode } from "@holdfast/node";
import {
  checkOptionsOf,
  contexts,
  formatAddress,
  type MemberParts,
  RunningMember,
  writeLog,
} from "@holdfast/node";
import { type AutoCompaction, startAutoCompaction } from "./etcd/auto-compaction.ts";
import { ClusterService } from "./etcd/cluster-service.ts";
import type { ClientTls } from "./http/client-tls.ts";
import type { Routes } from "./http/routes.ts";
import { checkListening, type Listening, wrong } from "./listen-options.ts";
import { type EngineName, openApi } from "./open-api.ts";
import { MemberPage } from "./page/member-page.ts";
import { DEFAULT_LIMITS, KvService, type ServiceLimits } from "./service/kv-service.ts";
import { systemHost } from "./system-host.ts";

export interface ServeOptions {
  /** Where to listen for clients: `host:port` or a URL, or several. Port 0 chooses a free port. */
  readonly listen: string | readonly string[];
  /**
   * Host names that clients may use, besides those in `listen`, `advertise` and the member's own
   * peer address, `localhost` and IP addresses. With TLS, and for gRPC, any name will do.
   */
  readonly clientNames?: readonly string[] | undefined;
  /** Time limit for a request in ms. Default 5000. */
  readonly requestTimeoutMs?: number | undefined;
  /** URLs at which clients reach it, for the list of members. Default: where it listens. */
  readonly advertise?: readonly string[] | undefined;
  /** For the addresses in `listen` that begin with `https://`. */
  readonly clientTls?: ClientTls | undefined;
}

/** The options of `serve`, with those that programs can't set. */
export interface InternalServeOptions extends ServeOptions {
  /** What only `holdfast serve` sets, mostly from the settings of etcd. */
  readonly etcd?: EtcdSettings | undefined;
}

export interface EtcdSettings {
  /** In the list of members. Default: the member's number. */
  readonly name?: string | undefined;
  /** URLs that serve only health and metrics. */
  readonly listenMetrics?: readonly string[] | undefined;
  readonly limits?: Partial<ServiceLimits> | undefined;
  readonly autoCompaction?: AutoCompaction | undefined;
  /** The implementation of HTTP/2: ours, or `node:http2`. */
  readonly http2?: EngineName | undefined;
  /** No port takes the common name of a certificate for a user, as without `--client-cert-auth`. */
  readonly ignoresCertificateNames?: boolean | undefined;
}

interface Settings extends Pick<InternalServeOptions, "advertise" | "etcd"> {
  /** Undefined for a server that has only its peer port. */
  readonly listening: Listening | undefined;
  readonly limits: ServiceLimits;
}

/** Time for running requests to finish when the server closes. */
const CLOSE_GRACE_MS = 1000;

/** A running server. Created by {@link serve} or `openServer`. */
export interface HoldfastServer {
  /** The first address for clients as `host:port`, with the actual port. Empty if it has none. */
  readonly address: string;
  /** Returns the status of its member. */
  status(): NodeStatus;
  /**
   * Rejects new requests, and waits up to a second for running ones. A member that was given to
   * `serve` keeps running.
   */
  close(): Promise<void>;
}

/** A server with the call that `holdfast serve` needs besides those of programs. */
export class RunningServer implements HoldfastServer {
  readonly #node: RunningNode<unknown>;
  readonly #address: string;
  readonly #close: () => Promise<void>;

  constructor(node: RunningNode<unknown>, address: string, close: () => Promise<void>) {
    this.#node = node;
    this.#address = address;
    this.#close = close;
  }

  get address(): string {
    return this.#address;
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  /** Cuts the server off from its peers, or lets it join again. For tests and demonstrations. */
  setCutOff(isCutOff: boolean): void {
    this.#node.setCutOff(isCutOff);
  }

  close(): Promise<void> {
    return this.#close();
  }
}

/**
 * Serves a member by gRPC and HTTP, until the server or the member is closed. Unless auth is
 * enabled, whoever can connect can read and change the store. Rejects with `HOLDFAST_CONFIG`,
 * `ADDRESS_IN_USE`, `ADDRESS_UNUSABLE` or `TLS_UNUSABLE`, and the member keeps running then.
 *
 * @example
 * ```ts
 * await serve(cluster, { listen: "127.0.0.1:7001" });
 * ```
 */
export function serve(member: Member, options: ServeOptions): Promise<HoldfastServer> {
  return serveInternally(member, options);
}

/** Does the work of `serve`, with the options and the calls that only this repository may use. */
export async function serveInternally(
  member: Member,
  options: InternalServeOptions,
): Promise<RunningServer> {
  return await contexts.detach(() => startServer(member, checkServeOptions(options)));
}

/** Throws `NodeConfigError` or `AddressError`. `field` is what its caller names the address. */
export function checkServeOptions(
  options: Omit<InternalServeOptions, "listen"> & { readonly listen: unknown },
  field = "listen",
): Settings {
  checkOptionsOf("serve", options);
  const listening = checkListening(options, field);
  const { requestTimeoutMs = DEFAULT_LIMITS.requestTimeoutMs } = options;
  const limits = { ...DEFAULT_LIMITS, ...options.etcd?.limits, requestTimeoutMs };
  return { listening, limits, advertise: options.advertise, etcd: options.etcd };
}

/** `close` is what closing the server does, if that is more than to stop serving. */
export async function startServer(
  member: Member,
  { listening, limits, advertise, etcd }: Settings,
  close?: () => Promise<void>,
): Promise<RunningServer> {
  const parts = RunningMember.partsOf(member);
  if (parts === undefined) {
    wrong("member", "the result of await open() in this copy of holdfast, not a client", member);
  }
  const { node, port, inspector, fronts, log, access } = parts;
  const service = new KvService({ node, store: port.store, inspector, limits, host: systemHost() });
  const onLine = (line: string): void => writeLog(log, "warn", { node: node.status().id }, line);
  const page = new MemberPage(parts);
  const extend = (routes: Routes): Routes => page.addTo(routes);
  const cluster = new ClusterService(service, node, access.tls !== undefined);
  const { http2, ignoresCertificateNames } = etcd ?? {};
  const options = { service, cluster, onLine, extend, http2, ignoresCertificateNames };
  const peerAddresses = (): readonly string[] => ownPeerAddresses(parts);
  const api = listening && (await openApi({ ...options, ...listening, peerAddresses }));
  const urls = api?.urls ?? [];
  cluster.publish(etcd?.name, advertise ?? urls);
  const stopCompaction =
    etcd?.autoCompaction &&
    startAutoCompaction(port.store, service.clock, etcd.autoCompaction, onLine);
  page.address = urls.length > 0 ? api?.address : undefined;
  const bound = page.address === undefined ? "" : formatAddress(page.address);
  const stop = await fronts.add(async () => {
    stopCompaction?.();
    await Promise.all([page.close(), api?.close(CLOSE_GRACE_MS)]);
  });
  return new RunningServer(node, bound, close ?? stop);
}

/** The address in the member's options, and the one that its cluster has recorded. */
function ownPeerAddresses({ node, peers }: MemberParts): readonly string[] {
  const { id } = node.status();
  return [peers[id] ?? "", node.roster.list().find((one) => one.id === id)?.address ?? ""];
}
