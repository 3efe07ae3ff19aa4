/** `open`: a member of a cluster, with the application's state machine and the store. */

import { randomInt } from "node:crypto";
import { networkInterfaces } from "node:os";
import type { Cluster, Input, Machine, NoCalls, Output } from "@holdfast/cluster";
import {
  ClusterHandle,
  type ClusterHandleOptions,
  callError,
  checkSignal,
  knownArguments,
  MemberMachine,
  type MemberMachineOptions,
  memberPort,
} from "@holdfast/cluster/internal";
import { inNodeTerms, NodeConfigError, nodeConfigError } from "./errors.ts";
import { ApplicationHost } from "./member/application-host.ts";
import type { HoldfastNode } from "./member/holdfast-node.ts";
import type { ClusterMembers } from "./member/members.ts";
import { anyHost } from "./network/address.ts";
import type { NodeEvent } from "./observing/event-log.ts";
import { standardErrorLog } from "./observing/node-log.ts";
import type { NodeStatus } from "./observing/node-status.ts";
import { openNode } from "./open-node.ts";
import { checkFunctions, checkNames, type NodeOptions } from "./settings/node-options.ts";
import { readOptions } from "./settings/written-options.ts";
import { systemPlatform } from "./system/platform.ts";

/** The options of {@link open}. Only `dir` is needed. */
export interface OpenOptions<S, C, Q>
  extends Pick<
    NodeOptions<unknown>,
    "dir" | "tls" | "timing" | "limits" | "snapshot" | "log" | "onFailure" | "trace"
  > {
  /** The number of this member, from 1 to 4095. Default 1, if it is the only one in `members`. */
  readonly id?: number;
  /**
   * The address of each member as `host:port`, by its number. Later the cluster knows its members,
   * and this only helps to find them. Default: this is the only member.
   */
  readonly members?: Readonly<Record<number, string>>;
  /**
   * `host:port` to listen on. Default: the address of this member; if that has a name instead of an
   * IP address, its port on all interfaces.
   */
  readonly listen?: string;
  /** The state machine, from `machine`. Default: none, for a program that needs only the rest. */
  readonly machine?: Machine<S, C, Q>;
}

/** The queries of a machine, answered at once. */
export type Peeks<F> = {
  readonly [Name in keyof F]: (...input: Input<F[Name]>) => Output<F[Name]>;
};

/** A process that keeps the data and votes. */
export interface Member<C, Q> extends Cluster<C, Q> {
  /**
   * Answers a query from the copy of this member, at once and even without a leader. It may be old.
   * Throws `NotDone` while the member joins a cluster, or doesn't know which state it had.
   *
   * @example
   * ```ts
   * const euros = member.peek.balance("ann");
   * ```
   */
  readonly peek: Peeks<Q>;
  /** Who belongs to the cluster, and how to change that. */
  readonly members: ClusterMembers;
  /** Plain data about this member. `trouble` says why it can't be relied on, if so. */
  status(): NodeStatus;
  /** What is wrong with this member and why, in sentences. Empty if all is well. */
  explain(): readonly string[];
  /** What happens to this member from now on. Ends when it is closed, or when the signal fires. */
  events(options?: { readonly signal?: AbortSignal }): AsyncIterableIterator<NodeEvent>;
  /** Measurements in the text format of Prometheus. See `docs/reference/metrics.md`. */
  metrics(): string;
}

const ALONE = "127.0.0.1:0";
const NAMES = {
  dir: true,
  id: true,
  members: true,
  listen: true,
  machine: true,
  tls: true,
  timing: true,
  limits: true,
  snapshot: true,
  log: true,
  onFailure: true,
  trace: true,
} satisfies Record<keyof OpenOptions<never, never, never>, true>;

/**
 * Opens a member of a cluster. With `dir` alone, it is a cluster of one, and ready at once.
 *
 * Start all members with empty directories, in any order. `open` resolves when this one is running;
 * calls wait for the others. Rejects like `openNode`, and leaves nothing open then.
 *
 * @example
 * ```ts
 * const cluster = await open({ ...fromEnv(), machine: counter });
 * console.log(await cluster.do.add(1));
 * ```
 */
export async function open<
  S extends object,
  C extends object = NoCalls,
  Q extends object = NoCalls,
