/**
 * Holdfast's core as a subject, with the names of Fig. 2 and without pre-vote or stickiness. As it
 * is correct, any failure is a false accusation. A `Bug` makes it wrong from the outside.
 */

import {
  createRaft,
  deadlineOf,
  type Effects,
  type Entry,
  InvariantError,
  type Message,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  type Raft,
  type Input as RaftInput,
  type Restored,
  step,
  takeEffects,
} from "@holdfast/raft";
import { Random } from "@holdfast/virtual";
import type { Body, Disk, Input, Make, Output, Pause, Server, Subject } from "../../src/subject.ts";

/** Hooks that plant a mistake. */
export interface Bug {
  /** Changes what the core reads from its disk. */
  restore?(saved: Restored): Restored;
  /** Changes a message before the core sees it. */
  receive?(message: Message, raft: Raft): Message;
  /** Changes the core after it has handled a message. */
  after?(message: Message, raft: Raft): void;
  skipsSave?(message: Message): boolean;
  /** Each batch for `applyCh` has a sender of its own. */
  readonly hasManySenders?: boolean;
}

export function control(bug: Bug = {}): Subject {
  return {
    traits: { hasSnapshots: true, mayRepeat: false },
    places: [{ kind: "send", line: "raft.go:1", within: "applier" }],
    spawn: (id) => {
      let core: Core | undefined;
      return {
        get wakeAtMs() {
          return core?.wakeAtMs ?? Number.POSITIVE_INFINITY;
        },
        step: (nowMs, input) => {
          if (input.kind === "make") core = new Core(id, input, bug);
          return (core as Core).step(nowMs, input);
        },
        disk: () => (core as Core).disk(),
        waiting: () => [],
      } satisfies Server;
    },
  };
}

const OPTIONS = {
  preVote: false,
  checkQuorum: false,
  noop: false,
  trailingEntries: 0,
  electionTimeoutMs: 400,
  electionTimeoutMaxMs: 800,
  retransmitMs: 100,
  commitIndexDelayMs: 100,
};
const METHODS: Partial<Record<Message["kind"], string>> = {
  "vote-request": "Raft.RequestVote",
  "append-request": "Raft.AppendEntries",
  "snapshot-request": "Raft.InstallSnapshot",
};

/** The world doesn't copy bodies or disks, so the core's values can travel beside them. */
const messages = new WeakMap<Body, Message>();
const disks = new WeakMap<Disk, Restored>();

type Delivery = Output & { kind: "apply" | "restore" };

class Core {
  readonly #raft: Raft;
  readonly #make: Make;
  readonly #bug: Bug;
  readonly #images = new Map<number, string>();
  readonly #senders: { id: number; until: number; batch: Delivery[] }[] = [];
  #saved: Restored;
  #pause: Pause | undefined;
  #outputs: Output[] = [];
  #commands: string[] = [];
  #fields: Record<string, string> = {};
  #state = "";
  #now = 0;
  #calls = 0;
  #visits = 0;
  #requestId = 0;

