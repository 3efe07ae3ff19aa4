/**
 * The second phase of a run. A majority, the core, is healed and must make progress, while the
 * other nodes stay broken. Without it, a cluster that does nothing would pass all safety checks.
 */

import type { Raft } from "@holdfast/raft";
import { sortedIds } from "@holdfast/raft";
import { CheckFailed } from "../check-failed.ts";
import type { Clients } from "../clients/clients.ts";
import { linksIn } from "../faults/network.ts";
import type { RunFigures } from "../outcome.ts";
import { healedWeather } from "../plan/draw-surroundings.ts";
import type { LastingFault } from "../plan/settings.ts";
import { backlogMs } from "./backlog.ts";
import { heldBy, lacksLogOfOlder } from "./rest.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** Bounds in longest election timeouts. Less than a third of all elections end in a split vote. */
const LEADER_WITHIN = 20;
/** Broken connections are dialed again within a second. */
const FOUNDED_WITHIN_MS = 10_000;
const COMMIT_WITHIN = 25;
const EACH_WITHIN = 10;
const CAUGHT_UP_WITHIN = 25;

export type Recovery = NonNullable<RunFigures["recovery"]>;

/** Heals the core and returns its servers. Throws if one of them can't take part. */
export async function heal(world: World): Promise<readonly Server[]> {
  const { healing } = world.plan;
  world.isHealed = true;
  world.network.heal();
  world.network.weather = healedWeather(world.plan.weather);
  for (const server of world.servers) {
    server.triggers.clear();
    server.disk.faults.heal();
    world.diskPlan.resize(server);
    server.life?.process.resume();
  }
  const isCore = new Set(healing.core);
  for (const server of world.servers) {
    server.fixMemberList();
    server.start();
  }
  if (world.plan.founds === true) await clusterIsFounded(world);
  for (const server of world.servers) if (!isCore.has(server.id)) leaveBroken(world, server);
  // Without a complete core no progress could be demanded, and the run would prove nothing.
  const refused = healing.core.filter((id) => world.refused.has(id));
  if (refused.length > 0) {
    const message = `Damaged disk on ${refused.join(", ")}`;
    throw new CheckFailed("liveness: a core node refused to start", message);
  }
  return world.servers.filter(({ id }) => isCore.has(id));
}

/** All nodes must learn of the founding before some of them are broken permanently. */
function clusterIsFounded(world: World): Promise<void> {
  return until(world, "liveness: the cluster is not founded", FOUNDED_WITHIN_MS, () =>
    world.servers.every(({ raft }) => (raft?.log.members.voters.length ?? 0) > 0),
  );
}

function leaveBroken(world: World, server: Server): void {
  // An operator can't know that the next leader is about to fail (transfer-4).
  if (world.random.fork(`successor ${server.id}`).chance(1, 4)) {
    const leader = world.servers[world.leader() - 1];
    const to = server.nodeId;
    if (leader !== server) leader?.ask((replica) => replica.request({ kind: "transfer", to }));
  }
  // A node that its peers must still reject may not be left where they can't.
  const how = server.hasOlderCopy ? "down" : (world.plan.healing.others[server.id] ?? "down");
  if (how === "down") retire(server);
  else if (how === "paused") server.life?.process.pause();
  else if (how === "hung-disk") server.disk.faults.hang();
  // The process stops at its next disk operation, and can't start again.
  else if (how === "dead-disk") server.disk.faults.die();
  else if (how === "cut") world.network.cut(linksIn(world, { kind: "isolate", who: server.id }));
  else world.network.cut(linksIn(world, { kind: how, who: server.id }));
}

/** Takes a server down permanently, whatever would start it again. */
function retire(server: Server): void {
  server.crash(false, "all");
  server.refuse();
}

/**
 * Waits until there is a leader, a command is committed, and the core has caught up. Clients either
 * stop first or continue until then, as a cluster must also recover under load.
 */
