/**
 * A model of a deployment around the real policy and the core's steps between configurations, and
 * a breadth-first search of its states.
 *
 * The leader's view follows the truth in steps of its own, so it can be outdated in every way. A
 * partition looks like a failure and a later return, and a leader that is cut off like an election.
 * An election may lose the configuration that isn't committed yet.
 */

import type { Members, NodeId, NodeRecord } from "@holdfast/raft";
import {
  flawOf,
  isMajority,
  type MembersRequest,
  membersOf,
  nextStep,
  receiversOf,
  withRequest,
} from "@holdfast/raft";
import { joinedId, nameOf, numberOf, replacementsIn } from "@holdfast/replica";
import {
  type ClusterView,
  type closesLast,
  type Decision,
  type Health,
  isSeat,
} from "../src/autopilot/policy.ts";
import { DRAWN_MIN } from "../src/survey/numbers.ts";

export interface Policy {
  decide(cluster: ClusterView): Decision | undefined;
  mayLeave(cluster: ClusterView, id: NodeId): boolean;
  /** Only for `isRedeployed`. Default: no replica does. */
  readonly closesLast?: typeof closesLast;
}

export interface Scenario {
  /** The numbers of the replicas. Of drawn numbers, the highest is that of the oldest. */
  readonly numbers: readonly number[];
  readonly voters: readonly number[];
  /** Replicas that have yet to start. Default: none. The others are stable learners. */
  readonly absent?: readonly number[];
  /** How many failures, lost disks, closes and elections there may be. */
  readonly faults: number;
  /** Any replicas without a seat close, down to three. The only faults are elections. */
  readonly isScaleDown?: boolean;
  /**
   * All replicas close, in any order, and only the first three in `numbers` will return. The model
   * has no time, so it assumes that the head start for the others is long enough.
   */
  readonly isRedeployed?: boolean;
}

export interface Verdict {
  readonly states: number;
  /** The kinds of decisions that were made. */
  readonly kinds: ReadonlySet<string>;
  readonly violation?: string;
  /** A shortest run that leads to the violation. */
  readonly run?: readonly string[];
}

/** One data directory. A lost disk stays in the list, as it may still be a member. */
interface Directory {
  readonly record: NodeRecord;
  readonly process: "up" | "closing" | "down" | "wiped";
  readonly seen: Health;
  /** The leader knows that it closes. */
  readonly hasTold: boolean;
}

interface State {
  readonly directories: readonly Directory[];
  readonly members: Members;
  /** The committed configuration, while `members` isn't. */
  readonly before: Members | undefined;
  readonly leader: NodeId | undefined;
  readonly faults: number;
}

interface Step {
  readonly text: string;
  readonly to: State;
  /** It needn't ever happen: a fault, or a start. */
  readonly isOptional?: true;
  readonly decision?: Decision;
}

const WHEN_RUNNING: Partial<Record<Health, Health>> = {
  ...{ lost: "unfit", gone: "unfit", silent: "unfit" },
  ...{ unfit: "fit", fit: "stable" },
};
const WHEN_DOWN: Partial<Record<Health, Health>> = {
  ...{ stable: "silent", fit: "silent", unfit: "silent" },
  ...{ silent: "gone", gone: "lost" },
};