  constructor(id: number, make: Make, bug: Bug) {
    const members = membersOf(Array.from({ length: make.size }, (_, k) => k + 1));
    const saved = (make.disk && disks.get(make.disk)) ?? NOTHING_RESTORED;
    const restored = { ...(bug.restore?.(saved) ?? saved), random: make.seed };
    this.#raft = createRaft(makeConfig({ id: id + 1, members, ...OPTIONS }), restored, 0);
    [this.#make, this.#bug, this.#saved, this.#pause] = [make, bug, saved, make.pauses[0]];
    if (make.disk === undefined || saved.snapshot === undefined) return;
    this.#images.set(saved.snapshot.index, make.disk.snapshot);
    this.#serve([{ kind: "restore", index: null, commands: make.disk.snapshot.split(",") }]);
  }

  get wakeAtMs(): number {
    return Math.min(deadlineOf(this.#raft), ...this.#senders.map(({ until }) => until));
  }

  disk(): Disk {
    const disk = { state: "", snapshot: this.#images.get(this.#saved.snapshot?.index ?? 0) ?? "" };
    disks.set(disk, this.#saved);
    return disk;
  }

  step(nowMs: number, input: Input): Output[] {
    this.#now = Math.max(this.#now, nowMs);
    const message = "body" in input && input.body ? messages.get(input.body) : undefined;
    try {
      if (input.kind === "request") this.#requestId = input.id;
      if (input.kind === "calm") this.#pause = undefined;
      if (input.kind === "wake") this.#wake();
      if (input.kind === "start") this.#start(input.command);
      if (message !== undefined) this.#receive(message);
      do this.#report();
      while (this.#carryOut(takeEffects(this.#raft), !(message && this.#bug.skipsSave?.(message))));
    } catch (error) {
      if (!(error instanceof InvariantError)) throw error;
      this.#outputs.push({ kind: "panic", message: error.message, stack: [] });
    }
    return this.#outputs.splice(0);
  }

  #step(input: RaftInput): ReturnType<typeof step> {
    return step(this.#raft, input, this.#now);
  }

  #wake(): void {
    for (const sender of this.#senders.filter(({ until }) => until <= this.#now)) {
      this.#senders.splice(this.#senders.indexOf(sender), 1);
      this.#outputs.push({ kind: "resume", id: sender.id, place: 0 });
      this.#serve(sender.batch);
    }
    this.#step({ kind: "tick" });
  }

  #start(command: string): void {
    const result = this.#step({ kind: "propose", commands: [Buffer.from(command)] });
    if (result.ok)
      this.#outputs.push({ kind: "started", command, index: result.first, term: result.term });
  }

  #receive(sent: Message): void {
    // The core doesn't answer a request with number 0, but in the lab every call has a reply.
    const message =
      sent.kind === "append-request" && sent.seq === 0 ? { ...sent, seq: UNNUMBERED } : sent;
    if (message.kind === "append-response" && message.seq === UNNUMBERED) return;
    this.#step({ kind: "received", message: this.#bug.receive?.(message, this.#raft) ?? message });
    this.#bug.after?.(message, this.#raft);
  }

  /** Returns whether the core has been stepped again, and so may have more effects. */
  #carryOut(
    { send, write, sendChunks, keepChunks, restore, apply }: Effects,
    maySave: boolean,
  ): boolean {
    if (write !== undefined && maySave) this.#save();
    for (const message of [...send, ...(write?.thenSend ?? [])]) this.#send(message);
    if (write !== undefined) this.#step({ kind: "persisted", seq: write.seq });
    for (const { snapshot, ...request } of sendChunks) {
      const { index: lastIndex, term: lastTerm, time: lastTime, members } = snapshot;
      const data = Buffer.from(this.#images.get(lastIndex) ?? "");
      const chunk = { lastIndex, lastTerm, lastTime, members, data, done: true };
      this.#send({ kind: "snapshot-request", from: this.#raft.config.id, ...request, ...chunk });
    }
    for (const { snapshot, data } of keepChunks) {
      this.#images.set(snapshot.index, String(data));
      this.#step({
        kind: "snapshot-checked",
        index: snapshot.index,
        term: snapshot.term,
        ok: true,
      });
    }
    const batch = apply.map(
      ({ index, data }): Delivery => ({ kind: "apply", index, command: String(data) }),
    );
    if (restore !== undefined) {
      const commands = this.#images.get(restore.index)?.split(",") ?? null;
      batch.unshift({ kind: "restore", index: restore.index, commands });
    }
    if (batch.length > 0) this.#deliver(batch);
    return write !== undefined || keepChunks.length > 0 || batch.length > 0;
  }

  #save(): void {
    const { term, vote, snapshot, log } = this.#raft;
    const start = { index: log.startIndex, term: log.startTerm };
    this.#saved = {
      hardState: { term, vote },
      snapshot,
      start,
      entries: entriesOf(this.#raft),
      random: 0,
    };
    if (this.#make.isDetailed) this.#outputs.push({ kind: "save" });
  }

  #send(message: Message): void {
    const [body, method] = [bodyOf(message), METHODS[message.kind]];
    messages.set(body, message);
    if (method === undefined) this.#outputs.push({ kind: "reply", id: this.#requestId, body });
    else this.#outputs.push({ kind: "call", id: ++this.#calls, to: message.to - 1, method, body });
  }

