/**
 * Follows Fig. 2 along the messages of a run. For each server, it works out what a correct server
 * would know after the same messages, and notes where the real one acts otherwise. Goroutines can
 * reorder a server's effects, so a hint can be wrong, and never decides a verdict.
 */

import type { Call, EventOf, Run, RunEvent } from "../world/run.ts";
import { type Entry, type Rpc, rpcOf } from "./rpc.ts";

/** What each hint tells the student. These name the rule, and never the fix. */
export const RULES = {
  "two votes": "A server votes for at most one candidate in a term (§5.2).",
  "unsaved vote": "A vote is persistent state (Figure 2).",
  "unsaved log": "The log is persistent state (Figure 2).",
  "forgotten entry":
    "Only a conflict may delete entries (Figure 2, AppendEntries, step 3; Figure 13, step 6).",
  "stale candidate": "The candidate's log must be at least as up-to-date as the voter's (§5.4.1).",
  "no majority": "A leader needs the votes of a majority in its own term (§5.2).",
  "old term": "A server rejects requests of earlier terms (§5.1).",
  "no match": "The logs must match before the new entries (Figure 2, AppendEntries, step 2).",
  "early apply":
    "A follower commits only what matches the leader's log (Figure 2, AppendEntries, step 5).",
  "no quorum": "An entry is committed once a majority has stored it (§5.3).",
  "Figure 8": "Only entries of the leader's own term are committed by counting (§5.4.2, Figure 8).",
} as const;

/** A moment at which a server probably breaks a rule. */
export interface Hint {
  readonly rule: keyof typeof RULES;
  readonly text: string;
  readonly event: RunEvent;
  /** An earlier event that explains this one. */
  readonly cause: RunEvent | undefined;
}

/** The first hint for each rule, in their order. With unknown names of fields, there are none. */
export function hintsOf({ events, plan }: Run): Hint[] {
  const rpcs = new Map<Call, Rpc>();
  for (const event of events) {
    if (event.kind !== "send") continue;
    const rpc = rpcOf(event.call);
    if (rpc === undefined) return [];
    rpcs.set(event.call, rpc);
  }
  if (rpcs.size === 0) return [];
  const hints: Hint[] = [];
  const models = Array.from({ length: plan.size }, () => new Model(plan.size, hints));
  for (const event of events) {
    const rpc = "call" in event ? rpcs.get(event.call) : undefined;
    if ("call" in event && rpc !== undefined) models[event.on]?.onMessage(event, rpc);
    else models[event.on]?.onEvent(event);
  }
  // A leader that miscounts an entry of its own term rightly commits the earlier ones with it.
  const miscount = hints.find(({ rule }) => rule === "no quorum")?.event.step;
  return hints.filter(({ rule, event }) => rule !== "Figure 8" || event.step !== miscount);
}

type Message = EventOf<"send" | "receive" | "reply" | "return" | "lost">;

/** What one server should know. */
class Model {
  readonly #half: number;
  readonly #hints: Hint[];
  /** Compacted entries are undefined. `stored` is the event in which an entry was confirmed. */
  #log: ((Entry & { stored?: RunEvent }) | undefined)[] = [{ term: 0 }];
  #snapshotIndex = 0;
  #commit = 0;
  #term = 0;
  #leads: number | undefined;
  #restart: RunEvent | undefined;
  #lastReply: Message | undefined;
  /** While goroutines are held up, messages may show a state that the server has left. */
  #paused = 0;
  #resumedStep = -1;
  /** The server's vote in each term. */
  readonly #votes = new Map<number, Message>();
  /** The peers that have voted for the server in each term. */
  readonly #voters = new Map<number, Set<number>>();
  /** The last index that each peer has confirmed in each term. */
  readonly #matches = new Map<number, Map<number, number>>();
  /** For each term that the server leads, the confirmations that answer requests of older terms. */
  readonly #staleReplies = new Map<number, { event: Message; term: number; end: number }[]>();
  /** The commands in each of the server's fields, and where a command has left such a field. */
  readonly #commands = new Map<string, readonly string[]>();
  readonly #dropped = new Map<string | undefined, RunEvent>();

  constructor(size: number, hints: Hint[]) {
    this.#half = size >> 1;
    this.#hints = hints;
  }