export function search(scenario: Scenario, policy: Policy): Verdict {
  const first = firstState(scenario);
  const found = [{ state: first, text: "", parent: -1, inevitable: [] as number[] }];
  const indexes = new Map([[keyOf(first), 0]]);
  const kinds = new Set<string>();
  const runTo = (at: number): string[] => {
    const { parent = -1, text = "" } = found[at] ?? {};
    return parent < 0 ? [] : [...runTo(parent), text];
  };
  const fail = (violation: string, run: string[]): Verdict => {
    return { states: found.length, kinds, violation, run };
  };
  // The loop also visits the states that it appends.
  for (const [at, { state, inevitable }] of found.entries()) {
    for (const step of stepsFrom(state, scenario, policy)) {
      const violation = violationIn(state, step, scenario);
      if (violation !== undefined) return fail(violation, [...runTo(at), step.text]);
      if (step.decision !== undefined) kinds.add(step.decision.kind);
      const key = keyOf(step.to);
      const index = indexes.get(key) ?? found.length;
      if (index === found.length) {
        indexes.set(key, index);
        found.push({ state: step.to, text: step.text, parent: at, inevitable: [] });
      }
      if (!step.isOptional) inevitable.push(index);
    }
    const violation = inevitable.length === 0 ? violationAtRest(state, scenario) : undefined;
    if (violation !== undefined) return fail(violation, runTo(at));
  }
  const endless = stateAfterCycle(found.map(({ inevitable }) => inevitable));
  return endless < 0 ? { states: found.length, kinds } : fail("changes never stop", runTo(endless));
}

function firstState({ numbers, voters, absent = [], faults }: Scenario): State {
  const directories = numbers.map((id): Directory => {
    const record = { id, storeId: id, name: nameOf(id), address: "" };
    if (absent.includes(id)) return { record, process: "down", seen: "silent", hasTold: false };
    return { record, process: "up", seen: "stable", hasTold: false };
  });
  const nodes = directories
    .filter(isRunning)
    .map(({ record }) => record)
    .sort((a, b) => a.id - b.id);
  const learners = nodes.map(({ id }) => id).filter((id) => !voters.includes(id));
  const members = { ...membersOf(voters), learners, nodes };
  return { directories, members, before: undefined, leader: voters[0], faults };
}

function stepsFrom(state: State, scenario: Scenario, policy: Policy): readonly Step[] {
  if (scenario.isRedeployed && isRedeployOver(state, scenario)) return [];
  const steps = state.directories.flatMap((one) => {
    if (scenario.isRedeployed) return redeploy(state, one, policy);
    return scenario.isScaleDown ? scaleDown(state, one) : faultsAndStarts(state, one);
  });
  steps.push(...elections(state));
  if (state.leader === undefined) return steps;
  const cluster = viewOf(state, state.leader);
  for (const one of state.directories) steps.push(...news(state, one, cluster, policy));
  // A deployment is over long before a member counts as gone.
  const isInTime = ({ to }: Step): boolean => to.directories.every(({ seen }) => seen !== "gone");
  return [
    ...(scenario.isRedeployed ? steps.filter(isInTime) : steps),
    ...changes(state, cluster, policy),
  ];
}

/** Once only the first three run and vote, no vote can move. That keeps the search small. */
function isRedeployOver(state: State, { numbers }: Scenario): boolean {
  const { members, before } = state;
  if (!hasQuorum(state, members)) return true;
  const isSettled = before === undefined && members.goal.length === 0;
  return (
    isSettled && numbers.slice(3).every((id) => !runs(state, id) && !members.voters.includes(id))
  );
}

function redeploy(state: State, one: Directory, policy: Policy): Step[] {
  const others = state.directories.filter((other) => other !== one && isRunning(other));
  const waits = policy.closesLast?.(state.members, agedOf(one), others.map(agedOf));
  if (one.process !== "up" || waits) return [];
  return [{ text: `${one.record.id} closes`, to: changed(state, one, { process: "closing" }) }];
}

function agedOf({ record: { id } }: Directory): { id: NodeId; createdAt: number | undefined } {
  return { id, createdAt: numberOf(id) < DRAWN_MIN ? undefined : 5000 - numberOf(id) };
}

function scaleDown(state: State, one: Directory): Step[] {
  const { id } = one.record;
  const staying = state.directories.filter(({ process }) => process === "up");
  if (one.process !== "up" || isSeat(id) || staying.length <= 3) return [];
  return [
    { text: `${id} closes`, to: changed(state, one, { process: "closing" }), isOptional: true },
  ];
}

