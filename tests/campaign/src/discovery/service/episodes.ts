/** What happens to the program of the replicas. Each episode begins with a healthy cluster. */

import { NotDone } from "@holdfast/library";
import { FORMATS } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import type { Instance } from "../instance.ts";
import type { Caller } from "./context.ts";
import type { State } from "./machine.ts";
import type { ServiceEpisode } from "./plan.ts";
import { CALL_MS, type Service, TURN_MS } from "./service.ts";
import { TTL_MS } from "./steadiness.ts";

const READY_MS = 60_000;
/** The CPU time of all commands of a burst. A renewal that waited for them would come too late. */
const BURST_MS = 12_000;

export async function playServiceEpisode(service: Service, episode: ServiceEpisode): Promise<void> {
  const { operator, judge } = service;
  const dice = operator.fleet.site.dice.fork(episode);
  judge.say(undefined, `episode: ${episode}`);
  await { deploy, burst, takeover }[episode](service, dice);
  await operator.heal();
}

/** The replicas get the next release one by one, and some of them an empty volume too. */
async function deploy(service: Service, dice: Dice): Promise<void> {
  const { operator, judge, journal } = service;
  const { fleet } = operator;
  await scaleDown(service, dice.fork("scale"));
  const order = dice.shuffled([...fleet.wanted]);
  fleet.hasNewRelease = true;
  service.release = service.plan.change;
  const check = "deploy: a new command waits for all members";
  // A member with the old code stops if the log gets the new version too early.
  fleet.excuses = (index, error) => {
    const isLeftBehind = Object(error).name === "MachineVersionError";
    judge.expect(check, !isLeftBehind, undefined, () => `replica ${index} stops: ${error}`);
    return false;
  };
  for (const index of order) {
    if (dice.chance(70)) await fleet.close(index);
    else await fleet.crash(index);
    const isReplaced = dice.chance(10) && fleet.areMajority(order.filter((one) => one !== index));
    if (isReplaced) fleet.loseVolumes([index]);
    const instance = fleet.start(index);
    judge.uses("changed code");
    const isReady = (): boolean => fleet.all.every((one) => one.isReady);
    const readyMs = READY_MS + (isReplaced ? fleet.site.replaceAfterMs : 0);
    await operator.until("deploy: each replica becomes ready", readyMs, isReady);
    if (isReplaced) await operator.heal();
    const caller = service.callers.find((one) => one.instance === instance);
    if (caller === undefined || index === order.at(-1)) continue;
    const error = await journal.do(caller, "note", 500);
    judge.expect(check, error instanceof NotDone, caller.program, () => `${error ?? "it ran"}`);
  }
  fleet.excuses = undefined;
  await startMissingVoters(service);
  await checkRelease(service);
  const hasFormat = ({ member }: Caller): boolean =>
    member.replica.status().format === FORMATS.newest;
  const limitMs = fleet.site.replaceAfterMs + READY_MS;
  await operator.until("format: it begins after the rollout", limitMs, () =>
    service.callers.every(hasFormat),
  );
}

/** Before half of the rollouts, a learner leaves with the old code and never returns. */
async function scaleDown(service: Service, dice: Dice): Promise<void> {
  const { operator } = service;
  const { fleet } = operator;
  if (fleet.wanted.size < 3 || dice.chance(50)) return;
  if (fleet.wanted.size === 3) {
    fleet.wanted.add(Math.max(...fleet.wanted) + 1);
    await operator.heal();
    await service.check();
  }
  const index = Math.max(...[...fleet.wanted].filter((one) => !fleet.voters.includes(one)));
  fleet.wanted.delete(index);
  await (dice.chance(70) ? fleet.close(index) : fleet.crash(index));
}

/**
 * The number of voters never falls, so a deployment of two replicas may still have a third voter.
 * The release waits for that member, and the operator follows the advice to start it.
 */
async function startMissingVoters({ operator }: Service): Promise<void> {
  const { fleet } = operator;
  const count = fleet.committed?.members.voters.length ?? 0;
  if (fleet.wanted.size >= count) return;
  for (let index = 0; fleet.wanted.size < count; index++) fleet.wanted.add(index);
  await operator.heal();
}

async function checkRelease({ operator, judge, journal, callers, plan }: Service): Promise<void> {
  // A learner has departed once the leader has missed it for `replaceAfterMs`.
  const limitMs = operator.fleet.site.replaceAfterMs + 12_000;
  const check = "deploy: the new command runs";
  for (const caller of callers) {
    const error = await journal.do(caller, "note", limitMs);
    judge.expect(check, error === undefined, caller.program, () => `${error}`);
    const { upgrades } = caller.member.machine.application.state as State;
    const isRight = upgrades === (plan.change === "version" ? 1 : 0);
    judge.expect(
      "deploy: the state is upgraded once",
      isRight,
      caller.program,
      () => `${upgrades}`,
    );
  }
}

/** Tasks are short, so a fault at a random time rarely interrupts one. */
async function takeover({ operator, names }: Service, dice: Dice): Promise<void> {
  const { fleet } = operator;
  const check = "schedule: goes on, and takes over";
  let runs: number | undefined;
  const strike = (index: number, instance: Instance): void => {
    const isNeeded = !fleet.areMajority([...fleet.wanted].filter((one) => one !== index));
    const how = dice.pick(["kill", "pause", "both"] as const);
    if (isNeeded) fleet.start(index);
    else if (how === "kill") fleet.kill(index);
    else operator.isolate(instance, how);
    // A replica that is cut off still finishes its task.
    runs = names.counts.runs + (how === "both" ? 1 : 0);
  };
  names.onRun = ({ instance }) => {
    names.onRun = undefined;
    const [index = 0] = [...fleet.running].find(([, one]) => one === instance) ?? [];
    fleet.site.scheduler.after(0, () => strike(index, instance));
  };
  await operator.until(check, TURN_MS, () => runs !== undefined);
  await operator.until(check, TURN_MS, () => names.counts.runs > (runs ?? 0));
}

async function burst(service: Service, dice: Dice): Promise<void> {
  const { operator, judge, journal, names, callers } = service;
  const { fleet } = operator;
  // The faults of the last episode can still end a lease for this long.
  await fleet.site.clock.sleep(TTL_MS);
  const holders = [...names.kept].filter(([caller]) => callers.includes(caller));
  const { voters } = fleet;
  service.commandMs = dice.between(60, 100);
  const count = Math.ceil(BURST_MS / service.commandMs / callers.length);
  const calls = callers.flatMap((caller) =>
    Array.from({ length: count }, () => journal.do(caller, "write", CALL_MS)),
  );
  // A platform answers the load with another replica.
  let index = 0;
  while (fleet.wanted.has(index)) index++;
  fleet.wanted.add(index);
  fleet.complete();
  await Promise.all(calls);
  service.commandMs = 0;
  judge.uses("overload");
  for (const [{ program }, { signal }] of holders) {
    judge.expect(
      "overload: a lease outlasts it",
      !signal.aborted || judge.excuses("full-log-lease", names.logFullAt > 0),
      program,
      () => `${signal.reason}`,
    );
  }
  const isKept = (): boolean => voters.every((one) => fleet.voters.includes(one));
  await operator.until("overload: moves no vote", 0, isKept);
}
