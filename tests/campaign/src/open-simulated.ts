/** Opens and closes a member as `open` does, on simulated ports. Every world of members uses it. */

import { weakHash } from "@holdfast/library";
import {
  closeHosted,
  createMember,
  type Member,
  type MemberHost,
  type MemberMachine,
  type MemberOptions,
  PeerPort,
  type PeerPortParts,
} from "@holdfast/member";
import { makeConfig, membersOf, type RaftConfig } from "@holdfast/raft";
import { type Clock, openReplica, type Replica, type ReplicaOptions } from "@holdfast/replica";

/** Slower than the default, as most events of a run would be heartbeats. */
const HEARTBEAT_MS = 300;
/** So few that a member which has missed a snapshot usually needs it. */
export const TRAILING_ENTRIES = 2;
/** For the answer of another member, which tries a change for 10 s. */
export const PEER_CALL_MS = 12_000;

/** What a member needs of its process. */
interface Program {
  readonly node: number;
  readonly clock: Clock;
  readonly platform: Pick<MemberHost, "date">;
}

/** What a world gives to a member, and where it watches the member open. */
interface Ports extends Pick<MemberHost, "random" | "peers" | "discovery" | "restorer"> {
  /** The members in its settings. */
  readonly listed: readonly number[];
  /** Its disk, network and probe, and the sizes of its files. */
  readonly replica: Omit<ReplicaOptions<unknown>, "config" | "clock" | "machine">;
  /** Default: slow heartbeats and few trailing entries. Pass `{}` for the defaults of `open`. */
  readonly timing?: Partial<RaftConfig> | undefined;
  /** Default: those of `open`. */
  readonly limits?: Partial<RaftConfig> | undefined;
  /** What it tells operators. */
  readonly answers: NonNullable<PeerPortParts["answers"]>;
  /** Called before the log is replayed into the machine. */
  readonly onMachine?: (machine: MemberMachine) => void;
  /** Called before the member uses the replica. */
  readonly onReplica?: (replica: Replica<unknown>) => void;
  /** Default: a plain `PeerPort`. */
  readonly portOf?: (parts: PeerPortParts) => PeerPort;
}

export interface Simulated {
  readonly member: Member;
  readonly port: PeerPort;
  /** What its handle calls, once the handle has ended its own work. */
  readonly close: () => Promise<void>;
}

export async function openSimulated(
  { node: id, clock, platform }: Program,
  ports: Ports,
  options: MemberOptions,
): Promise<Simulated> {
  const { random, peers, discovery, restorer, answers } = ports;
  const timing = ports.timing ?? { heartbeatMs: HEARTBEAT_MS, trailingEntries: TRAILING_ENTRIES };
  const config = makeConfig({ id, members: membersOf(ports.listed), ...timing, ...ports.limits });
  const host: MemberHost = {
    ...{ clock, random, peers, discovery, restorer, date: platform.date },
    keyedHash: weakHash,
    async openReplica(own, machine) {
      ports.onMachine?.(machine);
      const opened = await openReplica({ ...ports.replica, ...own, config, clock });
      ports.onReplica?.(opened);
      return opened;
    },
  };
  const member = await createMember(host, options);
  const { replica, membership } = member;
  const parts = { replica, member, administration: member, clock, answers };
  const port = ports.portOf?.(parts) ?? new PeerPort(parts);
  const close = async (): Promise<void> => {
    await member.close();
    await closeHosted({ port, replica, membership });
  };
  return { member, port, close };
}