function faultsAndStarts(state: State, one: Directory): Step[] {
  const { id, name } = one.record;
  const step = (text: string, to: State): Step => ({
    text: `${name} ${text}`,
    to,
    isOptional: true,
  });
  const spent = { ...state, faults: state.faults - 1 };
  const steps: Step[] = [];
  if (one.process === "down") {
    // A restart that the leader has missed still shows in the member's next answer.
    const seen = one.seen === "stable" ? "fit" : one.seen;
    steps.push(step("starts", changed(state, one, { process: "up", hasTold: false, seen })));
  }
  if (state.faults === 0) return steps;
  if (isRunning(one)) steps.push(step("fails", changed(spent, one, { process: "down" })));
  if (one.process === "up") steps.push(step("closes", changed(spent, one, { process: "closing" })));
  if (one.process === "down" && id === one.record.storeId) {
    const record = { ...one.record, id: joinedId(id, 2 ** 32), storeId: 2 ** 32 };
    const wiped = changed(spent, one, { process: "wiped" });
    const empty = { record, process: "up", seen: "silent", hasTold: false } as const;
    steps.push(step("starts empty", { ...wiped, directories: [...wiped.directories, empty] }));
  }
  return steps;
}

function elections(state: State): Step[] {
  const isFault = state.leader !== undefined;
  if (isFault && state.faults === 0) return [];
  const configurations = state.before ? [state.members, state.before] : [state.members];
  return configurations.flatMap((members) => {
    if (!hasQuorum(state, members)) return [];
    const before = members === state.members ? state.before : undefined;
    const next = { ...state, members, before, faults: state.faults - Number(isFault) };
    const candidates = [...new Set([...members.voters, ...members.outgoing])];
    return candidates
      .filter((id) => runs(state, id))
      .map((id) => ({ text: `${id} is elected`, to: ledBy(next, id), ...(isFault && OPTIONAL) }));
  });
}

const OPTIONAL = { isOptional: true } as const;

/** What the leader learns about one member, and the end of a close. */
function news(state: State, one: Directory, cluster: ClusterView, policy: Policy): Step[] {
  const { id, name } = one.record;
  const isMember = cluster.views.some((view) => view.id === id);
  const steps: Step[] = [];
  const seen = (isRunning(one) ? WHEN_RUNNING : WHEN_DOWN)[one.seen];
  if (isMember && seen !== undefined) {
    steps.push({ text: `${name} is seen as ${seen}`, to: changed(state, one, { seen }) });
  }
  if (one.process !== "closing") return steps;
  if (!one.hasTold) {
    steps.push({ text: `${name} tells the leader`, to: changed(state, one, { hasTold: true }) });
  } else if (state.before === undefined && policy.mayLeave(cluster, id)) {
    steps.push({ text: `${name} leaves`, to: changed(state, one, { process: "down" }) });
  }
  return steps;
}

function changes(state: State, cluster: ClusterView, policy: Policy): Step[] {
  const { members } = state;
  if (state.before !== undefined) {
    return hasQuorum(state, members)
      ? [{ text: "commit", to: { ...state, before: undefined } }]
      : [];
  }
  const steps: Step[] = [];
  const isCaughtUp = (id: NodeId): boolean =>
    cluster.views.some((one) => one.id === id && ["fit", "stable"].includes(one.health));
  const next = nextStep(members, cluster.leader, isCaughtUp);
  if (next?.kind === "append") steps.push({ text: "next step", to: appended(state, next.members) });
  if (next?.kind === "hand-over" && hasQuorum(state, members)) {
    for (const id of members.voters.filter((one) => runs(state, one))) {
      steps.push({ text: `${id} takes over`, to: ledBy(state, id) });
    }
  }
  // The core may append the first step with the request, which is the same as two entries here.
  const requested = (request: MembersRequest) => appended(state, withRequest(members, request, 0));
  for (const [text, request] of replacements(state, isCaughtUp)) {
    steps.push({ text, to: requested(request) });
  }
  const decision = policy.decide(cluster);
  if (decision === undefined) return steps;
  const text = `${decision.kind} from [${decision.from}] to [${decision.to}]`;
  return [...steps, { text, to: requested(decision.request), decision }];
}

