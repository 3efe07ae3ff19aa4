/**
 * The verdict: a sentence that says how the cluster is, another one why, and what to do next. It
 * claims only what the servers and the test report.
 */

import type { ClusterEvent, ScheduleTotals, WorkProblem } from "@holdfast/server";
import type { Cluster, KnownServer } from "./cluster.ts";
import { judgeStopped } from "./judge-stopped.ts";
import { judgeWork, withOpenFailures } from "./judge-work.ts";
import type { Step, Verdict } from "./verdict.ts";
import {
  capitalized,
  counted,
  formatCount,
  formatDuration,
  members,
  numberWord,
  reworded,
  sentence,
} from "./words.ts";

/** Everything that the verdict depends on. */
export interface Evidence {
  /** Undefined until the first view arrives. */
  readonly cluster: Cluster | undefined;
  /** Newest first. */
  readonly events: readonly ClusterEvent[];
  readonly problems?: readonly WorkProblem[];
  readonly totals?: ScheduleTotals | undefined;
  /** Time without a view, while the page has lost its connection. */
  readonly silentMs?: number;
}

/** A takeover stays in the headline for this long. */
const TAKEOVER_MS = 10_000;
/** A server that started less than this ago may need a moment to be ready. */
const START_MS = 10_000;
const ANNOUNCEMENT_MS = 600;
const LOST_KEYS_SHOWN = 3;

export function judge({ cluster, events, problems = [], totals, silentMs }: Evidence): Verdict {
  if (silentMs !== undefined) return judgeSilence(cluster, silentMs);
  if (cluster === undefined) return { headline: "Asking the members", reason: "" };
  if (cluster.test !== null && cluster.test.lost > 0) return judgeLoss(cluster.test);
  if (cluster.servers.some(({ view }) => view.process === "stopped")) {
    return {
      headline: "The cluster is stopping.",
      reason: "Its data stays on the disk. The next start continues with it.",
    };
  }
  const { leader } = cluster;
  if (leader === undefined || !isAnnounced(cluster, events)) return judgeStopped(cluster);
  const dispute = judgeDispute(cluster);
  if (dispute !== undefined) return dispute;
  const gone = cluster.servers.filter(({ fault }) => fault !== undefined);
  const late = cluster.servers.find((one) => one.fault === undefined && isCatchingUp(one));
  if (gone.length > 0) return judgeGone(cluster, gone, late, takeoverOf(cluster, gone, events));
  if (late !== undefined) return judgeLate(cluster, late);
  const warning = judgeWarnings(cluster) ?? judgeWork(problems, totals);
  return (
    warning ?? judgeConditions(cluster) ?? withOpenFailures(judgeHealthy(cluster, leader), totals)
  );
}

function judgeSilence(cluster: Cluster | undefined, silentMs: number): Verdict {
  const heard =
    cluster === undefined
      ? "Nothing was heard so far."
      : `Last heard ${formatDuration(silentMs)} ago, at entry ${formatCount(cluster.log.last)}.`;
  const isLocal = cluster?.hasControls ?? true;
  const remedy = isLocal
    ? "If the cluster has ended, start it again:"
    : "Wait for a member that restarts. If holdfast page has restarted, open its new address.";
  return {
    headline: "This page reaches no member.",
    reason: `${heard} It tries again every second. ${remedy}`,
    isTrouble: true,
    ...(isLocal && { step: { kind: "command", text: "npm start" } }),
  };
}

function judgeLoss({ lost, lostKeys, isRunning }: NonNullable<Cluster["test"]>): Verdict {
  const shown = lostKeys.slice(0, LOST_KEYS_SHOWN).join(", ");
  const more = lost > LOST_KEYS_SHOWN ? " and more" : "";
  const keys = shown === "" ? "" : `, with the keys ${shown}${more}`;
  return {
    headline: `${counted(lost, "acknowledged write is", "acknowledged writes are")} missing.`,
    reason: `This must never happen. Stop the cluster, keep its data folder and report it${keys}.`,
    isTrouble: true,
    // Further writes would push the evidence out of the logs.
    ...(isRunning && { step: { kind: "test", action: "stop", label: "Stop the test" } }),
  };
}

