/** A cluster of real replicas on simulated disks, a memory network and virtual time. */

import assert from "node:assert/strict";
import {
  makeConfig,
  membersOf,
  type NodeId,
  type RaftConfig,
  type RaftEvent,
} from "@holdfast/raft";
import type { Probe } from "@holdfast/replica";
import { openReplica, type Replica, type ReplicaOptions } from "@holdfast/replica";
import { foundedBy } from "@holdfast/testkit";
import type { TraceProbe } from "@holdfast/trace";
import {
  hostPump,
  type Keep,
  type OperationHook,
  Random,
  Scheduler,
  SimDisk,
  SimNetwork,
  VirtualClock,
} from "@holdfast/virtual";
import { Journal } from "./journal.ts";

export interface Member {
  readonly id: NodeId;
  disk: SimDisk;
  machine: Journal;
  replica: Replica<number> | undefined;
  readonly events: RaftEvent[];
  readonly failures: Error[];
  starts: number;
}

/** An error of a replica, with the fields that some of them have. */
export type Failure = Error & { readonly code?: string; readonly index?: number };

export interface ClusterOptions {
  readonly size?: number;
  readonly seed?: number;
  readonly config?: Partial<RaftConfig>;
  readonly replica?: Partial<ReplicaOptions<number>>;
  /** Start with empty directories, as users do. By default every node has the founding record. */
  readonly isUnfounded?: boolean;
  /** Send packets over connections, whose loss is noticed. By default each packet travels alone. */
  readonly hasConnections?: boolean;
  /** Duration of a sync. Default 0.5. */
  readonly syncMs?: (id: NodeId) => number;
  /** Makes the state machine for a start; `before` is that of the last one. Default: a new one. */
  readonly machine?: (before: Journal) => Journal;
  /** Called at each start. */
  readonly probe?: (id: NodeId) => Probe;
  /** Replaces `probe`. */
  readonly trace?: (id: NodeId) => TraceProbe;
  /** Called with each event, like the `observe` of an application. */
  readonly observe?: (id: NodeId, event: RaftEvent) => void;
}

/** Runs `scene` on a new cluster and then closes the replicas that are still running. */
export async function inCluster(
  options: ClusterOptions,
  scene: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 5_000_000 });
  const cluster = new Cluster(scheduler, options);
  await scheduler.run(async () => {
    try {
      await scene(cluster);
    } finally {
      await cluster.closeAll();
    }
  }, hostPump);
}

export class Cluster {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly members: Member[] = [];
  readonly #options: ClusterOptions;

  constructor(scheduler: Scheduler, options: ClusterOptions) {
    this.#options = options;
    this.clock = new VirtualClock(scheduler);
    this.random = new Random(options.seed ?? 1);
    const carrying = options.hasConnections === true ? "connections" : "raw";
    this.network = new SimNetwork(scheduler, this.random.fork("network"), { carrying });
    for (let id = 1; id <= (options.size ?? 3); id++) {
      this.members.push({
        id,
        disk: this.newDisk(id),
        machine: new Journal(),
        replica: undefined,
        events: [],
        failures: [],
        starts: 0,
      });
    }
  }

  newDisk(id: NodeId, onOperation?: OperationHook): SimDisk {
    const random = this.random.fork(`disk ${id}`);
    const syncMs = this.#options.syncMs ?? (() => 0.5);
    return new SimDisk({
      random: () => random.fraction(),
      clock: this.clock,
      syncMs: () => syncMs(id),
      ...(onOperation === undefined ? {} : { onOperation }),
    });
  }

  member(id: NodeId): Member {
    const member = this.members[id - 1];
    assert(member !== undefined);
    return member;
  }

  replica(id: NodeId): Replica<number> {
    const { replica } = this.member(id);
    assert(replica !== undefined, `member ${id} is not running`);
    return replica;
  }

  options(id: NodeId): ReplicaOptions<number> {
    const member = this.member(id);
    const voters = this.members.map((one) => one.id);
    const draws = this.random.fork(`start ${id} ${member.starts++}`);
    const trace = this.#options.trace?.(id);
    const probe = trace ?? this.#options.probe?.(id);
    return {
      config: makeConfig({
        id,
        members: membersOf(voters),
        electionTimeoutMs: 150,
        electionTimeoutMaxMs: 300,
        heartbeatMs: 50,
        retransmitMs: 100,
        ...this.#options.config,
      }),
      ...(this.#options.isUnfounded === true
        ? { addresses: Object.fromEntries(voters.map((one) => [one, String(one)])) }
        : { founding: foundedBy(voters) }),
      disk: member.disk,
      network: this.network.attach(id),
      clock: this.clock,
      machine: member.machine,
      random: () => draws.word(),
      segmentBytes: 4096,
      preallocate: false,
      snapshotEveryEntries: 0,
      snapshotEveryBytes: 0,
      // So that compaction depends only on the newest snapshot and the options of the core.
      snapshotsKept: 1,
      observe: (event) => {
        member.events.push(event);
        trace?.observe(event);
        this.#options.observe?.(id, event);
      },
      onFailure: (error) => member.failures.push(error),
      ...(probe === undefined ? {} : { probe }),
      ...this.#options.replica,
    };
  }

