/**
 * A made-up cluster in simulated time, good enough to look at: it elects leaders, replicates, takes
 * snapshots, and can be broken like a real one.
 */

import type { ClusterEvent, ClusterView, ServerView, StatusPage, TermRun } from "@holdfast/server";
import { FakeWrites } from "./fake-writes.ts";

const TICK_MS = 20;
const SNAPSHOT_EVERY = 400;
const TRAILING = 600;
const RESTART_MS = 10_000;
const ELECTION_MS = 420;
const SNAPSHOT_MS = 4000;

interface FakeServer {
  readonly id: number;
  process: ServerView["process"];
  isCutOff: boolean;
  since: number;
  startsAt: number;
  role: StatusPage["role"];
  term: number;
  leader: number;
  runs: readonly TermRun[];
  last: number;
  commit: number;
  snapshot: number;
  first: number;
  startedAt: number;
  heardAt: number;
  receiving: { readonly index: number; share: number } | undefined;
  status: StatusPage | null;
  statusAt: number;
}

/** Changes to what the view says about a server, for states that the simulation doesn't reach. */
export interface Patch {
  readonly view?: Partial<ServerView>;
  readonly status?: Partial<StatusPage>;
}

export class FakeCluster {
  readonly events: ClusterEvent[] = [];
  readonly patches: Map<number, Patch> = new Map();
  readonly servers: readonly FakeServer[];
  hasControls = true;
  readonly writes: FakeWrites = new FakeWrites();
  lostKeys: readonly string[] = [];
  keys = 6;
  readonly #majority: number;
  readonly #epoch: number;
  #now = 0;

  /** `epoch`: unix time at which it starts. */
  constructor(size: number, epoch: number) {
    this.#epoch = epoch;
    this.#majority = Math.floor(size / 2) + 1;
    this.servers = Array.from({ length: size }, (_, k) => ({
      id: k + 1,
      process: "running",
      isCutOff: false,
      since: 0,
      startsAt: 0,
      role: "follower",
      term: 0,
      leader: 0,
      runs: [],
      last: 0,
      commit: 0,
      snapshot: 0,
      first: 1,
      startedAt: 0,
      heardAt: 0,
      receiving: undefined,
      status: null,
      statusAt: 0,
    }));
  }

  get leader(): number {
    const reachable = this.#reachable();
    const leader = reachable.find(({ role }) => role === "leader");
    return reachable.length >= this.#majority ? (leader?.id ?? 0) : 0;
  }

  run(ms: number): void {
    for (let left = ms; left > 0; left -= TICK_MS) this.#step();
  }

  /** What `POST /servers/ID/ACTION` does. */
  control(id: number, action: string): void {
    const server = this.#server(id);
    // The page server keeps the last status.
    this.view();
    server.since = this.#now;
    switch (action) {
      case "kill": {
        const who = server.role === "leader" ? `Node ${id}, the leader,` : `Node ${id}`;
        this.#say(server, "killed", `${who} was killed.`, { isTrouble: true });
        const startsAt = this.#now + RESTART_MS;
        Object.assign(server, {
          process: "killed",
          role: "follower",
          startsAt,
          receiving: undefined,
        });
        return;
      }
      case "start":
        this.#start(server);
        return;
      case "pause":
      case "resume": {
        const isPaused = action === "pause";
        server.process = isPaused ? "paused" : "running";
        const text = isPaused ? `Node ${id} was paused.` : `Node ${id} continues.`;
        this.#say(server, action, text, { isTrouble: isPaused });
        return;
      }
      default: {
        server.isCutOff = action === "cut-off";
        const text = server.isCutOff ? `Node ${id} was cut off.` : `Node ${id} was joined again.`;
        this.#say(server, action, text, { isTrouble: server.isCutOff });
      }
    }
  }

