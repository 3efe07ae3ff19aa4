/** `connect`: a client of a cluster, without data and without a vote. */

import { randomInt } from "node:crypto";
import { resolve } from "node:path";
import type { Cluster, Machine, NoCalls } from "@holdfast/library";
import {
  type CallsOptions,
  ClientPort,
  ClusterHandle,
  type ClusterHandleOptions,
  checkMachine,
  type Dialer,
  type Observe,
  type QueriesOf,
  type StandIn,
  type StorePort,
} from "@holdfast/library";
import { addressFlaw } from "./basics/address.ts";
import {
  type AnyLogger,
  type Logger,
  routineLog,
  standardErrorLog,
  writeLog,
} from "./basics/logger.ts";
import { pathIn } from "./basics/written.ts";
import { ClientLog } from "./clients/client-log.ts";
import { HandleThread, type WayToCluster } from "./clients/lease-thread.ts";
import { openStandIn } from "./clients/stand-in.ts";
import { inNodeTerms, NodeConfigError } from "./errors.ts";
import { ClientDialer } from "./network/client-lane.ts";
import { lookUpReplicas } from "./network/look-up.ts";
import { openTransport } from "./network/open-transport.ts";
import { Reporter } from "./network/report.ts";
import { type Transport, withAlias } from "./network/transport.ts";
import type { ClusterEvent, EventLog } from "./observing/event-log.ts";
import { type Access, type AccessOptions, accessIn, certifiedFor } from "./settings/access.ts";
import { checkLog, checkObject, need } from "./settings/check-options.ts";
import { discoverIn } from "./settings/discover.ts";
import { addressesFromEnv, discoverFromEnv } from "./settings/from-env.ts";
import { warnOfVariables } from "./settings/mistakes.ts";
import type { Optional } from "./settings/node-options.ts";
import { bareAddresses } from "./settings/written-options.ts";
import { DirectoryClient } from "./sharing/directory-client.ts";
import { DirectoryDialer } from "./sharing/directory-dialer.ts";
import { openDirectoryStandIn } from "./sharing/route.ts";
import { contexts } from "./system/contexts.ts";
import { scheduleNotes } from "./system/declared-schedules.ts";
import { performance } from "./system/performance.ts";
import { systemPlatform } from "./system/platform.ts";
import { nextTick, requireRealTimers } from "./system/timers.ts";

const OPTIONS = ["members", "discover", "dir", "machine", "secret", "tls", "log", "onFailure"];

/** The options of {@link connect}. None is needed if a variable says where the cluster is. */
export interface ConnectOptions<S, C, Q, Log = Logger> extends AccessOptions {
  /**
   * Addresses of members, `host:port`. One that runs is enough: the client learns the others.
   * Default: those in `HOLDFAST_MEMBERS`.
   */
  readonly members: readonly string[];
  /**
   * `name:port`, in place of `members`: a DNS name that has an address for each replica. Default:
   * `HOLDFAST_DISCOVER`, if `members` is missing.
   */
  readonly discover?: string | undefined;
  /**
   * The data directory of a member on this host, in place of `members`. The client finds whichever
   * process runs that member, and never runs it itself. It needs no secret, because the
   * directory tells it. `HOLDFAST_DIR` is not a default for this option.
   */
  readonly dir?: string | undefined;
  /** The state machine of the members, from `machine`. Default: none, for locks, maps and so on. */
  readonly machine?: Machine<S, C, Q> | undefined;
  /** Default: warnings go to standard error. */
  readonly log?: Log | undefined;
  /**
   * Called once if another cluster has replaced the client's, as after a restore. Its calls, maps
   * and watches have failed then, so restart the process. Default: the error is only logged.
   */
  readonly onFailure?: ((error: Error) => void) | undefined;
}