export async function recover(
  world: World,
  core: readonly Server[],
  clients: Clients,
): Promise<Recovery> {
  const { timeoutMs } = world;
  const { underLoad = false } = world.plan.healing;
  if (world.plan.faults.some(({ kind }) => kind === "members")) {
    // A node without a vote doesn't slow down the others, so under load it may never catch up.
    await clients.stop();
    await coreVotes(world, core, clients);
  }
  const began = world.now();
  const since = (): number => (world.now() - began) / timeoutMs;
  const elected = leaderElected(world, core).then(since);
  const [leader] = await Promise.all([elected, underLoad ? undefined : clients.stop()]);
  if (!underLoad && catchesUpFirst(world)) await caughtUpWithoutWrites(world, core);
  const asked = since();
  const commit = asked + (await eachNodeAnswers(world, core, clients)) / timeoutMs;
  // By now a leader outside the core with a hung or dead disk has been asked to write (G14).
  const check = "liveness: a node outside the core still leads";
  await until(world, check, COMMIT_WITHIN * timeoutMs, () =>
    core.some(({ raft }) => raft?.role.kind === "leader" && isNewest(raft, core)),
  );
  await allCaughtUp(world, core, clients);
  const caughtUp = since();
  if (underLoad) {
    await clients.stop();
    await allCaughtUp(world, core, clients);
  }
  // Every lease that ends makes an entry, and those make snapshots (seed 5010338 of the store).
  await nothingPending(world, clients);
  await nothingHeld(world, core);
  if (world.plan.disks.isSized === true) {
    await allTakeSnapshots(world, core);
    await nothingHeld(world, core);
  }
  const useless = core.find((server) => lacksLogOfOlder(server, world.watch));
  if (useless !== undefined) {
    throw new CheckFailed("durable: the older snapshot is useless", `On node ${useless.id}`);
  }
  return { leader, commit, caughtUp };
}

/** Within this time a process that was paused does what has waited. */
const RESUME_MS = 1;

/**
 * The members may have changed. Only voters can be required to elect a leader and to catch up, so
 * the operator asks until all of the core vote. Other voters may stay broken.
 */
async function coreVotes(world: World, core: readonly Server[], clients: Clients): Promise<void> {
  // A leader that was paused gets the last request of the operator now (seed 5035737 of the store).
  await world.sleep(RESUME_MS);
  const withinMs =
    (LEADER_WITHIN + slackTimeouts(world)) * world.timeoutMs + catchUpMs(world, core);
  await until(world, "liveness: a member is not taken in", withinMs, () => {
    const leader = world.servers[world.leader() - 1];
    if (leader?.raft === undefined) return false;
    const { log, commit } = leader.raft;
    const { voters, outgoing, goal } = log.members;
    const wanted = sortedIds([...voters, ...core.map(({ nodeId }) => nodeId)]);
    const isSettled = goal.length === 0 && outgoing.length === 0 && log.membersIndex <= commit;
    // An old leader may still have members that the cluster has since removed (seed 94011556).
    if (isSettled && wanted.length === voters.length) return isNewest(leader.raft, core);
    commitEarlierTerms(world, clients);
    if (String(goal) !== String(wanted)) world.operator.changeMembers(leader, wanted, []);
    return false;
  });
}

/**
 * Without a no-op, a new leader commits nothing before it gets a command (§5.4.2). So it also can't
 * change the members (members-7).
 */
function commitEarlierTerms(world: World, clients: Clients): void {
  const leader = world.servers[world.leader() - 1];
  if (leader?.raft === undefined || leader.raft.log.lastTerm === leader.raft.term) return;
  void clients.askOnce(leader.id, world.timeoutMs);
}

/** All of the core have applied what is committed now. */
function allCaughtUp(world: World, core: readonly Server[], clients: Clients): Promise<void> {
  const goal = Math.max(...core.map(({ raft }) => raft?.commit ?? 0));
  return until(world, "liveness: not all have caught up", catchUpMs(world, core), () => {
    commitEarlierTerms(world, clients);
    return core.every(({ raft }) => (raft?.applied ?? -1) >= goal);
  });
}

/** Whatever the faults have left on a disk, it must have space for a snapshot (space-1). */
function allTakeSnapshots(world: World, core: readonly Server[]): Promise<void> {
  const goals = new Map(core.map((server) => [server, server.raft?.applied ?? 0]));
  // A snapshot that fails is not asked for again: the replica must retry it by itself.
  for (const server of core) server.ask((replica) => replica.snapshot().catch(() => {}));
  const lacksOne = (server: Server): boolean =>
    server.durable.snapshotIndex < (goals.get(server) ?? 0);
  const why = (): string | undefined =>
    core.find(lacksOne)?.life?.replica?.status().snapshotFailure;
  const check = "liveness: a node can't save a snapshot";
  return until(world, check, catchUpMs(world, core), () => !core.some(lacksOne), why);
}