  view(): ClusterView {
    const test = {
      isRunning: this.writes.perSecond > 0,
      acknowledged: this.writes.acknowledged,
      lost: this.lostKeys.length,
      lostKeys: this.lostKeys,
      seconds: this.writes.seconds(this.#epoch + this.#now),
    };
    return {
      at: this.#epoch + this.#now,
      hasControls: this.hasControls,
      servers: this.servers.map((server) => this.#view(server)),
      test: this.hasControls ? test : null,
    };
  }

  #view(server: FakeServer): ServerView {
    if (server.process === "running") {
      server.status = this.#status(server);
      server.statusAt = this.#now;
    }
    const patch = this.patches.get(server.id);
    const status = server.status && { ...server.status, ...patch?.status };
    return {
      id: server.id,
      address: `127.0.0.1:${7000 + server.id}`,
      process: this.hasControls ? server.process : "unknown",
      isCutOff: server.isCutOff,
      sinceMs: this.#now - server.since,
      ...(server.process === "killed" && { startsInMs: server.startsAt - this.#now }),
      status,
      statusAgeMs: status && this.#now - server.statusAt,
      ...patch?.view,
    };
  }

  #status(server: FakeServer): StatusPage {
    const { id, role, term, leader, last, first, commit, runs, snapshot, receiving } = server;
    const isLeader = role === "leader";
    return {
      id,
      clusterId: 1,
      peerAddress: "",
      members: [],
      state: "running",
      explanation: [],
      ...(leader === 0 && { trouble: `Node ${id} knows no leader.` }),
      role,
      term,
      leader,
      upMs: this.#now - server.startedAt,
      commit,
      applied: commit,
      log: { first, last, durable: last, bytes: 100 * (last - first + 1), runs },
      snapshot: snapshot === 0 ? null : { index: snapshot, bytes: 4000 },
      ...(receiving && { snapshotProgress: { kind: "receiving", ...receiving } }),
      store: {
        revision: commit,
        compactedRevision: -1,
        keys: this.keys,
        historyBytes: 0,
        leases: 0,
        watchers: 0,
      },
      peers: this.servers
        .filter((other) => other !== server)
        .map((other) => {
          const reaches = other.process === "running" && !other.isCutOff && !server.isCutOff;
          const wave = 0.1 * Math.sin(this.#now / 3000 + id + other.id);
          const roundTripMs = reaches ? 0.3 + ((id * other.id * 7) % 5) / 10 + wave : null;
          const heardMsAgo = reaches ? 20 : this.#now - Math.max(other.since, server.since);
          return { id: other.id, roundTripMs, ...(isLeader && { heardMsAgo }) };
        }),
      commits: isLeader
        ? this.writes
            .seconds(this.#epoch + this.#now)
            .slice(-5)
            .map(({ second, count }) => ({
              second,
              count,
              timesMs: [
                [3.2, count - 1],
                [8.1, 1],
              ],
            }))
        : [],
    };
  }

  #server(id: number): FakeServer {
    const server = this.servers[id - 1];
    if (server === undefined) throw new Error(`there is no server ${id}`);
    return server;
  }

  #reachable(): readonly FakeServer[] {
    return this.servers.filter(({ process, isCutOff }) => process === "running" && !isCutOff);
  }

  #say({ id }: FakeServer, kind: string, text: string, more: Partial<ClusterEvent> = {}): void {
    const at = this.#epoch + this.#now;
    this.events.push({ id: `${this.events.length + 1}`, at, node: id, kind, text, ...more });
  }

  #step(): void {
    this.#now += TICK_MS;
    for (const server of this.servers) {
      if (server.process === "killed" && this.#now >= server.startsAt) this.#start(server);
    }
    const group = this.#reachable();
    const hasQuorum = group.length >= this.#majority;
    const leader = group.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term)[0];
    const isLed = hasQuorum && leader !== undefined;
    const committed = this.writes.step(this.#epoch + this.#now, TICK_MS, isLed);
    if (isLed) leader.last += committed;
    if (hasQuorum && leader) this.#replicate(leader, group);
    else if (hasQuorum) this.#elect(group);
    for (const server of this.servers) {
      if (server.process !== "running" || (hasQuorum && group.includes(server))) continue;
      this.#loseContact(server);
    }
  }

  #replicate(leader: FakeServer, group: readonly FakeServer[]): void {
    for (const server of group) {
      server.heardAt = this.#now;
      if (server === leader) continue;
      if (server.term !== leader.term || server.role !== "follower") this.#follow(server, leader);
      if (server.last < leader.first - 1 && !this.#receive(server, leader)) continue;
      const behind = leader.last - server.last;
      server.last += Math.min(behind, Math.max(10, Math.ceil(behind / 12)));
      server.runs = leader.runs.filter(({ first }) => first <= server.last);
    }
    const ends = this.servers.map((one) => (group.includes(one) ? one.last : 0));
    const agreed = ends.sort((a, b) => b - a)[this.#majority - 1] ?? 0;
    leader.commit = Math.max(leader.commit, agreed);
    for (const server of group) {
      server.commit = Math.min(server.last, leader.commit);
      if (server.commit - server.snapshot < SNAPSHOT_EVERY) continue;
      server.snapshot = server.commit - (server.commit % SNAPSHOT_EVERY);
      server.first = Math.max(server.first, server.snapshot - TRAILING);
    }
  }

  /** One tick of a snapshot. Returns whether it's complete. */
  #receive(server: FakeServer, leader: FakeServer): boolean {
    server.receiving ??= { index: leader.snapshot, share: 0 };
    server.receiving.share += TICK_MS / SNAPSHOT_MS;
    if (server.receiving.share < 1) return false;
    const { index } = server.receiving;
    Object.assign(server, { last: index, snapshot: index, first: index + 1, receiving: undefined });
    this.#say(
      server,
      "snapshot-installed",
      `Node ${server.id} installed a snapshot up to ${index}.`,
    );
    return true;
  }

