/** One member: a simulated disk, and the processes of the shipped replica that run on it. */

import { makeConfig, membersOf, type NodeId, type Raft, type RaftConfig } from "@holdfast/raft";
import {
  type Founding,
  NotCommittedError,
  openReplica,
  type Replica,
  readLog,
} from "@holdfast/replica";
import type { Lift, Random, Scheduler, SimNetwork } from "@holdfast/virtual";
import { NodeClock, Process, SimDisk, VirtualClock } from "@holdfast/virtual";
import type { Call, Draft, MemberState, Peer, Status } from "./history.ts";
import { bytesOf, cellOf, Letters } from "./letters.ts";
import { FIGURE_SIZE } from "./move.ts";
import type { Recorder } from "./recorder.ts";

/** Slower than a real disk and than a packet, so that it shows. */
const SYNC_MS = 30;
/** How long the client waits for an answer. */
export const CALL_MS = 10_000;

export interface Surroundings {
  readonly members: readonly NodeId[];
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly recorder: Recorder;
}

interface Life {
  readonly clock: NodeClock;
  readonly machine: Letters;
  raft?: Raft;
  replica?: Replica<undefined>;
}

type Content = Omit<MemberState, "at" | "id" | "status" | "isHeld" | "failure">;

export class Server {
  readonly id: NodeId;
  readonly #world: Surroundings;
  readonly #config: RaftConfig;
  #process: Process;
  #disk: SimDisk;
  #life: Life | undefined;
  #starts = 0;
  #status: Status = "unplugged";
  #failure = "";
  #hold: Lift | undefined;
  /** What its files held when its last process ended. */
  #stored: Content | undefined;
  #recorded = "";

  constructor(id: NodeId, world: Surroundings) {
    this.id = id;
    this.#world = world;
    // In Figure 8 an old entry arrives without the new one, so each needs a message of its own.
    const limits = world.members.length === FIGURE_SIZE ? { messageBytesMax: 1 } : {};
    this.#config = makeConfig({ id, members: membersOf(world.members), ...limits });
    this.#process = new Process(world.scheduler);
    const draws = world.random.fork(`disk ${id}`);
    const clock = new VirtualClock(world.scheduler);
    this.#disk = new SimDisk({ random: () => draws.fraction(), clock, process: this.#process });
    this.#disk.faults.syncMs = SYNC_MS;
  }

  /** Its live state, while it takes part. */
  get raft(): Raft | undefined {
    return this.#status === "up" ? this.#life?.raft : undefined;
  }

