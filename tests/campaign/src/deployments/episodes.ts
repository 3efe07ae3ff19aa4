/** What happens to two deployments, and what their operators must see. */

import { CallError } from "@holdfast/library";
import { MembersError } from "@holdfast/member";
import { votersOf } from "@holdfast/raft";
import { numberOf } from "@holdfast/replica";
import type { Episode } from "./plan.ts";
import type { OpenPod, Pod } from "./pod.ts";
import type { Deployment, Stage } from "./stage.ts";

/** A snapshot has about a hundred chunks. At this pace, a fault can strike amid it. */
const CHUNK_MS = 120;
/** At this one, it takes longer than the leader would wait for a silent directory. */
const SLOW_CHUNK_MS = 300;
const CALL_MS = 30_000;
/** For a start, a few attempts to connect, and elections that fail several times. */
const READY_MS = 20_000;
const ADVICE = /recover|member add|member replace|was removed/;

export class Episodes {
  readonly #stage: Stage;
  /** The deployments that have got their data. */
  readonly #filled = new Set<Deployment>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** The second deployment starts when the first has lost a pod, even before it is founded. */
  async begin(): Promise<void> {
    const { deployments, dice, clock } = this.#stage;
    const [first, second] = deployments;
    const number = dice.pick(second.numbers);
    const late = dice.chance(40) ? dice.pick(first.numbers.filter((one) => one !== number)) : 0;
    this.#stage.complete(first, late);
    await (late === 0 ? this.#settle(first) : clock.sleep(2000));
    await this.#inherit(first, second, number);
    for (const deployment of deployments) await this.#settle(deployment);
  }

  async play(episode: Episode): Promise<void> {
    const { deployments, dice, plan, judge } = this.#stage;
    const [one = deployments[0], other = deployments[1]] =
      plan.size === 1 ? deployments : dice.shuffled(deployments);
    const number = dice.pick(one.numbers);
    judge.say(undefined, `${episode}: member ${number} of ${one.name}`);
    if (episode === "abandon") await this.#abandon(one, number);
    else if (episode === "slow") await this.#catchUpSlowly(one, number);
    else if (episode === "remove") await this.#removeAmidFaults(one, number);
    else if (episode === "wait") await this.#keepWaiting(one, number);
    else if (episode === "move") await this.#move(one, other);
    else if (plan.size > 1 && episode === "stray") await this.#stray(one, other, number);
    else if (plan.size > 1) await this.#inherit(one, other, number);
    for (const deployment of deployments) await this.#settle(deployment);
  }

  async #inherit(from: Deployment, heir: Deployment, number: number): Promise<void> {
    const stage = this.#stage;
    const { dice, clock } = stage;
    const ip = from.pods.get(number)?.ip;
    from.keepsLastAddresses = true;
    stage.stop(from, number);
    await clock.sleep(dice.between(0, 8000));
    stage.stop(heir, number);
    heir.disks.delete(number);
    stage.start(heir, number, ip);
    stage.complete(from, number);
    await this.#stage.disturb(from, dice.between(0, 10_000));
    stage.complete(heir);
    await this.#stage.disturb(heir, dice.between(0, 10_000));
    from.keepsLastAddresses = false;
  }