function judgeGone(
  cluster: Cluster,
  gone: readonly KnownServer[],
  late: KnownServer | undefined,
  takeover: string | undefined,
): Verdict {
  const [first] = gone;
  const ids = gone.map(({ id }) => id);
  const isStarting = gone.every(({ fault }) => fault?.isStarting);
  const state = `${gone.length > 1 ? "are" : "is"} ${isStarting ? "starting" : "missing"}`;
  const headline = takeover ?? `${capitalized(members(ids))} ${state}. The others go on.`;
  const risk = riskOf(cluster, late);
  const cause = `Member ${first?.id} ${sentenceEnd(first?.fault?.reason)}`;
  const reason = isStarting && takeover === undefined ? risk : `${cause} ${risk}`;
  const step = gone.find(({ fault }) => fault?.step)?.fault?.step;
  return { headline, reason, ...(step && { step }) };
}

function sentenceEnd(reason = "is missing"): string {
  return /[.!?]$/.test(reason) ? reason : `${reason}.`;
}

/** "Member 1 took over in 0.4 s.", while a server is missing that failed before. */
function takeoverOf(
  cluster: Cluster,
  gone: readonly KnownServer[],
  events: readonly ClusterEvent[],
): string | undefined {
  const [event, before] = events.filter(({ kind }) => kind === "became-leader");
  if (event === undefined || event.node !== cluster.leader?.id) return undefined;
  // It led before, too, and lost its majority for a while.
  if (before?.node === event.node) return undefined;
  const isFresh = cluster.at - event.at < TAKEOVER_MS;
  const isCause = gone.some(({ view }) => cluster.at - view.sinceMs <= event.at);
  if (!isFresh || !isCause || !event.text.includes("took over")) return undefined;
  const text = reworded(event.text).replace(/ and leads term \d+/, "");
  return hasFoundAll(cluster) ? `${text} Nothing was lost.` : text;
}

/** The event of an election comes a moment after the view that shows the new leader. */
function isAnnounced({ at, electedAt, leader }: Cluster, events: readonly ClusterEvent[]): boolean {
  if (electedAt === undefined || at - electedAt > ANNOUNCEMENT_MS) return true;
  const event = events.find(({ kind }) => kind === "became-leader");
  return event?.node === leader?.id;
}

/** Whether the test is running and has found every acknowledged write. */
function hasFoundAll({ test }: Cluster): boolean {
  return test?.isRunning === true && test.acknowledged > 0 && test.lost === 0;
}

/**
 * How many more voters may fail. The leader counts them, but the page may see a fault a moment
 * earlier. One that catches up doesn't count yet.
 */
function spareOf({ servers, voters, majority, leader }: Cluster): number {
  const out = servers.filter((one) => voters.includes(one.id) && (one.fault || isCatchingUp(one)));
  const seen = Math.max(0, voters.length - out.length - majority);
  return Math.min(seen, leader?.view.status?.spareVoters ?? seen);
}

/** The number with its noun, which is needed only if some members don't vote. */
function spareWords(cluster: Cluster, more = ""): string {
  const spare = spareOf(cluster);
  const hasLearners = cluster.voters.length < cluster.servers.length;
  if (spare === 0) return hasLearners ? "No voter" : "None";
  const noun = spare === 1 ? " voter" : " voters";
  return `${capitalized(numberWord(spare))}${more}${hasLearners ? noun : ""}`;
}

function riskOf(cluster: Cluster, late: KnownServer | undefined): string {
  if (spareOf(cluster) > 0) return `${spareWords(cluster, " more")} may fail.`;
  const isAwaited = late !== undefined && cluster.voters.includes(late.id);
  const when = isAwaited ? `Until member ${late.id} is level,` : "Now";
  return `${when} one more failure would stop writes.`;
}

/** A server that has just started may have all entries before it has applied them. */
function isCatchingUp({ isLate, applied, log, view: { status } }: KnownServer): boolean {
  const isStarting = status?.trouble !== undefined && status.upMs < START_MS;
  return isLate || (isStarting && applied < log.last);
}

function judgeLate(cluster: Cluster, late: KnownServer): Verdict {
  return {
    headline: `Member ${late.id} is catching up.`,
    reason: `${restOf(cluster, late)} ${riskOf(cluster, late)}`,
  };
}