  onEvent(event: RunEvent): void {
    if (event.kind === "restart") [this.#restart, this.#paused] = [event, 0];
    if (event.kind === "pause") this.#paused++;
    if (event.kind === "resume") [this.#paused, this.#resumedStep] = [this.#paused - 1, event.step];
    if (event.kind === "snapshot") this.#snapshotIndex = Math.max(this.#snapshotIndex, event.index);
    if (event.kind === "fields") this.#onFields(event);
    if (event.kind === "started") this.#onStarted(event);
    if (event.kind === "apply") this.#onApply(event);
    if (event.kind !== "state") return;
    this.#leads = event.isLeader ? event.term : undefined;
    if (event.isLeader) this.#checkElected(event, event.term);
  }

  onMessage(event: Message, rpc: Rpc): void {
    if (event.kind === "send") this.#onSend(event, rpc);
    if (event.kind === "return" && rpc.isAccepted) this.#onAccepted(event, rpc);
    if (event.kind === "reply") this.#onReply(event, rpc);
    if (event.kind !== "receive" || !rpc.isAccepted) return;
    // A handler can apply entries before it replies.
    const { kind, index, commit, entries, term } = rpc;
    if (kind === "snapshot") this.#snapshotIndex = Math.max(this.#snapshotIndex, index);
    this.#commit = Math.max(
      this.#commit,
      this.#snapshotIndex,
      Math.min(commit, index + entries.length),
    );
    if (term < this.#term && kind !== "snapshot") {
      this.#say("old term", event, `accepts a request of term ${term} after term ${this.#term}`);
    }
  }

  #onSend(event: Message, rpc: Rpc): void {
    if (rpc.kind !== "vote") {
      this.#checkElected(event, rpc.term);
    } else if (this.#isSettled(event) && !this.#votes.has(rpc.term)) {
      this.#votes.set(rpc.term, event);
      this.#checkFields(event);
      if (this.#isAheadOf(rpc)) this.#sayForgotten(event, this.#log.length - 1);
    }
  }

  #onReply(event: Message, rpc: Rpc): void {
    this.#term = Math.max(this.#term, rpc.replyTerm);
    if (rpc.isAccepted && rpc.kind === "append") this.#onAppend(event, rpc);
    if (rpc.isAccepted && rpc.kind === "snapshot") this.#onSnapshot(rpc);
    this.#checkFields(event);
    if (rpc.isAccepted && rpc.kind === "vote") this.#onVote(event, rpc);
  }

  #onVote(event: Message, rpc: Rpc): void {
    const first = this.#votes.get(rpc.term) ?? event;
    this.#votes.set(rpc.term, first);
    const vote = `votes for S${event.call.from}`;
    if (first.call.from !== event.call.from) {
      const text = `${vote} in term ${rpc.term}, in which it has voted for S${first.call.from}`;
      if (this.#hasRestartedSince(first))
        this.#say("unsaved vote", event, `${text} before its crash`, first);
      else this.#say("two votes", event, text, first);
    }
    if (!this.#isAheadOf(rpc) || !this.#isSettled(event)) return;
    const last = this.#log.at(-1);
    const theirs = `whose log ends at ${rpc.index} (term ${rpc.logTerm})`;
    const own = `it has stored entry ${this.#log.length - 1} (term ${last?.term})`;
    this.#say("stale candidate", event, `${vote}, ${theirs}, but ${own}`);
  }

  #onAppend(event: Message, { index, logTerm, entries }: Rpc): void {
    if (!this.#has(index, logTerm) && this.#isSettled(event)) {
      this.#say(
        "no match",
        event,
        `accepts AppendEntries without having entry ${index} of term ${logTerm}`,
      );
    }
    for (const [k, entry] of entries.entries()) {
      if (this.#has(index + 1 + k, entry.term)) continue;
      this.#log.length = index + 1 + k;
      this.#log.push({ stored: event, ...entry });
    }
  }

  #onSnapshot({ index, logTerm }: Rpc): void {
    if (index < this.#snapshotIndex || this.#log[index]?.term === logTerm) return;
    this.#log = [];
    this.#log[index] = { term: logTerm };
  }

