/**
 * What a replica without a list of members needs of the code that finds the others by DNS, and what
 * that code may do with the replica. The rules of discovery are in `member/src/discovery`.
 */

import type { NodeId, Raft } from "@holdfast/raft";
import type { Identity } from "../store/identity.ts";
import type { Contacts } from "./contacts.ts";
import type { Entrance } from "./entrance.ts";
import type { Finder, FoundingMeeting } from "./founding-meeting.ts";
import type { MemberRecords } from "./member-records.ts";
import type { ProofRule } from "./proof-rule.ts";

export interface Neighborhood {
  /** Called once, before the replica connects to any node. */
  attach(node: DiscoveringNode): void;
  /** What an empty or a restored directory waits for, as the predicate of a sentence. */
  readonly trouble: string;
  /** A clause about a neighbor that serves another cluster, with the remedy for this replica. */
  readonly otherCluster: string | undefined;
  readonly finder: Finder;
  /** Where this member of that cluster is; undefined unless it is a neighbor (discovery-2). */
  addressOf(id: NodeId, clusterId: number): string | undefined;
  /** The address of a replica that has this IP address. All replicas have the same port. */
  addressAt(ip: string): string;
}

export interface DiscoveringNode {
  readonly identity: Pick<
    Identity,
    "number" | "nodeId" | "joinedId" | "storeId" | "clusterId" | "founding" | "start"
  >;
  readonly raft: Pick<Raft, "log">;
  readonly contacts: Pick<Contacts, "relist" | "heard" | "announcedBy">;
  readonly records: Pick<MemberRecords, "recheck">;
  readonly entrance: Entrance;
  readonly proofRule: Pick<ProofRule, "isClosed" | "admits">;
  readonly meeting: Pick<FoundingMeeting, "programs">;
  /** Stops the replica. */
  fail(error: Error): void;
}