/** What a leader does by itself, also without discovery (identity-7, identity-15). */
function* replacements(
  state: State,
  isCaughtUp: (id: NodeId) => boolean,
): Generator<readonly [string, MembersRequest]> {
  const { voters, outgoing, learners, goal, nodes } = state.members;
  if (outgoing.length > 0) return;
  const wanted = goal.length > 0 ? goal : voters;
  const others = learners.filter((id) => !wanted.includes(id));
  for (const { old, next } of replacementsIn(state.members)) {
    if (runs(state, next) || isCaughtUp(next)) continue;
    const restored = wanted.map((id) => (id === next ? old : id));
    yield ["the replacement is withdrawn", { voters: restored, learners: others, nodes }];
  }
  for (const { record } of state.directories.filter(isRunning)) {
    const old = [...wanted, ...others].find((id) => nameOf(id) === record.name && id !== record.id);
    if (old === undefined || !["gone", "lost"].includes(directoryOf(state, old)?.seen ?? ""))
      continue;
    const renamed = (id: NodeId): NodeId => (id === old ? record.id : id);
    const records = [...nodes, record].sort((one, other) => one.id - other.id);
    const request = { voters: wanted.map(renamed), learners: others.map(renamed), nodes: records };
    yield [`${record.name} is replaced`, request];
  }
}

function violationIn(state: State, { to, decision }: Step, scenario: Scenario): string | undefined {
  if (scenario.isScaleDown && !hasQuorum(to, to.members)) return "a scale-down loses the majority";
  const returns = (id: NodeId): boolean => scenario.numbers.indexOf(id) < 3;
  const isStopped = scenario.isRedeployed && !hasQuorum(to, to.members);
  if (
    isStopped &&
    ![to.members, to.before ?? to.members].every((one) => isMajority(one, returns))
  ) {
    return "a deployment loses the majority";
  }
  if (decision === undefined) return undefined;
  const [had, has] = [state.members.voters.length, decision.request.voters.length];
  if (flawOf(to.members) !== "") return flawOf(to.members);
  if (has < had) return "fewer voters";
  if (has !== had && has !== 3) return `${has} voters`;
  const isHeard = (id: NodeId): boolean => !isSilent(directoryOf(state, id));
  if (!isMajority(state.members, isHeard)) return "a change without a majority";
  // No rule helps against two failures of which the leader knows nothing yet.
  const errors = receiversOf(state.members).filter((id) => isMisjudged(directoryOf(state, id)));
  const works = (id: NodeId): boolean => directoryOf(state, id)?.process === "up";
  const isTakenAway =
    isMajority(state.members, works) && !isMajority(membersOf(decision.request.voters), works);
  return isTakenAway && errors.length <= 1 ? "a working majority is taken away" : undefined;
}

/** Nothing more happens unless a replica fails or starts. */
function violationAtRest(state: State, scenario: Scenario): string | undefined {
  if (scenario.isRedeployed && isRedeployOver(state, scenario)) return undefined;
  const { members, directories } = state;
  if (state.leader === undefined || !hasQuorum(state, members)) return undefined;
  if (members.goal.length > 0 || members.outgoing.length > 0) return "a change stays open";
  if (directories.some(({ process }) => process === "closing")) return "a close never ends";
  const running = directories.filter(isRunning).map(({ record }) => record.id);
  if (running.some((id) => !receiversOf(members).includes(id))) return "a replica stays outside";
  if (members.learners.some((id) => !runs(state, id))) return "a lost learner stays";
  if (running.length < 3) return undefined;
  const voting = members.voters.filter((id) => runs(state, id));
  if (voting.length < 3) return "fewer than three running members vote";
  const oldest = running
    .filter((id) => numberOf(id) >= DRAWN_MIN)
    .sort((a, b) => numberOf(b) - numberOf(a));
  if (oldest.slice(0, 3).some((id) => !voting.includes(id))) return "an old replica has no vote";
  return members.learners.some(isSeat) ? "a seat has no vote" : undefined;
}