  start(): void {
    if (this.#life !== undefined) return;
    const { members, scheduler, network, recorder } = this.#world;
    const process = this.#process;
    const random = this.#world.random.fork(`member ${this.id}/${++this.#starts}`);
    const clock = new NodeClock({ scheduler, process, random, slackMs: 0 });
    const life: Life = { clock, machine: new Letters() };
    const probe = recorder.probe(this.id, this.#starts, (raft) => {
      life.raft = raft;
    });
    const onFailure = (error: Error): void => {
      // Not in the middle of the replica's turn.
      scheduler.after(0, () => this.#fail(life, error));
    };
    this.#life = life;
    this.#status = "starting";
    openReplica({
      config: this.#config,
      founding: foundingOf(members),
      disk: this.#disk,
      network: network.attach(this.id, process),
      clock,
      machine: life.machine,
      random: () => random.word(),
      preallocate: false,
      probe,
      observe: probe.observe,
      onFailure,
    }).then((replica) => {
      life.replica = replica;
      if (this.#life === life) this.#status = "up";
    }, onFailure);
  }

  kill(): void {
    if (this.#life !== undefined) this.#end("killed");
  }

  unplug(): void {
    this.#end("unplugged");
    this.release();
  }

  hold(): void {
    if (this.#status !== "unplugged") this.#hold ??= this.#disk.faults.hang();
  }

  release(): void {
    this.#hold?.lift();
    this.#hold = undefined;
  }

  timeOut(): void {
    if (this.#status === "up") this.#life?.clock.jump(this.#config.electionTimeoutMaxMs);
  }

  /** Makes the call, and fills in its end. Only a member that runs answers. */
  serve(call: Draft<Call>): void {
    const end = (outcome: Call["outcome"], found = ""): void => {
      if (call.endAt !== undefined) return;
      Object.assign(call, { endAt: this.#world.recorder.now, outcome, found });
    };
    const { replica, machine } = this.#life ?? {};
    if (replica === undefined || machine === undefined) {
      end("refused");
      return;
    }
    const options = { timeoutMs: CALL_MS };
    const answer =
      call.kind === "read"
        ? replica.read(() => machine.text, options)
        : replica.propose(bytesOf(call.letters), options).then(() => "");
    answer.then(
      (found) => end("ok", found),
      (error: unknown) => end(error instanceof NotCommittedError ? "refused" : "unknown"),
    );
  }

  /** Adds its state to the history, if it has changed. Call it between two events. */
  record(): void {
    const { raft, id } = this;
    const status = this.#status;
    const isHeld = this.#hold !== undefined;
    const gist = `${status} ${isHeld} ${raft === undefined ? "" : gistOf(raft)}`;
    if (gist === this.#recorded) return;
    this.#recorded = gist;
    const content = raft === undefined ? this.#stored : contentOf(raft);
    if (content === undefined) return;
    const { recorder } = this.#world;
    const failure = status === "stopped" ? this.#failure : "";
    recorder.states.push({ at: recorder.now, id, status, isHeld, failure, ...content });
  }

  #fail(life: Life, error: Error): void {
    if (this.#life !== life) return;
    this.#failure = "code" in error ? String(error.code) : error.name;
    this.#end("stopped");
  }

  #end(status: Status): void {
    const { scheduler, network, recorder } = this.#world;
    // Only a machine that has power refuses connections.
    if (status !== "unplugged") network.exited(this.id);
    this.#process.kill();
    this.#process = new Process(scheduler);
    const next = { process: this.#process };
    this.#disk =
      status === "unplugged" ? this.#disk.crash({ keep: "none" }, next) : this.#disk.kill(next);
    this.#life = undefined;
    this.#status = status;
    recorder.ended(this.id);
    // This takes only promise jobs, so it is done before the next event.
    void storedOn(this.#disk).then((stored) => {
      this.#stored = stored;
    });
  }
}

function foundingOf(members: readonly NodeId[]): Founding {
  return { clusterId: 1, founders: members.map((id) => ({ id, storeId: id, address: "" })) };
}

/** Changes whenever `contentOf` does, and is quicker. */
function gistOf(raft: Raft): string {
  const { role, term, vote, durableTerm, durableVote, log, commit } = raft;
  const { lastIndex, lastTerm, durable } = log;
  const peers = peersOf(raft).map(({ nextIndex, matchIndex }) => [nextIndex, matchIndex]);
  return `${role.kind} ${[term, vote, durableTerm, durableVote, lastIndex, lastTerm, durable, commit, peers]}`;
}

function contentOf(raft: Raft): Content {
  const { role, term, vote, durableTerm, durableVote, log, commit } = raft;
  return {
    role: role.kind,
    term,
    vote,
    isVoteOnDisk: durableTerm === term && durableVote === vote,
    log: log.entries.map(cellOf),
    durable: log.durable,
    commit,
    peers: peersOf(raft),
  };
}

/**
 * The paper raises nextIndex when a follower has accepted entries, and the core as soon as it has
 * sent them (thesis §10.2.1). So the paper's value is the start of the oldest open request.
 */
function peersOf({ role }: Raft): readonly Peer[] {
  if (role.kind !== "leader") return [];
  return role.peers.map(({ id, windowFirst, next, match }) => ({
    id,
    nextIndex: windowFirst[0] ?? next,
    matchIndex: match,
  }));
}

/** Reads the log from two copies of the disk: as it is, and as a power cut would leave it. */
async function storedOn(disk: SimDisk): Promise<Content> {
  const copy = (): SimDisk => new SimDisk({ random: () => 0 }).withFilesOf(disk);
  const { recovered: cached } = await readLog(copy(), undefined);
  const { recovered: synced } = await readLog(copy().crash({ keep: "none" }), undefined);
  const { term = 0, vote = 0 } = cached?.hardState ?? {};
  const log = cached?.entries.map(cellOf) ?? [];
  const unsynced = log.findIndex((cell, k) => cell.term !== synced?.entries[k]?.term);
  const isVoteOnDisk = synced?.hardState.term === term && synced.hardState.vote === vote;
  const durable = unsynced < 0 ? log.length : unsynced;
  return { role: "follower", term, vote, isVoteOnDisk, log, durable, commit: 0, peers: [] };
}