  #deliver(batch: Delivery[]): void {
    const [waiting] = this.#senders;
    if (waiting !== undefined && !this.#bug.hasManySenders) {
      waiting.batch.push(...batch);
      return;
    }
    const visit = ++this.#visits;
    const random = new Random(`${this.#make.seed}/${visit}`);
    if (
      this.#pause === undefined ||
      this.#pause.only?.includes(visit) === false ||
      random.chance(1, 2)
    ) {
      this.#serve(batch);
      return;
    }
    const ms = 1 + random.below(this.#pause.longestMs);
    this.#outputs.push({ kind: "pause", id: visit, place: 0, visit, ms });
    this.#senders.push({ id: visit, until: this.#now + ms, batch });
  }

  #serve(batch: readonly Delivery[]): void {
    for (const delivery of batch) {
      this.#outputs.push(delivery);
      if (delivery.kind === "restore") this.#commands = delivery.commands?.map(String) ?? [];
      else this.#commands.push(String(delivery.command));
      const index = this.#commands.length;
      this.#step({ kind: "applied", index });
      if (delivery.kind === "restore" || index % this.#make.snapshotEvery !== 0) continue;
      this.#images.set(index, this.#commands.join());
      this.#outputs.push({ kind: "snapshot", index });
      this.#step({ kind: "snapshot-taken", index });
    }
  }

  #report(): void {
    const { term, role, vote, commit, log } = this.#raft;
    const isLeader = role.kind === "leader";
    if (this.#make.isDetailed) {
      const fields = {
        role: role.kind,
        currentTerm: `${term}`,
        votedFor: `${vote - 1}`,
        log: `[${entriesOf(this.#raft)
          .map((entry) => `{${entry.term} ${entry.data}}`)
          .join(" ")}]`,
        commitIndex: `${commit}`,
        lastIncludedIndex: `${log.startIndex}`,
        matchIndex: `[${isLeader ? role.peers.map(({ match }) => match).join(" ") : ""}]`,
      };
      const changed = Object.entries(fields).filter(
        ([name, value]) => this.#fields[name] !== value,
      );
      if (changed.length > 0)
        this.#outputs.push({ kind: "fields", changed: Object.fromEntries(changed) });
      this.#fields = fields;
    }
    if (this.#state !== `${term} ${isLeader}`)
      this.#outputs.push({ kind: "state", term, isLeader });
    this.#state = `${term} ${isLeader}`;
  }
}

const UNNUMBERED = Number.MAX_SAFE_INTEGER;

function entriesOf({ log }: Raft): readonly Entry[] {
  return log.lastIndex > log.startIndex ? log.slice(log.startIndex + 1, log.lastIndex) : [];
}

function bodyOf(message: Message): Body {
  const Term = message.term;
  switch (message.kind) {
    case "vote-request":
      return { Term, LastLogIndex: message.lastIndex, LastLogTerm: message.lastTerm };
    case "vote-response":
      return { Term, VoteGranted: message.granted };
    case "append-request":
      return {
        Term,
        PrevLogIndex: message.prevIndex,
        PrevLogTerm: message.prevTerm,
        Entries: message.entries.map(({ term, data }) => ({ Term: term, Command: String(data) })),
        LeaderCommit: message.commit,
      };
    case "append-response":
      return { Term, Success: message.accepted };
    case "snapshot-request":
      return { Term, LastIncludedIndex: message.lastIndex, LastIncludedTerm: message.lastTerm };
    case "snapshot-response":
    case "timeout-now":
      return { Term };
  }
}