  async start(id: NodeId, config: Partial<RaftConfig> = {}): Promise<Replica<number>> {
    const member = this.member(id);
    member.machine = this.#options.machine?.(member.machine) ?? new Journal();
    const options = this.options(id);
    const replica = await openReplica({ ...options, config: { ...options.config, ...config } });
    member.replica = replica;
    return replica;
  }

  async startAll(): Promise<void> {
    for (const { id } of this.members) await this.start(id);
  }

  /** Power loss: the disk keeps what was synced, and as much of the rest as `keep` says. */
  crash(id: NodeId, keep: Keep = "none"): void {
    const member = this.member(id);
    member.disk = member.disk.crash({ keep });
    this.network.detach(id);
    void member.replica?.close({ graceMs: 0 });
    member.replica = undefined;
  }

  /** Closes a member. Returns its disk. */
  async stop(id: NodeId): Promise<SimDisk> {
    const member = this.member(id);
    await member.replica?.close();
    member.replica = undefined;
    return member.disk;
  }

  /** Closes all replicas at once, so that none takes over from another. */
  async closeAll(): Promise<void> {
    await Promise.all(this.members.map(({ replica }) => replica?.close({ graceMs: 0 })));
  }

  /** Waits until `look` returns neither undefined nor false, and returns its result. */
  async until<T>(what: string, look: () => T | undefined | false, forMs = 10_000): Promise<T> {
    const end = this.clock.now() + forMs;
    for (;;) {
      const found = look();
      if (found !== undefined && found !== false) return found;
      assert(this.clock.now() < end, `not within ${forMs} ms: ${what}`);
      await this.clock.sleep(1);
    }
  }

  /** The leader that a majority of the running members follows. */
  async leader(): Promise<NodeId> {
    return this.until("a leader", () => {
      // A member that has replaced another has a different id in its status.
      const running = this.members.flatMap(({ id, replica }) =>
        replica === undefined ? [] : { id, status: replica.status() },
      );
      const newest = running
        .filter(({ status }) => status.state === "running" && status.role === "leader")
        .sort((a, b) => b.status.term - a.status.term)[0];
      const followers = running.filter(({ status }) => status.leader === newest?.status.id);
      return followers.length * 2 > this.members.length ? newest?.id : undefined;
    });
  }

  /** A running member that doesn't lead. */
  async follower(): Promise<NodeId> {
    const leader = await this.leader();
    const member = this.members.find((one) => one.id !== leader && one.replica !== undefined);
    assert(member !== undefined);
    return member.id;
  }

  /** The first member that is none of `ids`, running or not. */
  otherThan(...ids: readonly NodeId[]): NodeId {
    const member = this.members.find(({ id }) => !ids.includes(id));
    assert(member !== undefined);
    return member.id;
  }

  /** Waits until a node other than `old` leads. */
  async nextLeader(old: NodeId): Promise<NodeId> {
    const leader = await this.until(`another member than ${old} leads`, () =>
      this.members.find(({ id, replica }) => id !== old && replica?.status().role === "leader"),
    );
    return leader.id;
  }

  /** Waits until the replica of this member fails, and returns the error. */
  failureOf(id: NodeId): Promise<Failure> {
    return this.until(`member ${id} fails`, () => this.member(id).failures[0] as Failure);
  }

  /** Waits until every running member has applied the leader's whole log. Returns the commands. */
  async agreed(): Promise<readonly string[]> {
    const leader = await this.leader();
    const { lastIndex } = this.replica(leader).status();
    const running = this.members.filter((member) => member.replica !== undefined);
    await this.until("all have applied the same", () =>
      running.every((member) => (member.replica?.status().applied ?? 0) >= lastIndex),
    );
    const lines = this.member(leader).machine.lines;
    for (const member of running) {
      assert.deepEqual(member.machine.lines, lines, `member ${member.id} differs from ${leader}`);
    }
    return lines;
  }
}
