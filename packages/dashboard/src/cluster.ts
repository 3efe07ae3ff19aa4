/**
 * What the page knows about the cluster: the latest view, completed with what earlier ones showed.
 */

import type { ClusterView, LogPage, ServerView, StatusPage, TestView } from "@holdfast/server";
import { type Fault, faultOf, SILENT_MS } from "./faults.ts";
import { isNewer, matchingEnd } from "./log-runs.ts";
import { rememberSeconds, type SpeedSecond } from "./speed.ts";

export interface KnownServer {
  readonly id: number;
  readonly view: ServerView;
  readonly log: LogPage;
  /** A restarted server reports 0 until a leader contacts it. Then this is the earlier value. */
  readonly commit: number;
  readonly applied: number;
  readonly fault: Fault | undefined;
  /** Entries of the cluster's log that it lacks. */
  readonly behind: number;
  /** It lacks entries that are older than `LEVEL_MS`. */
  readonly isLate: boolean;
  /** It leads, or the leader hears it. Otherwise it gets no new entries. */
  readonly isInTouch: boolean;
}

export interface Cluster {
  /** Unix time in ms, like all times here. */
  readonly at: number;
  readonly hasControls: boolean;
  readonly servers: readonly KnownServer[];
  /** The ids of the servers that vote. */
  readonly voters: readonly number[];
  readonly majority: number;
  /** A server that leads and hears a majority. */
  readonly leader: KnownServer | undefined;
  /** When the page saw the leader change. Undefined if it didn't. */
  readonly electedAt: number | undefined;
  /** Since when a majority has been running without a leader. */
  readonly leaderlessSince: number | undefined;
  /** The leader's log, or without a leader the one that would win an election. */
  readonly log: LogPage;
  readonly commit: number;
  readonly test: TestView | null;
  readonly seconds: readonly SpeedSecond[];
  /** Ends of `log` in the last seconds, oldest first. */
  readonly ends: readonly { readonly at: number; readonly last: number }[];
}

/**
 * Answers of several servers are never from the same moment. A server is level if it has what the
 * log had this long ago.
 */
const LEVEL_MS = 1000;
/** Allowed difference in entries while the page is too young to know. */
const LEVEL_ENTRIES = 20;
const NO_LOG: LogPage = { first: 1, last: 0, durable: 0, bytes: 0, runs: [] };

/** Reads a view. `before` is what was known until now. */
export function observe(view: ClusterView, before?: Cluster): Cluster {
  const voters = votersOf(view.servers);
  const majority = Math.floor(voters.length / 2) + 1;
  const faults = new Map(view.servers.map((one) => [one.id, faultOf(one, view.hasControls)]));
  const sound = view.servers.filter(({ id }) => !faults.get(id));
  const leading = leaderOf(view.servers, sound, voters, majority);
  const log = leading?.status?.log ?? newestLog(view.servers);
  const ends = [...(before?.ends ?? []), { at: view.at, last: log.last }].filter(
    // One sample that is old enough stays.
    (_, k, all) => (all[k + 1]?.at ?? Number.POSITIVE_INFINITY) > view.at - 2 * LEVEL_MS,
  );
  const servers = view.servers.map((one): KnownServer => {
    const known = before?.servers.find(({ id }) => id === one.id);
    const own = one.status?.log ?? NO_LOG;
    // Nothing is known of a server that has never answered.
    const end = one.status === null ? log.last : matchingEnd(own, log);
    const due = endBefore(ends, view.at - LEVEL_MS - Math.min(one.statusAgeMs ?? 0, SILENT_MS));
    return {
      id: one.id,
      view: one,
      log: own,
      commit: lastKnown(one.status, "commit", known),
      applied: lastKnown(one.status, "applied", known),
      fault: faults.get(one.id),
      behind: Math.max(0, log.last - end),
      isInTouch: !faults.get(one.id) && isHeardBy(leading, one.id),
      isLate: end < (due ?? log.last - LEVEL_ENTRIES),
    };
  });
  const leader = servers.find(({ id }) => id === leading?.id);
  const canElect = sound.filter(({ id }) => voters.includes(id)).length >= majority;
  return {
    at: view.at,
    hasControls: view.hasControls,
    servers,
    voters,
    majority,
    leader,
    electedAt: before && before.leader?.id !== leader?.id ? view.at : before?.electedAt,
    leaderlessSince: canElect && !leader ? (before?.leaderlessSince ?? view.at) : undefined,
    log,
    commit: Math.max(0, ...servers.map(({ commit }) => commit)),
    test: view.test,
    seconds: rememberSeconds(view, before?.seconds ?? []),
    ends,
  };
}

/** By the list of the server with the newest log. Without a list, all count. */
function votersOf(servers: readonly ServerView[]): readonly number[] {
  const log = newestLog(servers);
  const list = servers.find(({ status }) => status?.log === log)?.status?.members ?? [];
  const voting = list.filter(({ part }) => part === "voter" || part === "leaving");
  return [...new Set((voting.length > 0 ? voting : servers).map(({ id }) => id))];
}

/**
 * A leader that lost its majority says `leader` for another second or so. It counts only while it
 * hears enough peers, and the supervisor knows of nothing that keeps them from answering.
 */
function leaderOf(
  servers: readonly ServerView[],
  sound: readonly ServerView[],
  voters: readonly number[],
  majority: number,
): ServerView | undefined {
  const out = servers.filter(
    ({ process, isCutOff }) => isCutOff || (process !== "running" && process !== "unknown"),
  );
  const leaders = sound.filter(({ status }) => {
    if (status?.role !== "leader") return false;
    const heard = status.peers.filter(
      ({ id, heardMsAgo }) =>
        voters.includes(id) &&
        (heardMsAgo ?? 0) <= SILENT_MS &&
        !out.some((server) => server.id === id),
    );
    return heard.length + 1 >= majority;
  });
  return leaders.sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];
}

function isHeardBy(leader: ServerView | undefined, id: number): boolean {
  const peer = leader?.status?.peers.find((one) => one.id === id);
  return leader !== undefined && (peer?.heardMsAgo ?? 0) <= SILENT_MS;
}

function newestLog(servers: readonly ServerView[]): LogPage {
  return servers
    .map(({ status }) => status?.log ?? NO_LOG)
    .reduce((best, log) => (isNewer(log, best) ? log : best), NO_LOG);
}

function endBefore(ends: Cluster["ends"], at: number): number | undefined {
  return ends.findLast((one) => one.at <= at)?.last;
}

function lastKnown(
  status: StatusPage | null,
  field: "commit" | "applied",
  before: KnownServer | undefined,
): number {
  if (status === null) return 0;
  if (status[field] > 0) return status[field];
  return Math.min(status.log.last, Math.max(before?.[field] ?? 0, status.snapshot?.index ?? 0));
}
