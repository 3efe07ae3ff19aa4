/** A running member, as its program and the servers in front of it see it. */

import type { Cluster, Input, NoCalls, Output } from "@holdfast/library";
import {
  ClusterHandle,
  type ClusterHandleOptions,
  checkSignal,
  knownArguments,
  type QueriesOf,
} from "@holdfast/library";
import type { Member as MemberPort } from "@holdfast/member";
import type { Logger } from "../basics/logger.ts";
import type { Announcer } from "../host/announcer.ts";
import type { Inspector } from "../inspect/inspector.ts";
import type { TcpNetwork } from "../network/network.ts";
import type { NodeEvent } from "../observing/event-log.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import type { Access } from "../settings/access.ts";
import { checkObject } from "../settings/check-options.ts";
import type { Fronts } from "./fronts.ts";
import type { ClusterMembers } from "./members.ts";
import type { RunningNode } from "./running-node.ts";

/** The queries of a machine, answered at once. */
export type Peeks<F> = {
  readonly [Name in keyof F]: (...input: Input<F[Name]>) => Output<F[Name]>;
};

// `status` and `events` wrap their results in `Readonly`, because an interface isn't assignable to
// the `Record<string, unknown>` that many loggers take, while a mapped type is.

/** A process that keeps the data and votes. */
export interface Member<C = NoCalls, Q = QueriesOf<C>> extends Cluster<C, Q> {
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
  status(): Readonly<NodeStatus>;
  /** What is wrong with this member and why, in sentences. Empty if all is well. */
  explain(): readonly string[];
  /** What happens to this member from now on. Ends when it is closed, or when the signal fires. */
  events(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncIterableIterator<Readonly<NodeEvent>>;
  /** Measurements in the text format of Prometheus. See `docs/reference/metrics.md`. */
  metrics(): string;
}

/** What a member is made of. */
export interface MemberParts {
  readonly node: RunningNode<unknown>;
  readonly port: MemberPort;
  readonly inspector: Inspector;
  readonly fronts: Fronts;
  readonly announcer: Announcer;
  readonly network: TcpNetwork;
  /** The addresses of the members in the options. */
  readonly peers: Readonly<Record<number, string>>;
  readonly log: Logger;
  readonly access: Access;
}

export class RunningMember<S, C extends object, Q extends object>
  extends ClusterHandle<S, C, Q>
  implements Member<C, Q>
{
  readonly peek: Peeks<Q>;
  readonly #parts: MemberParts;

  constructor(parts: MemberParts, options: Omit<ClusterHandleOptions<S, C, Q>, "port" | "close">) {
    const { node, port, fronts, announcer } = parts;
    const close = async (waitMs: number): Promise<void> => {
      node.closeWaitMs = Math.min(node.closeWaitMs, waitMs);
      await fronts.close();
      await port.close();
      await node.close().finally(() => announcer.close());
    };
    const onLeaseLost = (id: bigint, name: string): void =>
      parts.inspector.locks.noteLoss(id, name, options.platform.holder);
    super({ ...options, platform: { ...options.platform, onLeaseLost }, port, close });
    this.#parts = parts;
    const peeks = Object.keys(options.machine?.queries ?? {}).map((name) => [
      name,
      (...args: unknown[]) =>
        port.application.peek(name, knownArguments(`peek.${name}`, args, 1)[0]),
    ]);
    this.peek = Object.fromEntries(peeks);
  }

  /** What a server needs of a member. Undefined for anything else, such as a client. */
  static partsOf(member: unknown): MemberParts | undefined {
    return member instanceof RunningMember ? member.#parts : undefined;
  }

  get members(): ClusterMembers {
    return this.#parts.node.members;
  }

  status(): NodeStatus {
    return this.#parts.node.status();
  }

  explain(): readonly string[] {
    return this.#parts.node.explain();
  }

  events(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterableIterator<NodeEvent> {
    checkObject(options, ["signal"]);
    checkSignal(options.signal);
    return this.#parts.node.events(options);
  }

  metrics(): string {
    return this.#parts.node.metrics();
  }
}