  #onAccepted(event: Message, { kind, term, index, entries }: Rpc): void {
    const peer = event.call.to;
    this.#lastReply = event;
    if (peer === event.on) return;
    if (kind === "vote") {
      this.#voters.set(term, (this.#voters.get(term) ?? new Set<number>()).add(peer));
      return;
    }
    const end = index + entries.length;
    if (this.#leads !== undefined && term < this.#leads) {
      const earlier = this.#staleReplies.get(this.#leads) ?? [];
      this.#staleReplies.set(this.#leads, [...earlier, { event, term, end }]);
    }
    const matches = this.#matches.get(term) ?? new Map<number, number>();
    this.#matches.set(term, matches.set(peer, Math.max(matches.get(peer) ?? 0, end)));
    const counted = this.#countedIn(term);
    if ((this.#log[counted]?.term ?? term) === term) this.#commit = Math.max(this.#commit, counted);
  }

  #onStarted(event: EventOf<"started">): void {
    const { index, term, command } = event;
    if (index > 0 && term >= this.#term) this.#log[index] = { term, command, stored: event };
  }

  #onApply(event: EventOf<"apply">): void {
    const { index } = event;
    const term = this.#leads;
    if (index <= this.#commit) return;
    if (term === undefined) {
      this.#say(
        "early apply",
        event,
        `applies index ${index}, but knows only ${this.#commit} to be committed`,
      );
    } else if (this.#countedIn(term) >= index) {
      const text = `leads term ${term}, and commits entry ${index} of term ${this.#log[index]?.term}`;
      this.#say("Figure 8", event, text, this.#lastReply);
    } else {
      const stale = this.#staleReplies.get(term)?.findLast(({ end }) => end >= index);
      const after = stale ? `, after a reply to its request of term ${stale.term}` : "";
      const text = `commits entry ${index}, which no majority has confirmed in term ${term}${after}`;
      this.#say("no quorum", event, text, stale?.event ?? this.#lastReply);
    }
  }

  #onFields(event: EventOf<"fields">): void {
    for (const [name, value] of Object.entries(event.changed)) {
      // A value that is cut short doesn't show which commands it has.
      if (!/log|entries/i.test(name) || value.includes("…")) continue;
      const commands = value.match(/\b[A-Z]\d*\b/g) ?? [];
      for (const command of this.#commands.get(name) ?? []) this.#dropped.set(command, event);
      for (const command of commands) this.#dropped.delete(command);
      this.#commands.set(name, commands);
    }
  }

  /** Looks for lost entries in the server's fields, because messages may never reveal the loss. */
  #checkFields(event: RunEvent): void {
    if (this.#dropped.size === 0 || !this.#isSettled(event)) return;
    for (let index = this.#snapshotIndex + 1; index < this.#log.length; index++) {
      const drop = this.#dropped.get(this.#log[index]?.command);
      if (drop !== undefined) this.#sayForgotten(drop, index);
    }
  }

  #checkElected(event: RunEvent, term: number): void {
    if ((this.#voters.get(term)?.size ?? 0) >= this.#half) return;
    this.#say("no majority", event, `acts as the leader of term ${term}, which it hasn't won`);
  }

  #sayForgotten(event: RunEvent, index: number): void {
    const stored = this.#log[index]?.stored;
    if (stored === undefined) return;
    const text = `no longer has entry ${index}, which it had stored`;
    const isByCrash =
      event.kind === "fields"
        ? event.step === this.#restart?.step
        : this.#hasRestartedSince(stored);
    if (isByCrash) this.#say("unsaved log", event, `${text} before its crash`, stored);
    else this.#say("forgotten entry", event, text, stored);
  }

  #say(rule: Hint["rule"], event: RunEvent, text: string, cause?: RunEvent): void {
    if (this.#hints.some((hint) => hint.rule === rule)) return;
    this.#hints.push({ rule, text: `S${event.on} ${text}.`, event, cause });
  }

  /** The last index that a majority has confirmed to this leader. */
  #countedIn(term: number): number {
    return (
      [...(this.#matches.get(term)?.values() ?? [])].sort((a, b) => b - a)[this.#half - 1] ?? 0
    );
  }

  #has(index: number, term: number): boolean {
    if (index <= this.#snapshotIndex) return true;
    return index < this.#log.length && (this.#log[index]?.term ?? term) === term;
  }

  #isAheadOf({ index, logTerm }: Rpc): boolean {
    const [last, term] = [this.#log.length - 1, this.#log.at(-1)?.term ?? 0];
    return last > 0 && (term === logTerm ? last > index : term > logTerm);
  }

  #isSettled({ step }: RunEvent): boolean {
    return this.#paused === 0 && step > this.#resumedStep;
  }

  #hasRestartedSince({ step }: RunEvent): boolean {
    return (this.#restart?.step ?? -1) > step;
  }
}