  /** A rolling restart that is faster than the DNS cache. */
  async #move(deployment: Deployment, other: Deployment): Promise<void> {
    const stage = this.#stage;
    const { dice, clock } = stage;
    const [last = 0, ...moving] = dice.shuffled(deployment.numbers);
    const isReady = (): boolean =>
      deployment.open.length === deployment.pods.size &&
      deployment.open.every(({ member }) => member.replica.status().trouble === undefined);
    for (const number of moving) {
      const ip = deployment.pods.get(number)?.ip;
      deployment.cache.set(deployment.addressOf(number), dice.chance(70) ? ip : undefined);
      stage.stop(deployment, number);
      if (dice.chance(30)) stage.start(other, dice.pick(other.numbers), ip);
      stage.complete(other);
      await clock.sleep(dice.between(0, 8000));
      stage.complete(deployment);
      await stage.until("move: is ready while DNS is stale", READY_MS, deployment, isReady);
    }
    stage.stop(deployment, last);
    // By then, a member that has lost its leader or its majority says so.
    await clock.sleep(2000);
    await stage.until("move: two that have moved reach each other", READY_MS, deployment, isReady);
    deployment.cache.clear();
  }

  /** `host` has a free place for the stray member, but must not call it back and take it in. */
  async #stray(host: Deployment, home: Deployment, number: number): Promise<void> {
    const stage = this.#stage;
    stage.stop(host, number);
    for (const [one, { ip }] of host.pods) home.cache.set(home.addressOf(one), ip);
    home.disks.delete(number);
    stage.start(home, number);
    await stage.clock.sleep(stage.plan.replaceAfterMs + stage.dice.between(0, 8000));
    home.cache.clear();
  }

  /** All that the member has to do is wait for DNS, whatever happens to the others meanwhile. */
  async #keepWaiting(deployment: Deployment, number: number): Promise<void> {
    const stage = this.#stage;
    const { dice, clock, judge } = stage;
    const address = deployment.addressOf(number);
    const isRemoved = dice.chance(70) && (await this.#remove(deployment, number, [number]));
    stage.stop(deployment, number);
    deployment.cache.set(address, undefined);
    const add = ({ member }: OpenPod): Promise<boolean> =>
      this.#succeeds(member.membership.change({ do: "add", id: number, address }));
    await clock.sleep(5000);
    const { leader, list } = deployment;
    const isListed = list?.some(({ id }) => id === number) === true;
    if (isListed || (isRemoved && leader !== undefined && (await add(leader)))) {
      if (isListed || dice.chance(60)) deployment.disks.delete(number);
      const pod = stage.start(deployment, number);
      // A directory that was removed can't know better before it has reached a member.
      const faults = clock.sleep(1000).then(() => this.#stage.disturb(deployment, 10_000));
      for (let ms = 0; ms < 12_000 && deployment.pods.get(number) === pod; ms += 50) {
        const { trouble = "" } = pod.parts?.member.replica.status() ?? {};
        judge.expect("wait: advises no command", !ADVICE.test(trouble), pod.program, () => trouble);
        await clock.sleep(50);
      }
      await faults;
    }
    deployment.cache.clear();
  }

  async #abandon(deployment: Deployment, number: number): Promise<void> {
    const stage = this.#stage;
    const { dice, clock, judge } = stage;
    const old = deployment.disks.get(number);
    const pod = await this.#beginReplacement(deployment, number, CHUNK_MS);
    await clock.sleep(dice.between(0, 1500));
    const fate = dice.pick(["killed", "exchanged", "paused", "out", "both"] as const);
    judge.say(pod.program, `disappears: ${fate}`);
    if (fate === "paused") pod.program.process.pause();
    else if (fate === "out" || fate === "both") pod.network.cut = fate;
    else stage.stop(deployment, number);
    if (fate === "exchanged" && old !== undefined) {
      deployment.disks.set(number, old);
      stage.complete(deployment);
    }
    const isReported = (): boolean =>
      /replacement of member/.test(deployment.leader?.member.replica.status().trouble ?? "");
    await stage.until("replacement: is trouble while it is stuck", 15_000, deployment, isReported);
    const others = deployment.numbers.filter((one) => one !== number);
    const removal = dice.chance(50) && this.#remove(deployment, dice.pick(others), others);
    if (dice.chance(40)) stage.start(deployment, dice.pick(others));
    stage.complete(deployment, number);
    // This is the longest patience with a connected directory, twice if the leader changes.
    const withdrawnMs = 10_000 + 8 * Math.max(5000, stage.plan.replaceAfterMs);
    await stage.until("replacement: is withdrawn", withdrawnMs, deployment, () => {
      return deployment.list?.every(({ part }) => part === "voter") === true;
    });
    await removal;
    pod.program.process.resume();
    Object.assign(pod.network, { cut: "none", chunkMs: 0 });
  }

  async #catchUpSlowly(deployment: Deployment, number: number): Promise<void> {
    const { parts } = await this.#beginReplacement(deployment, number, SLOW_CHUNK_MS);
    await this.#stage.until(
      "deployments: all members vote in the end",
      this.#stage.settleMs,
      deployment,
      () => {
        const id = parts?.member.replica.status().id;
        const nodes = deployment.leader?.member.replica.members.nodes;
        const isKept = id === number || (nodes?.some((node) => node.id === id) ?? true);
        const check = "replacement: a slow one isn't withdrawn";
        this.#stage.judge.expect(check, isKept, undefined, () => deployment.name);
        return id !== number && isComplete(deployment);
      },
    );
  }

  /** Starts the member with an empty disk, to which the snapshot travels slowly. */
  async #beginReplacement(deployment: Deployment, number: number, chunkMs: number): Promise<Pod> {
    const stage = this.#stage;
    await Promise.all(deployment.open.map(({ member }) => member.replica.snapshot()));
    stage.stop(deployment, number);
    deployment.disks.delete(number);
    const pod = stage.start(deployment, number);
    pod.network.chunkMs = chunkMs;
    stage.complete(deployment);
    await stage.until("replacement: begins", stage.settleMs, deployment, () => {
      const goal = deployment.committed?.members.goal ?? [];
      return goal.length > 0;
    });
    return pod;
  }

  async #removeAmidFaults(deployment: Deployment, number: number): Promise<void> {
    const { dice, clock } = this.#stage;
    const faults = this.#stage.disturb(deployment, 5000);
    await clock.sleep(dice.between(0, 3000));
    const isRemoved = await this.#remove(deployment, number, deployment.numbers);
    await faults;
    if (!isRemoved) return;
    this.#stage.stop(deployment, number);
    if (dice.chance(50)) deployment.disks.delete(number);
  }

  /** Asks one of `callers`, as a program, etcd's API or the command does. True if it resolves. */
  async #remove(deployment: Deployment, id: number, callers: readonly number[]): Promise<boolean> {
    const { dice, judge } = this.#stage;
    const pod = deployment.pods.get(dice.pick(callers));
    if (pod?.parts === undefined || pod.program.process.isQueueing) return false;
    const { member, port } = pod.parts;
    const change = { do: "remove", id } as const;
    judge.say(pod.program, `is asked to remove member ${id}`);
    const removal = dice.chance(30)
      ? port.operate({ call: "change-members", change }, true)
      : member.membership.change(change, { isImmediate: dice.chance(30) });
    if (!(await this.#succeeds(removal))) return false;
    this.#stage.look();
    const members = deployment.committed?.members;
    const hasVote = members === undefined || votersOf(members).map(numberOf).includes(id);
    judge.expect("remove: resolves only without a vote", !hasVote, pod.program, () => `${id}`);
    return true;
  }

  /** False also if the process of the call is killed. */
  #succeeds(change: Promise<unknown>): Promise<boolean> {
    const refused = (error: unknown): boolean => {
      if (!(error instanceof MembersError || error instanceof CallError)) throw error;
      this.#stage.operations[error instanceof MembersError ? "failed" : "unknown"]++;
      this.#stage.judge.say(undefined, error.message);
      return false;
    };
    const made = (): boolean => {
      this.#stage.operations.ok++;
      return true;
    };
    const late = this.#stage.clock.sleep(CALL_MS).then(() => false);
    return Promise.race([change.then(made, refused), late]);
  }

  /** Starts and adds the members that are missing. Then each must serve the deployment's data. */
  async #settle(deployment: Deployment): Promise<void> {
    const stage = this.#stage;
    let isAdding = false;
    const add = async ({ member }: OpenPod, id: number): Promise<void> => {
      isAdding = true;
      const address = deployment.addressOf(id);
      await this.#succeeds(member.membership.change({ do: "add", id, address }));
      isAdding = false;
    };
    const isNew = !this.#filled.has(deployment);
    stage.complete(deployment);
    await stage.until(
      "deployments: all members vote in the end",
      stage.settleMs,
      deployment,
      () => {
        const { leader, list } = deployment;
        const missing = deployment.numbers.find((one) => list?.every(({ id }) => id !== one));
        if (leader && missing !== undefined && !isAdding) stage.judge.spawn(add(leader, missing));
        return !isAdding && isComplete(deployment);
      },
    );
    const options = { timeoutMs: CALL_MS };
    const kv = deployment.leader?.handle.kv;
    if (isNew) {
      this.#filled.add(deployment);
      for (let at = 0; at < 8; at++) await kv?.put(`${at}`, "x".repeat(3000), options);
      await kv?.put("owner", deployment.name, options);
    }
    for (const { handle } of deployment.open) {
      const owner = (await handle.kv.get("owner", options))?.value;
      const isOwn = owner === deployment.name;
      stage.judge.expect(
        "deployments: each serves its own data",
        isOwn,
        undefined,
        () => `${owner}`,
      );
    }
  }
}

/** Whether all members run, vote and report no trouble. */
export function isComplete({ numbers, open }: Deployment): boolean {
  const isWell = ({ member }: OpenPod): boolean => {
    const list = member.membership.list();
    const isVoting = list.length === numbers.length && list.every(({ part }) => part === "voter");
    return isVoting && member.replica.status().trouble === undefined;
  };
  return open.length === numbers.length && open.every(isWell);
}