  #follow(server: FakeServer, leader: FakeServer): void {
    const last = Math.min(
      server.last,
      Math.max(server.commit, (leader.runs.at(-1)?.first ?? 1) - 1),
    );
    const entries = server.last - last;
    if (entries > 0)
      this.#say(
        server,
        "truncated",
        `Node ${server.id} dropped ${entries} entries that were never committed.`,
      );
    Object.assign(server, { role: "follower", term: leader.term, leader: leader.id, last });
  }

  #elect(group: readonly FakeServer[]): void {
    const silentMs = this.#now - Math.max(...group.map(({ heardAt }) => heardAt));
    if (silentMs < ELECTION_MS) return;
    const best = group.reduce((a, b) => (b.last > a.last ? b : a));
    const isFirst = best.leader === 0 && best.term === 0;
    const term = Math.max(...group.map((one) => one.term)) + 1;
    const last = best.last + 1;
    const runs = [...best.runs, { first: last, term, leader: best.id }];
    Object.assign(best, { term, role: "leader", leader: best.id, last, runs });
    const how = isFirst ? "" : `took over in ${(silentMs / 1000).toFixed(1)} s and `;
    this.#say(best, "became-leader", `Node ${best.id} ${how}leads term ${term}.`, { term });
  }

  #loseContact(server: FakeServer): void {
    if (server.role === "leader" && server.last - server.commit < 40) server.last += 1;
    if (this.#now - server.heardAt < 1500 || server.role === "pre-candidate") return;
    if (server.role === "leader") {
      const text = `Node ${server.id} stepped down: it reached no majority.`;
      this.#say(server, "stepped-down", text, { isTrouble: true });
    }
    Object.assign(server, { role: "pre-candidate", leader: 0 });
  }

  #start(server: FakeServer): void {
    const now = this.#now;
    const fresh = {
      process: "running",
      startedAt: now,
      since: now,
      heardAt: now,
      leader: 0,
      commit: 0,
    };
    Object.assign(server, fresh);
    this.#say(
      server,
      "started",
      `Node ${server.id} started with its log up to ${server.last.toLocaleString("en")}.`,
    );
  }
}
