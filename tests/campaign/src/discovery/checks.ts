/** The checks of a run with discovery. */

import type { Members, NodeId } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import type { Judge } from "../library/checks/judge.ts";
import type { Dns } from "./dns.ts";
import type { Instance } from "./instance.ts";

export const DISCOVERY_CHECKS = [
  "founding: no second cluster commits while the first has data",
  "founding: is by the three seats, or by init",
  "founding: init works only in seat 1 of numbered replicas",
  "founding: each address has answered that it is empty",
  "founding: the answers are at most 5 s old",
  "founding: each empty replica has run for 5 s",
  "founding: succeeds",
  "joining: no directory enters another deployment's cluster",
  "joining: only replicas of the deployment are admitted",
  "joining: one transfer at a time",
  "joining: at most 15 members",
  "joining: further replicas say that the cluster is full",
  "joining: a learner that is gone makes way in a full cluster",
  "joining: a member that was stopped and removed stays out",
  "votes: their number never falls",
  "votes: one or three members vote",
  "votes: a working majority isn't taken away",
  "votes: only a fit learner gets one",
  "votes: no closing member gets one",
  "votes: a voter is swapped only after replaceAfterMs",
  "votes: a working voter leaves only a majority behind",
  "votes: a voter that is gone is swapped",
  "votes: a seat that keeps failing waits longer",
  "votes: a change that waits for a silent member is withdrawn",
  "votes: an orderly scale-down to three keeps a majority",
  "votes: a deployment that also scales down keeps a majority",
  "votes: members without a majority say whom they miss",
  "votes: a rolling restart of numbered replicas changes none",
  "votes: restarts that overlap keep a majority",
  "forgetting: only a learner that has long been silent",
  "forgetting: not while it is in DNS",
  "forgetting: a learner that has left DNS is forgotten",
  "healing: three fit members vote, seats first",
  "healing: changes stop",
  "data: each replica has all acknowledged writes, and no others",
] as const;

export type DiscoveryCheck = (typeof DISCOVERY_CHECKS)[number];

/** What the checks see of a deployment. See `Fleet`. */
export interface CheckedFleet {
  readonly site: {
    readonly clock: Clock;
    readonly judge: Judge<DiscoveryCheck>;
    readonly replaceAfterMs: number;
    readonly forgetAfterMs: number;
  };
  readonly dns: Dns;
  readonly all: readonly Instance[];
  readonly instances: readonly Instance[];
  readonly committed: { readonly members: Members } | undefined;
  instanceOf(id: NodeId): Instance | undefined;
}
