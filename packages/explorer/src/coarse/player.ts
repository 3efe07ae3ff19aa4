/**
 * Plays coarse moves, and checks every step in them.
 *
 * A move delivers its messages in order, so it contains no delay. Planning delays would multiply
 * the moves. Instead, after each round a copy of each changed server plays a **solo**: it takes up
 * to two steps alone, and then gets any message that was ever sent to it. That finds state which
 * outlasts its term or configuration and then meets a late message.
 */

import type { Input, Message, NodeId } from "@holdfast/raft";
import { type History, judgeCluster, judgeStep, type Mailbox } from "./checks.ts";
import { hashOf, hashWithout, mix } from "./hash.ts";
import type { Happening, Host, Outcome, Stimulus } from "./host.ts";
import type { Cluster, Move } from "./moves.ts";
import type { Step } from "./story.ts";

/** A move that is being played. */
interface Table {
  readonly hosts: Host[];
  readonly mail: Map<number, Input>[];
  readonly group: readonly NodeId[];
  past: History;
  inFlight: Message[];
  changed: Set<NodeId>;
}

/** A move ends after this many rounds even if messages are left. */
const ROUNDS_MAX = 60;
const SOLO_STEPS = 2;
/** The set of tried solos has this many bits, which take 64 MiB. */
const TRIED_BITS = 2 ** 29;

/** Situations that differ only in clocks, request numbers or the rest of the log count as one. */
const hashRoughly = hashWithout(
  /At$|[sS]eq$|^(now|random|time|config|log|outbox|role|peers|inFlight|losses|snapshot)$/,
);

export class Player {
  /** The moves and steps that have led here. A caller that backtracks shortens it. */
  readonly trail: (Move | Step)[] = [];
  moves = 0;
  /** One bit for each situation and sort of message. A collision skips a solo. */
  readonly #tried: Uint8Array | undefined;

  constructor(playsSolos: boolean) {
    this.#tried = playsSolos ? new Uint8Array(TRIED_BITS / 8) : undefined;
  }

  /** Returns the cluster after the move, and its rounds. Throws `InvariantError`. */
  play(before: Cluster, move: Move): Cluster & { readonly rounds: number } {
    const { ids, past } = before;
    const { id, stimulus, group = ids, slow, rounds: roundsMax = ROUNDS_MAX } = move;
    const hosts = before.hosts.map((host) => (group.includes(host.id) ? host.clone() : host));
    const mail = before.mail.map((box) => new Map(box));
    const table: Table = { hosts, mail, group, past, inFlight: [], changed: new Set() };
    this.moves++;
    this.trail.push(move);
    if (stimulus === "timeout") {
      for (const one of group) this.#feed(table, one, move.isHinted ? "hint" : "quiet");
    }
    this.#feed(table, id, stimulus);
    let rounds = 0;
    for (; table.changed.size > 0; rounds++) {
      for (const one of this.#tried === undefined ? [] : table.changed) {
        const box = partOf(mail, one);
        this.#solo(partOf(hosts, one), table.past, box, [...box.keys()], SOLO_STEPS);
      }
      if (rounds === roundsMax) break;
      this.#playRound(table, slow);
    }
    judgeCluster(hosts, table.past);
    return { ids, hosts, mail, past: table.past, rounds };
  }

  /** The disks complete their work, and then the messages of the last round arrive. */
  #playRound(table: Table, slow: NodeId | undefined): void {
    const arriving = table.inFlight;
    table.inFlight = [];
    table.changed = new Set();
    for (const id of table.group.filter((one) => one !== slow)) {
      const { pending, checking } = partOf(table.hosts, id);
      for (let left = pending.length; left > 0; left--) this.#feed(table, id, "persist");
      for (let left = checking.length; left > 0; left--) this.#feed(table, id, "check");
    }
    for (const message of arriving) this.#feed(table, message.to, { kind: "received", message });
  }

  #feed(table: Table, id: NodeId, stimulus: Stimulus): void {
    const host = partOf(table.hosts, id);
    const outcome = this.#step(host, stimulus, false);
    table.past = judgeStep(table.past, host, partOf(table.mail, id), outcome);
    table.changed.add(id);
    if (typeof stimulus !== "string" && stimulus.kind === "read" && stimulus.from !== undefined) {
      // A follower's request for a read can be late like any message.
      partOf(table.mail, id).set(-stimulus.from, stimulus);
    }
    for (const message of outcome.sent) {
      partOf(table.mail, message.to).set(sortOf(message), { kind: "received", message });
      if (table.group.includes(message.to)) table.inFlight.push(message);
    }
  }

  #step(host: Host, stimulus: Stimulus, isSolo: boolean): Outcome {
    const step: Step = { server: host.id, stimulus, isSolo, events: [] };
    this.trail.push(step);
    const outcome = host.drive(stimulus);
    step.events = outcome.effects.events;
    return outcome;
  }

  /** Tries the messages of these `sorts` now, and after each further step that is `left`. */
  #solo(host: Host, past: History, mail: Mailbox, sorts: readonly number[], left: number): void {
    const situation = mix(situationOf(host, past), left);
    const untried = sorts.filter((sort) => this.#isFirstTry(mix(situation, sort)));
    if (untried.length === 0) return;
    const letters = untried.flatMap((sort) => mail.get(sort) ?? []);
    for (const stimulus of left > 0 ? [...letters, ...ownSteps(host)] : letters) {
      const twin = host.clone();
      const later = judgeStep(past, twin, mail, this.#step(twin, stimulus, true));
      if (typeof stimulus === "string") this.#solo(twin, later, mail, untried, left - 1);
      this.trail.pop();
    }
  }

  #isFirstTry(hash: number): boolean {
    const tried = this.#tried as Uint8Array;
    const at = (hash >>> 0) % TRIED_BITS;
    const before = tried[at >>> 3] as number;
    tried[at >>> 3] = before | (1 << (at & 7));
    return tried[at >>> 3] !== before;
  }
}

function partOf<T>(parts: readonly T[], id: NodeId): T {
  return parts[id - 1] as T;
}

function ownSteps({ pending, checking }: Host): readonly Happening[] {
  const steps: Happening[] =
    pending.length > 0 ? ["timeout", "crash", "persist"] : ["timeout", "crash"];
  return checking.length > 0 ? [...steps, "check"] : steps;
}

function situationOf({ id, raft, pending, checking }: Host, past: History): number {
  const { startIndex, lastTerm, members } = raft.log;
  const ofLog = [startIndex, lastTerm, members.voters, members.outgoing];
  const others = [id, past.leaders, past.committed.length, pending.length, checking.length, ofLog];
  return hashRoughly(raft.role, hashRoughly(raft, hashOf(others, 1)));
}

/** Messages of one sort have the same sender, kind and term, and say the same yes or no. */
function sortOf(message: Message): number {
  const { from, kind, term } = message;
  const isYes =
    (kind === "vote-response" && message.granted) ||
    (kind === "append-response" && message.accepted) ||
    (kind === "append-request" && message.entries.length > 0);
  return hashOf([from, kind, term, isYes, "preVote" in message && message.preVote], 1) >>> 1;
}
