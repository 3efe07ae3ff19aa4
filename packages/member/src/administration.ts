/**
 * The parts that manage the cluster itself, as opposed to its data: changes of members, priorities,
 * and the guard that decides who may ask for them. A member and a bare node both have them.
 */

import { CallError, type OperatorRequest } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import type { Health } from "./health/health.ts";
import { type PeerParts, PreferredLeader } from "./leadership/preferred-leader.ts";
import { Membership, type MembershipParts } from "./membership/membership.ts";
import { ClientGuard, type GuardParts } from "./peers/client-guard.ts";
import { Exchange, type ExchangeParts } from "./peers/exchange.ts";
import { Fitness } from "./peers/fitness.ts";
import { PeerTable } from "./peers/peer-table.ts";
import { Priorities } from "./peers/priorities.ts";
import { canStore } from "./peers/report.ts";
import { Reports } from "./peers/reports.ts";
import type { MemberMachine } from "./state/member-machine.ts";
import type { MemberStore } from "./store/member-store.ts";
import type { Repairs } from "./upkeep/repairs.ts";

/** What a node needs of its host to call other members. `call` sends a request as it is. */
export interface PeerAccess
  extends Pick<MembershipParts, "random" | "call">,
    Pick<GuardParts, "hash" | "ignoresCertificateNames"> {}

export interface Administration {
  readonly health: Health;
  readonly guard: ClientGuard;
  readonly membership: Membership;
  /** Undefined on a bare node, and on a member whose host has no peers. */
  readonly preferred: PreferredLeader | undefined;
  /** Undefined on a bare node. */
  readonly reports: Reports | undefined;
}

interface AdministrationParts {
  readonly replica: Replica<unknown>;
  readonly health: Health;
  readonly clock: Clock;
  readonly peers?: PeerAccess | undefined;
  /** A bare node has none. */
  readonly member?: {
    readonly machine: MemberMachine;
    readonly store: MemberStore;
    readonly repairs: Repairs;
  };
}

const NO_PEERS: PeerAccess = {
  random: () => 0,
  hash: () => "",
  call: () => Promise.reject(new CallError("NOT_REACHED", "This member has no network")),
};

export function createAdministration(parts: AdministrationParts): Administration {
  const { replica, health, clock, member, peers = NO_PEERS } = parts;
  const guard = new ClientGuard({ ...peers, replica, member });
  const call: PeerAccess["call"] = (address, request) =>
    peers.call(address, { ...request, ...guard.credentials });
  const ask = (id: NodeId, request: OperatorRequest): Promise<unknown> =>
    call(membership.addressOf(id), request);
  const peerParts = member && peerPartsOf({ replica, clock, call: ask }, health, member.machine);
  const preferred =
    parts.peers && member && peerParts && new PreferredLeader(peerParts, member.machine.observe);
  const { random } = peers;
  const repairs = member?.repairs;
  const membership = new Membership({ replica, clock, random, call, preferred, repairs });
  return { health, guard, membership, preferred, reports: peerParts?.reports };
}

function peerPartsOf(
  host: Omit<ExchangeParts, "priorities">,
  health: Health,
  machine: MemberMachine,
): ExchangeParts & PeerParts {
  const parts = { ...host, priorities: new Priorities(host.replica, machine) };
  const fitness = new Fitness(host.replica, health, host.clock);
  const exchange = new Exchange(parts, fitness);
  const table = new PeerTable(parts, exchange, fitness);
  const reports = new Reports(parts, exchange, table);
  host.replica.isDurable = (id) =>
    canStore(reports.of(id)) && !table.hasResigned(id, 3 * exchange.limitMs);
  host.replica.trackSilence((id) => table.silentMsOf(id));
  return { ...parts, fitness, exchange, table, reports };
}