/** Removes states that nothing leads to, again and again. -1 if that leaves none. */
function stateAfterCycle(successors: readonly (readonly number[])[]): number {
  const counts = successors.map(() => 0);
  for (const next of successors) for (const to of next) counts[to] = (counts[to] ?? 0) + 1;
  const free = [...counts.keys()].filter((at) => counts[at] === 0);
  for (const at of free) {
    for (const to of successors[at] ?? []) {
      counts[to] = (counts[to] ?? 0) - 1;
      if (counts[to] === 0) free.push(to);
    }
  }
  return counts.findIndex((count) => count > 0);
}

function viewOf(state: State, leader: NodeId): ClusterView {
  const { members, directories } = state;
  const receivers = receiversOf(members);
  const views = directories
    .filter(({ record }) => receivers.includes(record.id))
    .map((one) => {
      const { seen: health, hasTold: isClosing } = one;
      const isLoading = health === "unfit";
      // The survey has no date of a replica that doesn't answer.
      const createdAt = isSilent(one) ? undefined : agedOf(one).createdAt;
      const { id } = one.record;
      return { id, createdAt, health, priority: 1, isClosing, isLoading, hasSetback: false };
    });
  const neighbors = directories.filter(isRunning).map(({ record }) => record);
  return { members, leader, views, neighbors, isDiffering: false };
}

/** A new leader decides nothing before it has asked each member that it hears. */
function ledBy(state: State, leader: NodeId): State {
  const receivers = receiversOf(state.members);
  const directories = state.directories.map((one): Directory => {
    const heard = one.record.id === leader ? "stable" : "fit";
    const seen = isRunning(one) && receivers.includes(one.record.id) ? heard : "silent";
    return { ...one, seen, hasTold: one.process === "closing" };
  });
  return { ...state, directories, leader };
}

function appended(state: State, members: Members): State {
  const receivers = receiversOf(members);
  const directories = state.directories.map(
    (one): Directory => (receivers.includes(one.record.id) ? one : { ...one, seen: "silent" }),
  );
  return { ...state, directories, members, before: state.members };
}

function changed(state: State, old: Directory, change: Partial<Directory>): State {
  const next = { ...old, ...change };
  const directories = state.directories.map((one) => (one === old ? next : one));
  const isLeaderGone = old.record.id === state.leader && !isRunning(next);
  return { ...state, directories, leader: isLeaderGone ? undefined : state.leader };
}

function keyOf({ directories, members, before, leader, faults }: State): string {
  let key = `${leader} ${faults} ${textOf(members)} ${before && textOf(before)}`;
  for (const { record, process, seen, hasTold } of directories) {
    // What a former leader knew has no effect.
    key += ` ${record.id}${process}${leader === undefined ? "" : `${seen}${+hasTold}`}`;
  }
  return key;
}

function textOf({ voters, outgoing, learners, goal }: Members): string {
  return `${voters};${outgoing};${learners};${goal}`;
}

function directoryOf({ directories }: State, id: NodeId): Directory | undefined {
  return directories.find(({ record }) => record.id === id);
}

function hasQuorum(state: State, members: Members): boolean {
  return isMajority(members, (id) => runs(state, id));
}

function runs(state: State, id: NodeId): boolean {
  return isRunning(directoryOf(state, id));
}

function isRunning(one: Directory | undefined): boolean {
  return one?.process === "up" || one?.process === "closing";
}

function isSilent(one: Directory | undefined): boolean {
  return one === undefined || ["silent", "gone", "lost"].includes(one.seen);
}

function isMisjudged(one: Directory | undefined): boolean {
  return (one?.process === "up") === (isSilent(one) || one?.hasTold === true);
}
