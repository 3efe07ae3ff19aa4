/** `holdfast status`: shows the leader and the progress of each node. */

import { PRIORITY_DEFAULT, type StatusSummary, type WorkNote } from "@holdfast/node";
import { listed } from "@holdfast/replica";
import { EXIT_FAILED } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { JSON_FLAG, type Settings } from "../program/flags.ts";
import { oneLine, printLine } from "../program/output.ts";
import { addressesOf, CLUSTER_FLAGS, clusterAccess } from "../remote/cluster-flags.ts";
import { type EndpointStatus, statusAt } from "../remote/endpoint-status.ts";
import { workProblemsOf } from "../remote/work-problems.ts";
import { withPriorities } from "./priority-column.ts";

/** One outage can make thousands of jobs overdue. */
const LINES_PER_STATE_MAX = 5;

export const status: Command = {
  call: "holdfast status",
  summary: "Show the leader and the progress of each member; fails if there is no leader",
  flags: [...CLUSTER_FLAGS, JSON_FLAG],
  examples: [
    "holdfast status",
    "holdfast status --members 127.0.0.1:7001 --json",
    "holdfast status --members 10.0.0.1:7101,10.0.0.2:7101,10.0.0.3:7101",
  ],
  async run(settings) {
    const statuses = await askAll(settings);
    const leader = leaderOf(statuses);
    const spareVoters = spareVotersOf(statuses);
    if (settings.has("json")) {
      const endpoints = statuses.map(({ endpoint, status, error }) => ({
        endpoint,
        status,
        error,
      }));
      const all = { leader: leader ?? null, spareVoters: spareVoters ?? null, endpoints };
      printLine(JSON.stringify(all, undefined, 2));
    } else {
      printLine(render(statuses));
      const work = workLines(await workProblemsOf(statuses, clusterAccess(settings)));
      for (const line of [...versionLines(statuses), ...problemsOf(statuses), ...work])
        printLine(oneLine(line));
      if (leader === undefined) printLine(leaderlessText(statuses));
      else if (spareVoters !== undefined) printLine(spareText(spareVoters));
    }
    return leader === undefined ? EXIT_FAILED : 0;
  },
};

async function askAll(settings: Settings): Promise<readonly EndpointStatus[]> {
  const addresses = await addressesOf(settings);
  const access = clusterAccess(settings);
  return await Promise.all(addresses.map((address) => statusAt(address, access)));
}

/**
 * The leader according to the server with the highest term. Undefined if that one doesn't know any.
 */
export function leaderOf(statuses: readonly EndpointStatus[]): number | undefined {
  const term = Math.max(...statuses.map((one) => one.status?.term ?? 0));
  const newest = statuses.filter((one) => one.status?.term === term);
  const leader = newest.find((one) => (one.status?.leader ?? 0) !== 0);
  return leader?.status?.leader;
}

/**
 * The leader's count, or else the lowest one of its followers, which may count too many. Undefined
 * without a leader.
 */
export function spareVotersOf(statuses: readonly EndpointStatus[]): number | undefined {
  const term = Math.max(...statuses.map((one) => one.status?.term ?? 0));
  const pages = statuses.flatMap(({ status: page }) => (page?.term === term ? [page] : []));
  const counts = pages.flatMap((page) => page.spareVoters ?? []);
  const exact = pages.find(({ role }) => role === "leader")?.spareVoters;
  return exact ?? (counts.length === 0 ? undefined : Math.min(...counts));
}

/** Only a member that has answered can say that there is no leader. */
function leaderlessText(statuses: readonly EndpointStatus[]): string {
  if (statuses.some(({ reason }) => reason === "unknown-call" || reason === "forbidden")) {
    return "the leader is unknown";
  }
  return statuses.some(({ status: page }) => page !== undefined)
    ? "no leader"
    : "no member answers";
}

function spareText(count: number): string {
  if (count === 0) return "no more voters may fail: one more failure would stop writes";
  return `${count} more ${count === 1 ? "voter" : "voters"} may fail`;
}

/** Each member knows the versions of the others, so the one that has applied the most is enough. */
function versionLines(statuses: readonly EndpointStatus[]): readonly string[] {
  const pages = statuses.flatMap(({ status: page }) => (page?.versions?.running ? page : []));
  const versions = pages.sort((a, b) => b.applied - a.applied)[0]?.versions;
  if (versions === undefined) return [];
  const { running, isAtomic, members, waiting } = versions;
  const ids = Object.keys(members).map(Number);
  const groups = [...new Set(Object.values(members))].map(
    (version) => `version ${version} on ${listed(ids.filter((id) => members[id] === version))}`,
  );
  const line = `machine: version ${running} runs, ${isAtomic ? "" : "not "}atomic; the code has ${groups.join(", ")}`;
  if (waiting === undefined) return [line];
  return [line, `version ${waiting} waits for \`holdfast activate ${waiting}\``];
}

/** Problems that the table has no column for. */
function problemsOf(statuses: readonly EndpointStatus[]): readonly string[] {
  return statuses.flatMap(({ endpoint, status: page, error }) =>
    [error, ...(page?.explanation ?? []), page?.handOver, page?.rollout].flatMap((text) =>
      text ? `${endpoint}: ${text}` : [],
    ),
  );
}

function workLines(problems: readonly WorkNote[]): readonly string[] {
  return [...new Set(problems.map(({ state }) => state))].flatMap((state) => {
    const all = problems.filter((one) => one.state === state);
    const lines = all.slice(0, LINES_PER_STATE_MAX).map(({ text }) => text);
    if (lines.length === all.length) return lines;
    const more = `At least ${all.length - lines.length} more`;
    const kinds = `${all[0]?.kind}s`;
    return [
      ...lines,
      state === "lost"
        ? `${more} leases were lost.`
        : `${more} ${kinds} are ${state}: see \`holdfast ${kinds}\`.`,
    ];
  });
}

/** To Raft, a learner is a follower like any other. */
function roleText({ id, state, role, members = [] }: StatusSummary): string {
  if (state !== "running") return state;
  const isLearner = members.some((one) => one.id === id && one.part === "learner");
  return isLearner && role === "follower" ? "learner" : role;
}

function snapshotText({ snapshot, usesPacks }: StatusSummary): string {
  const newest = snapshot === null ? "-" : `${snapshot.index} (${snapshot.bytes} bytes)`;
  return usesPacks === true ? `${newest}, uses packs` : newest;
}

function render(statuses: readonly EndpointStatus[]): string {
  const header = [
    "endpoint",
    "id",
    "role",
    "term",
    "leader",
    "commit",
    "applied",
    "log",
    "snapshot",
    "priority",
  ];
  return withPriorities(
    header,
    statuses.map(({ endpoint, status: page }) => {
      if (page === undefined) return [endpoint, "-", "unknown"];
      return [
        endpoint,
        String(page.id),
        roleText(page),
        String(page.term),
        page.leader === 0 ? "-" : String(page.leader),
        String(page.commit),
        String(page.applied),
        page.log.last < page.log.first ? "empty" : `${page.log.first}..${page.log.last}`,
        snapshotText(page),
      ];
    }),
    statuses.map(({ status: page }) => page && (page.priority ?? PRIORITY_DEFAULT)),
  );
}