/** A dispute stops the state machine on all members, so it matters more than a missing member. */
function judgeDispute({ servers }: Cluster): Verdict | undefined {
  const conditions = servers.flatMap(({ view }) => view.status?.conditions ?? []);
  const text = conditions.find((one) => one.text.startsWith("serves no call"))?.text;
  if (text === undefined) return undefined;
  const [, command] = /`(holdfast member adopt [^`]+)`/.exec(text) ?? [];
  return {
    headline: "The members differ, and wait for you to choose.",
    reason: `Each member ${text.replaceAll("`", "")}.`,
    isTrouble: true,
    ...(command !== undefined && { step: { kind: "command", text: command } }),
  };
}

/** What a server that is catching up still has to do. */
function restOf({ log }: Cluster, { behind, applied, view: { status } }: KnownServer): string {
  const { snapshotProgress: progress, trouble } = status ?? {};
  if (progress?.kind === "receiving") {
    const share = Math.floor(progress.share * 100);
    return `The others no longer keep all that it missed, so it gets a snapshot first: ${share} %.`;
  }
  const rest = behind || log.last - applied;
  if (rest <= 0 && trouble !== undefined) return sentence(trouble);
  return `${counted(Math.max(0, rest), "entry", "entries")} to go.`;
}

/** Servers that take part, but report something that needs attention. Writes go on. */
function judgeWarnings(cluster: Cluster): Verdict | undefined {
  for (const { id, view } of cluster.servers) {
    const { trouble, snapshotFailure } = view.status ?? {};
    if (snapshotFailure !== undefined) {
      return {
        headline: `Member ${id} can't save snapshots.`,
        reason: `${sentence(snapshotFailure)} Its log grows until one is saved. Check the space on its disk:`,
        step: { kind: "command", text: "df -h" },
      };
    }
    if (trouble !== undefined) {
      const isOnly = cluster.servers.every((one) => one.id === id || !one.view.status?.trouble);
      return {
        headline: `Member ${id} isn't ready yet.`,
        reason: `${sentence(trouble)}${isOnly ? ` The others go on. ${riskOf(cluster, undefined)}` : ""}`,
      };
    }
  }
  return undefined;
}

/** The page shows lost connections in its own way, and one slow write would make it flicker. */
function judgeConditions({ servers }: Cluster): Verdict | undefined {
  for (const { id, view } of servers) {
    for (const { code, text, remedy } of view.status?.conditions ?? []) {
      if (code === "peer-unreachable" || code === "disk-slow") continue;
      return { headline: `Member ${id} reports ${code}.`, reason: `It ${text}. ${remedy}` };
    }
  }
  return undefined;
}

function judgeHealthy(cluster: Cluster, leader: KnownServer): Verdict {
  const { hasControls, servers, test } = cluster;
  const size = servers.length;
  const all = size === 2 ? "Both" : `All ${numberWord(size)}`;
  const headline =
    size === 1 ? "The only member is running." : `${all} members agree. Member ${leader.id} leads.`;
  const spare = `${spareWords(cluster)} may fail without an interruption.`;
  const handOver = leader.view.status?.handOver;
  if (handOver !== undefined) return { headline, reason: `${sentence(handOver)} ${spare}` };
  if (!hasControls) return { headline, reason: spare };
  const isEmpty = leader.view.status?.store.keys === 0;
  if (isEmpty && test?.isRunning !== true) {
    const step: Step = { kind: "test", action: "start", label: "Start the test" };
    return {
      headline,
      reason: `Nothing is written yet. Write a key below, or let a test write. ${spare}`,
      step,
    };
  }
  const promise = hasFoundAll(cluster)
    ? "go on, and the test checks that nothing acknowledged is lost"
    : "go on";
  const step: Step = { kind: "server", id: leader.id, action: "kill", label: "Kill the leader" };
  const victims = numberWord(Math.max(1, spareOf(cluster)));
  const reason =
    size < 3
      ? "Writes need all members. A cluster of three can lose one."
      : `Kill any ${victims} of them: the others ${promise}.`;
  return { headline, reason, step };
}