/** Also needs a leader: one with a slow disk may have stepped down meanwhile. */
function nothingHeld(world: World, core: readonly Server[]): Promise<void> {
  const ids = new Set(core.map(({ nodeId }) => nodeId));
  const isOver = (): boolean =>
    new Set(core.map(({ raft }) => raft?.commit)).size === 1 &&
    leaderOver(world, core) !== undefined;
  const held = (): string | undefined => {
    for (const server of core) {
      const what = heldBy(server, ids, world.watch);
      if (what !== undefined) return `node ${server.id} holds ${what}`;
    }
    return undefined;
  };
  const check = "liveness: something is never released";
  return until(world, check, catchUpMs(world, core), () => held() === undefined && isOver(), held);
}

function leaderElected(world: World, core: readonly Server[]): Promise<void> {
  const withinMs = (LEADER_WITHIN + slackTimeouts(world)) * world.timeoutMs;
  return until(world, "liveness: no leader", withinMs, () => leaderOver(world, core) !== undefined);
}

/**
 * In half of the plans the core must catch up before any new command. New entries would make the
 * leader look again at a peer that it wrongly takes for complete (seed 30102962). In the other half
 * commands come first, and must succeed while some nodes are still behind.
 */
function catchesUpFirst(world: World): boolean {
  return world.random.fork("patience").chance(1, 2);
}

/** All of the core get what they lack, although nothing is proposed. */
function caughtUpWithoutWrites(world: World, core: readonly Server[]): Promise<void> {
  const check = "liveness: not all catch up without writes";
  return until(world, check, catchUpMs(world, core), () => {
    const leader = leaderOver(world, core);
    if (leader === undefined) return false;
    // A leader outside the core has a bad disk, which only a write would reveal: see `leaderOver`.
    if (!core.includes(leader)) return true;
    return core.every((server) => hasAllOf(leader, server));
  });
}

/**
 * Compares the logs, and whether everything known to be committed is applied. A leader that starts
 * with a no-op can commit its whole log; without one it must wait for a proposal (§5.4.2, §8).
 */
function hasAllOf(leader: Server, { raft }: Server): boolean {
  if (leader.raft === undefined || raft === undefined) return false;
  const { log, commit, config } = leader.raft;
  const known = config.noop ? log.lastIndex : commit;
  return raft.log.lastIndex >= log.lastIndex && raft.applied >= known;
}

/**
 * Each node of the core must complete an operation, starting with the leader: nodes that are behind
 * can't delay a commit. Resolves with the time until the first success, in ms.
 */
async function eachNodeAnswers(
  world: World,
  core: readonly Server[],
  clients: Clients,
): Promise<number> {
  const { timeoutMs } = world;
  const leader = leaderOver(world, core);
  const isLeader = (server: Server): boolean => server === leader;
  const [first, ...others] = [...core.filter(isLeader), ...core.filter((one) => !isLeader(one))];
  if (first === undefined) return 0;
  const slack = slackTimeouts(world);
  const firstMs = await answersWithin(world, clients, first, (COMMIT_WITHIN + slack) * timeoutMs);
  for (const server of others) {
    const answers = (): Promise<number> => {
      // A node answers once it has applied the entry, so one that is behind must catch up (seed
      // 30010672).
      const graceMs = backlogMs(world, server, core);
      return answersWithin(world, clients, server, (EACH_WITHIN + slack) * timeoutMs, graceMs);
    };
    await answers().catch(async (error: unknown) => {
      if (!mayFallBehind(world, first)) throw error;
      await clients.stop();
      await answers();
    });
  }
  return firstMs;
}

/** Messages up to this size may have a single entry. */
const SMALL_MESSAGE_BYTES = 100;

/**
 * If packets may be reordered, only one message of each round trip is certain to be accepted. With
 * one entry in each, clients can write faster than that (seed 160001449 of the store).
 */
function mayFallBehind({ plan }: World, { raft }: Server): boolean {
  const isSmall = (raft?.config.messageBytesMax ?? 0) <= SMALL_MESSAGE_BYTES;
  return plan.healing.underLoad === true && plan.carrying !== "connections" && isSmall;
}

/**
 * Repeats operations until one succeeds. Each try gets half of the remaining time, as it may be on
 * its way to a leader that was just lost. After `boundMs` there are only short tries.
 */