>(options: OpenOptions<S, C, Q>): Promise<Member<C, Q>> {
  const settings = readOptions(options);
  checkNames("", settings, NAMES);
  checkFunctions(settings, ["onFailure"]);
  const { id = 1, members, listen, machine: declared, ...others } = settings;
  checkMembers(settings);
  const address = members?.[id] ?? listen ?? ALONE;
  const platform = systemPlatform();
  const host = new ApplicationHost(settings.dir);
  const parts: MemberMachineOptions = {
    declared,
    clock: platform.clock,
    hashSeed: randomInt(2 ** 32),
    observe: (event) => host.observe(event),
    setAside: (name, chunks) => host.setAside(name, chunks),
  };
  const machine = inNodeTerms(() => new MemberMachine(parts));
  host.problems = () => machine.problems;
  let member: OpenMember<S, C, Q> | undefined;
  const node = await openNode<unknown>({
    ...others,
    id,
    peers: { ...members, [id]: address },
    listen: listen ?? listenAt(address),
    machine: machine.combined,
    release: machine.release,
    onFailure: (error) => {
      member?.fail(error);
      settings.onFailure?.(error);
    },
  }).catch((error: unknown) => {
    throw inOpenTerms(error, listen === undefined ? `members.${id}` : "listen");
  });
  const port = memberPort(node.replica, machine, platform);
  node.host.cluster = port.served;
  node.members.adoptFrom = port.adopt;
  node.speakFor(host);
  const close = (): Promise<void> => port.close().then(() => node.close());
  member = new OpenMember({ port, platform, machine: declared, close }, node, machine);
  warnAboutOthers(member.members, id, settings);
  return member;
}

type AnyNode = HoldfastNode<unknown>;

class OpenMember<S, C extends object, Q extends object>
  extends ClusterHandle<S, C, Q>
  implements Member<C, Q>
{
  readonly peek: Peeks<Q>;
  readonly #node: AnyNode;

  constructor(options: ClusterHandleOptions<S, C, Q>, node: AnyNode, machine: MemberMachine) {
    super(options);
    this.#node = node;
    const names = Object.keys(options.machine?.queries ?? {});
    const peeks = names.map((name) => [
      name,
      (...args: unknown[]) =>
        peekAt(node, () => machine.peek(name, knownArguments(`peek.${name}`, args, 1)[0])),
    ]);
    this.peek = Object.fromEntries(peeks);
  }

  get members(): ClusterMembers {
    return this.#node.members;
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  explain(): readonly string[] {
    return this.#node.explain();
  }

  events(options: { readonly signal?: AbortSignal } = {}): AsyncIterableIterator<NodeEvent> {
    checkNames("", options, { signal: true });
    checkSignal(options.signal);
    return this.#node.events(options);
  }

  metrics(): string {
    return this.#node.metrics();
  }
}

function peekAt<T>(node: AnyNode, look: () => T): T {
  try {
    return node.peek(look);
  } catch (error) {
    throw callError(error, () => Promise.reject(error));
  }
}

function checkMembers(
  options: Pick<OpenOptions<never, never, never>, "id" | "members" | "listen">,
): void {
  const { id = 1, members, listen } = options;
  if (members === undefined) {
    if (Number(id) === 1) return;
    throw new NodeConfigError("members", `is missing: member ${id} needs the address of another`);
  }
  if (typeof members !== "object" || members === null || Array.isArray(members)) {
    const rule = 'must have an address for each number, like { 1: "10.0.0.1:7101" }';
    throw new NodeConfigError("members", rule);
  }
  const ids = Object.keys(members);
  if (options.id === undefined && ids.length > 1) {
    // Without it, each of them would take itself for the first one.
    throw new NodeConfigError("id", `is missing: say which of ${ids.join(", ")} this member is`);
  }
  if (members[id] === undefined && listen === undefined) {
    throw new NodeConfigError(`members.${id}`, "is missing: it is where this member is reached");
  }
}

/**
 * A name may resolve to an address that others can't reach, or to none yet, as in containers that
 * are just starting.
 */
function listenAt(address: string): string {
  const [, host = "", port = ""] = /^(.*):(\d+)$/.exec(address) ?? [];
  const isName = /[a-z]/i.test(host) && !host.startsWith("[") && host !== "localhost";
  return isName ? `${anyHost(networkInterfaces())}:${port}` : address;
}

/** Names the option of `open` that the error is about. `listened` is where `listen` comes from. */
function inOpenTerms(error: unknown, listened: string): unknown {
  return nodeConfigError(error, (field) =>
    field === "listen" ? listened : field.replace(/^peers/, "members"),
  );
}

/** The cluster knows its members. Who edits the option may think that this changes them. */
function warnAboutOthers(
  cluster: ClusterMembers,
  id: number,
  {
    members = {},
    log = standardErrorLog(),
  }: Pick<OpenOptions<never, never, never>, "members" | "log">,
): void {
  const known = cluster.list().map((one) => one.id);
  if (known.length === 0) return;
  for (const [other, address] of Object.entries(members)) {
    if (known.includes(Number(other))) continue;
    const remedy = `to add it, call members.add(${other}, "${address}") on a running member`;
    const text = `ignores ${other} in the option members, which is not in the cluster: ${remedy}`;
    log.warn({ node: id, event: "not-a-member" }, text);
  }
}