/** A process that uses the cluster and isn't a member. */
export interface Client<C = NoCalls, Q = QueriesOf<C>> extends Cluster<C, Q> {
  /** Plain data about the connection to the cluster. */
  status(): ClientStatus;
  /** What happens to the connection from now on. Ends when it is closed, or the signal fires. */
  events(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncIterableIterator<Readonly<ClusterEvent>>;
}

/** What `status()` of a client returns. */
export interface ClientStatus {
  /** The member that serves this client; undefined if none does. */
  readonly member: string | undefined;
  /** All members that the client knows. */
  readonly members: readonly string[];
  /** Why no member can be reached, in one sentence; undefined if one can. */
  readonly trouble: string | undefined;
}

/**
 * Connects to a cluster, for processes that come and go or are many. Has the same calls as a
 * member.
 *
 * It moves to the leader if it can reach it, goes on to another member when its own is lost, and
 * sends again what had no answer; each command is carried out once. Calls wait for a connection, so
 * it needn't exist yet when this resolves. Rejects with `HOLDFAST_CONFIG` or `TLS_UNUSABLE` if an
 * option can't be used.
 *
 * @example
 * ```ts
 * const cluster = await connect({ members: ["10.0.0.1:7101", "10.0.0.2:7101"], machine: counter });
 * console.log(await cluster.do.add(1));
 * ```
 */
export async function connect<
  S extends object,
  C extends object = NoCalls,
  Q extends object = NoCalls,
>(options: Optional<ConnectOptions<S, C, Q, AnyLogger>> = {}): Promise<Client<C, Q>> {
  return await contexts.detach(() => openClient(options));
}

async function openClient<S extends object, C extends object, Q extends object>(
  options: Optional<ConnectOptions<S, C, Q, AnyLogger>>,
): Promise<Client<C, Q>> {
  checkObject(options, OPTIONS);
  const { machine, log = standardErrorLog(), onFailure = () => {} } = options;
  checkLog(log);
  need(typeof onFailure === "function", "onFailure", "must be a function", onFailure);
  const given = accessIn(options);
  if (options.dir !== undefined) {
    return await openInDirectory(dirIn(options), { machine, access: given, log }, onFailure);
  }
  if (options.members === undefined && options.discover === undefined) {
    warnOfVariables((line) => writeLog(log, "warn", { event: "variable" }, line));
  }
  const name = nameIn(options);
  const access = name === undefined ? given : certifiedFor(name, given);
  const members = name ? [name] : bareAddresses(options.members ?? addressesFromEnv() ?? []);
  checkMembers(members);
  const shareTasks = scheduleNotes(members.toSorted().join());
  const clientLog = new ClientLog(log);
  const parts: ClientParts<S, C, Q> = await openClientParts(
    {
      machine,
      access,
      log,
      clientLog,
      openStandIn: () => openStandIn(parts.port.members, access),
      findWay: () => ({ members: parts.port.members, access }),
    },
    {
      members,
      ...(name && { lookUp: () => lookUpReplicas(name) }),
      observe: (event) => clientLog.link(event),
      onReplaced: (address) => {
        const error = new NodeConfigError(name ? "discover" : "members", replacedAt(address));
        stop(client, error, clientLog, onFailure);
      },
    },
  );
  const client = new ConnectedClient({ ...parts, platform: { ...parts.platform, shareTasks } });
  return client;
}

async function openInDirectory<S extends object, C extends object, Q extends object>(
  dir: string,
  settings: Pick<ClientSettings<S, C, Q>, "machine" | "access" | "log">,
  onFailure: (error: Error) => void,
): Promise<Client<C, Q>> {
  const shareTasks = scheduleNotes(dir);
  const clientLog = new ClientLog(settings.log);
  const dialer = new DirectoryDialer(dir);
  const parts = await openClientParts(
    {
      ...settings,
      clientLog,
      openStandIn: () => openDirectoryStandIn(client.way(settings.access)),
      findWay: () => client.way(settings.access),
      dialerOn: (transport) => dialer.on(withAlias(transport, () => client.certifiedHost)),
    },
    {
      members: [],
      observe: (event) => client.onLink(event),
      whereabouts: () => client.whereabouts,
    },
  );
  const client: DirectoryClient = new DirectoryClient(parts.port, dialer, clientLog, (error) => {
    // Nothing of a failed client keeps its process alive.
    void client.close();
    stop(handle, error, clientLog, onFailure);
  });
  const handle = new ConnectedClient({
    ...parts,
    platform: { ...parts.platform, shareTasks },
    close: (waitMs) => parts.close(waitMs).finally(() => client.close()),
    trouble: () => client.trouble,
  });
  return handle;
}

/** Ends a client whose cluster was replaced. */
function stop(
  client: { fail(cause: Error): void },
  error: Error,
  log: ClientLog,
  onFailure: (error: Error) => void,
): void {
  client.fail(error);
  log.worker("failed", `has stopped: ${error.message}`);
  // An exception in the callback must not reach the code that has noticed the failure.
  nextTick(() => onFailure(error));
}

function replacedAt(address: string): string {
  const why = "because the first was restored, moved or emptied";
  return `now leads to another cluster at ${address}, ${why}: restart this process`;
}

/** Opens what a client runs on. `link` says how it finds its members. */
export async function openClientParts<S extends object, C extends object, Q extends object>(
  settings: ClientSettings<S, C, Q>,
  link: Omit<CallsOptions, "clock" | "dialer" | "random">,
): Promise<ClientParts<S, C, Q>> {
  const { machine, access, log, clientLog, dialerOn = (way) => new ClientDialer(way) } = settings;
  requireRealTimers();
  if (machine !== undefined) inNodeTerms(() => checkMachine(machine));
  const transport = await openTransport(access);
  const { events } = clientLog;
  const reporter = new Reporter(
    (report) => clientLog.network(report),
    () => performance.now(),
  );
  transport.watch?.(reporter);
  const observe: Observe = (event) => clientLog.task(event);
  const platform = {
    ...systemPlatform(),
    observe,
    ...routineLog(log, {}),
    openStandIn: settings.openStandIn,
    leaseThread: new HandleThread(settings.findWay, observe),
  };
  const port: ClientPort = new ClientPort({
    ...link,
    machineVersion: machine && (machine.version ?? 1),
    clock: platform.clock,
    dialer: dialerOn(transport),
    random: () => randomInt(2 ** 47) / 2 ** 47,
  });
  const close = async (waitMs?: number): Promise<void> => {
    await port.close(waitMs);
    transport.close?.();
    events.end();
  };
  return { port, platform, machine, close, events };
}

/** The store of a client from {@link connect}, with the keys that `kv` hides. */
export function storeOf(client: object): StorePort {
  return ConnectedClient.portOf(client as ConnectedClient<object, object, object>).store;
}

/** Tells a client from {@link connect} that its member has moved to this address. */
export function redirect(client: object, address: string): void {
  ConnectedClient.portOf(client as ConnectedClient<object, object, object>).redirect([address], 0);
}

/** Why a client from {@link connect} has no member. See `MemberLink.troubleReasons`. */
export function troubleReasonsOf(client: object): readonly string[] {
  return ConnectedClient.portOf(client as ConnectedClient<object, object, object>).troubleReasons;
}

export class ConnectedClient<S, C extends object, Q extends object>
  extends ClusterHandle<S, C, Q>
  implements Client<C, Q>
{
  readonly #port: ClientPort;
  readonly #events: EventLog;
  readonly #trouble: () => string | undefined;
  #failure: Error | undefined;

  constructor(options: ClientParts<S, C, Q>) {
    super(options);
    this.#port = options.port;
    this.#events = options.events;
    this.#trouble = options.trouble ?? (() => this.#port.trouble);
  }

  static portOf(client: ConnectedClient<object, object, object>): ClientPort {
    return client.#port;
  }

  status(): ClientStatus {
    const { member, members } = this.#port;
    return { member, members, trouble: this.#failure?.message ?? this.#trouble() };
  }

  /** A client fails only because its cluster was replaced. */
  override fail(cause: Error): void {
    this.#failure ??= cause;
    super.fail(cause, true);
    this.#port.fail(cause);
  }

  events(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterableIterator<ClusterEvent> {
    checkObject(options, ["signal"]);
    return this.#events.follow(options.signal);
  }
}

interface ClientSettings<S, C, Q> extends Pick<ConnectOptions<S, C, Q>, "machine"> {
  readonly access: Access;
  readonly log: AnyLogger;
  readonly clientLog: ClientLog;
  readonly openStandIn: () => Promise<StandIn | undefined>;
  /** For the lease thread. */
  readonly findWay: () => WayToCluster | undefined;
  /** Default: every address is dialed at its port. */
  readonly dialerOn?: (transport: Transport) => Dialer;
}

export interface ClientParts<S, C extends object, Q extends object>
  extends ClusterHandleOptions<S, C, Q> {
  readonly port: ClientPort;
  readonly events: EventLog;
  /** Why no member can be reached. Default: what the port says. */
  readonly trouble?: () => string | undefined;
}

/** Returns an absolute path, because the program may change its working directory. */
function dirIn(
  options: Optional<Pick<ConnectOptions<never, never, never>, "dir" | "members" | "discover">>,
): string {
  const dir = typeof options.dir === "string" ? pathIn("dir", options.dir) : "";
  need(dir !== "", "dir", "must name a directory", options.dir);
  for (const other of ["members", "discover"] as const) {
    if (options[other] === undefined) continue;
    throw new NodeConfigError("dir", `replaces ${other}: leave out one of the two`);
  }
  return resolve(dir);
}

function nameIn({
  discover,
  members,
}: Optional<Pick<ConnectOptions<never, never, never>, "discover" | "members">>):
  | string
  | undefined {
  if (discover === undefined) return members === undefined ? discoverFromEnv() : undefined;
  const refuse = (problem: string): Error => new NodeConfigError("discover", problem);
  if (members !== undefined) throw refuse("replaces members: leave out one of the two");
  return discoverIn(discover, refuse);
}

function checkMembers(members: readonly string[]): void {
  if (!Array.isArray(members) || members.length === 0) {
    const problem = 'must have the address of at least one member, like ["10.0.0.1:7101"]';
    throw new NodeConfigError("members", `${problem}; or set HOLDFAST_MEMBERS`);
  }
  for (const [at, address] of members.entries()) {
    const flaw = addressFlaw(address);
    if (flaw !== undefined) throw new NodeConfigError(`members[${at}]`, flaw);
  }
}