async function answersWithin(
  world: World,
  clients: Clients,
  { id }: Server,
  boundMs: number,
  graceMs = 0,
): Promise<number> {
  const pauseMs = world.timeoutMs / 4;
  const from = world.scheduler.now;
  const lastMs = boundMs + graceMs;
  for (let tries = 1; ; tries++) {
    const leftMs = from + boundMs - world.scheduler.now;
    const answer = await clients.askOnce(id, Math.max(pauseMs, leftMs / 2));
    const tookMs = world.scheduler.now - from;
    if (answer.kind === "ok" && tookMs <= lastMs) return tookMs;
    if (answer.kind === "ok" || tookMs >= lastMs) {
      const why = answer.kind === "failed" ? answer.reason : answer.kind;
      const message = `Node ${id} did nothing in ${lastMs} ms and ${tries} tries (${why})`;
      throw new CheckFailed("progress: operation not done in time", message, id);
    }
    await world.sleep(Math.min(pauseMs, Math.max(1, lastMs - tookMs)));
  }
}

function catchUpMs(world: World, core: readonly Server[]): number {
  const backlogs = core.map((server) => backlogMs(world, server, core));
  return CAUGHT_UP_WITHIN * world.timeoutMs + Math.max(...backlogs);
}

/** Longest lease of a workload, in ms, with a slow clock. */
const LEASE_MS = 5000;

/** What needs only time must happen in an idle cluster, too (log-time-4). */
async function nothingPending(world: World, clients: Clients): Promise<void> {
  if (clients.pending() === undefined) return;
  const withinMs = LEASE_MS + CAUGHT_UP_WITHIN * world.timeoutMs;
  const isOver = (): boolean => {
    commitEarlierTerms(world, clients);
    return clients.pending() === undefined;
  };
  await until(world, "liveness: clients still wait", withinMs, isOver, () => clients.pending());
}

/** No fault delays a packet for longer than this. */
const LATE_PACKET_MS = 5000;

/** A healthy core has no elections, and no leader steps down. */
export async function staysCalm(world: World, core: readonly Server[]): Promise<void> {
  const { watch, timeoutMs } = world;
  const { calmTimeouts } = world.plan.healing;
  if (calmTimeouts === 0) return;
  // A packet from before the healing may still bring a higher term (seed 92028204).
  await world.sleep(LATE_PACKET_MS);
  const changes = (): number =>
    core.reduce((sum, { nodeId }) => sum + (watch.changes.get(nodeId) ?? 0), 0);
  const before = changes();
  await world.sleep(calmTimeouts * timeoutMs);
  const since = changes() - before;
  if (since > 0) {
    throw new CheckFailed("liveness: leader changes without a fault", `${since} changes`);
  }
}

/**
 * The leader that all of the core follow. It may be outside the core if its disk hangs or is dead:
 * without a write no node can notice that.
 */
function leaderOver(world: World, core: readonly Server[]): Server | undefined {
  const { others } = world.plan.healing;
  const leader = world.servers.find(
    (server) =>
      server.raft?.role.kind === "leader" &&
      (core.includes(server) || hasBadDisk(others[server.id])) &&
      isNewest(server.raft, core),
  );
  const isFollowed = core.every(
    ({ id, raft }) =>
      id === leader?.id || (raft?.role.kind === "follower" && raft.role.leader === leader?.nodeId),
  );
  return isFollowed ? leader : undefined;
}

function hasBadDisk(fault: LastingFault | undefined): boolean {
  return fault === "hung-disk" || fault === "dead-disk";
}

function isNewest(raft: Raft, core: readonly Server[]): boolean {
  return core.every((other) => (other.raft?.term ?? 0) <= raft.term);
}

/** Time for a new connection: broken ones are dialed again within a second. */
const DIAL_MS = 1500;

function slackTimeouts({ plan, timeoutMs }: World): number {
  return plan.carrying === "connections" ? DIAL_MS / timeoutMs : 0;
}

async function until(
  world: World,
  check: string,
  withinMs: number,
  isReached: () => boolean,
  why: () => string | undefined = () => undefined,
): Promise<void> {
  const end = world.now() + withinMs;
  while (!isReached()) {
    if (world.now() >= end) {
      const reason = why();
      const what = reason === undefined ? "" : `${reason}: `;
      throw new CheckFailed(check, what + describe(world, withinMs));
    }
    await world.sleep(world.timeoutMs / 50);
  }
}

function describe(world: World, withinMs: number): string {
  const lines = world.servers.map(({ id, state, raft }) => {
    if (raft === undefined) return `${id} ${state}`;
    const { role, term, commit, applied, log } = raft;
    const extent = `log ${log.startIndex}..${log.lastIndex}`;
    return `${id} ${role.kind} in term ${term}, ${extent}, commit ${commit}, applied ${applied}`;
  });
  return `not within ${Math.round(withinMs)} ms: ${lines.join("; ")}`;
}
