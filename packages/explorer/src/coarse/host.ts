/**
 * One server of the coarse search: the real core, and a model of its driver, disk and clock. The
 * clock moves only when a timer of this server fires, so the search decides who times out.
 */

import type {
  ChunkRequest,
  Effects,
  Input,
  Members,
  Message,
  NodeId,
  SnapshotMeta,
} from "@holdfast/raft";
import { deadlineOf, makeConfig, NO_NODE, step } from "@holdfast/raft";
import { cloneRaft } from "../clone.ts";
import { EMPTY_DISK, store } from "../disk.ts";
import { COMMAND } from "../scope.ts";
import { CORE, Server, startRaft } from "../server.ts";

/**
 * What can happen to a server besides the inputs of the core. With `quiet` it stops hearing its
 * leader, and with `hint` its transport says that the leader is down. `check` ends the check of a
 * received snapshot, and `tear` is a crash in the middle of a write.
 */
export type Happening = Timer | "hint" | "persist" | "check" | "snapshot" | "crash" | "tear";
type Timer = "timeout" | "heartbeat" | "quiet";
export type Stimulus = Input | Happening;

/** What a server has done in one step. */
export interface Outcome {
  readonly effects: Effects;
  readonly sent: readonly Message[];
  /** Why the core has refused the message that it got; undefined if it hasn't. */
  readonly refusal: string | undefined;
}

const TIMEOUTS = { electionTimeoutMs: 1000, electionTimeoutMaxMs: 1001, commitIndexDelayMs: 0 };

export class Host extends Server {
  /** The received snapshots that wait for their check, oldest first. */
  checking: SnapshotMeta[] = [];

  /** Starts a server with an empty disk and the default options, apart from its timeouts. */
  static start(id: NodeId, founders: Members): Host {
    const config = makeConfig({ id, members: founders, ...TIMEOUTS, trailingEntries: 0 });
    return new Host(startRaft(config, EMPTY_DISK, 1, 0), EMPTY_DISK, [], CORE);
  }

  get id(): NodeId {
    return this.raft.config.id;
  }

  /** The leader that this server follows, or `NO_NODE`. */
  get leader(): NodeId {
    const { role } = this.raft;
    return role.kind === "follower" ? role.leader : NO_NODE;
  }

  clone(): Host {
    const copy = new Host(cloneRaft(this.raft), this.disk, this.pending.slice(), CORE);
    copy.checking = this.checking.slice();
    return copy;
  }

  /** Takes one step, and carries out its effects, except that the write stays pending. */
  drive(stimulus: Stimulus): Outcome {
    const released = stimulus === "persist" ? (this.pending[0]?.thenSend ?? []) : [];
    const input = typeof stimulus === "string" ? this.#undergo(stimulus) : stimulus;
    const result = input && this.step(input, this.raft.now);
    const refusal = input?.kind === "received" && result?.ok === false ? result.detail : undefined;
    if (stimulus === "snapshot") this.disk = { ...this.disk, snapshot: this.raft.snapshot };
    const effects = this.take();
    const { raft } = this;
    if (raft.handed > raft.applied) step(raft, { kind: "applied", index: raft.handed }, raft.now);
    for (const { snapshot } of effects.keepChunks) this.checking.push(snapshot);
    const chunks = effects.sendChunks.map((chunk) => wholeSnapshot(this.id, chunk));
    return { effects, sent: [...released, ...effects.send, ...chunks], refusal };
  }

  /** Does the driver's part, and returns the input that follows for the core, if any. */
  #undergo(happening: Happening): Input | undefined {
    const { raft, leader } = this;
    if (happening === "persist") return { kind: "persisted", seq: this.completeWrite().seq };
    if (happening === "snapshot") return { kind: "snapshot-taken", index: raft.applied };
    if (happening === "check") {
      const { index, term } = this.checking.shift() as SnapshotMeta;
      return { kind: "snapshot-checked", index, term, ok: true };
    }
    if (happening === "crash" || happening === "tear") this.#restart(happening === "tear");
    else if (happening !== "hint") this.#wait(happening);
    else if (leader !== NO_NODE) return { kind: "unreachable", peer: leader, isDown: true };
    return undefined;
  }

  /** Moves the clock until this timer is due. */
  #wait(timer: Timer): void {
    const { role, now, config } = this.raft;
    const waitMs = timer === "heartbeat" ? config.retransmitMs : config.electionTimeoutMaxMs;
    const at = role.kind === "leader" ? now + waitMs : deadlineOf(this.raft);
    if (timer !== "quiet") this.step({ kind: "tick" }, Number.isFinite(at) ? at : now);
    else if ("heardAt" in role)
      this.raft.now = Math.max(now, role.heardAt + config.electionTimeoutMs);
  }

  /** A torn write has installed its snapshot and cut the log, and lacks everything else. */
  #restart(isTorn: boolean): void {
    const [write] = this.pending;
    if (isTorn && write !== undefined) {
      this.disk = store(this.disk, { ...write, hardState: undefined, entries: [], compactTo: 0 });
    }
    this.checking = [];
    this.crash();
    this.restart(1, 0);
  }
}

/** Every snapshot fits into one chunk. */
function wholeSnapshot(from: NodeId, { to, term, seq, snapshot }: ChunkRequest): Message {
  const { index: lastIndex, term: lastTerm, time: lastTime, members } = snapshot;
  const content = { lastIndex, lastTerm, lastTime, members, offset: 0, data: COMMAND, done: true };
  return { kind: "snapshot-request", from, to, term, seq, ...content };
}
