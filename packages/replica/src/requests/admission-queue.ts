/**
 * Admission control on the leader (overload-6). Entries are applied in order, so whatever enters
 * the log waits for all the work before it. Callers limit their own commands in flight, but their
 * sum can still be many seconds of work. So the leader appends paced commands only while it can
 * apply its whole log soon. The others wait here in order, where urgent commands can pass them.
 *
 * Only commands of sessions wait. Their senders repeat them for each new leader (sessions-8), so
 * the queue can simply be dropped at the end of a term.
 */

import { type Index, NO_NODE, type NodeId, type StepResult, type Term } from "@holdfast/raft";
import type { Core } from "../turn/core.ts";
import {
  type CommandPlace,
  encodeServiceCommand,
  type ServiceCommand,
} from "../wire/service-command.ts";

/** The CPU time that the leader may need for the entries that it has yet to apply. */
const BACKLOG_MS_MAX = 500;
/** The cost is averaged over this many commands, so that one garbage collection counts little. */
const AVERAGED_COMMANDS = 16;
/** Below this average cost, it isn't worth finding out which of the applied commands are paced. */
const CHEAP_MS = 1;

const QUEUED: StepResult = { ok: true, first: 0, last: 0, term: 0 };
const FULL: StepResult = {
  ok: false,
  reason: "too-much-uncommitted",
  detail: "The state machine of the leader can't keep up",
};

interface Queued {
  readonly data: Uint8Array;
  readonly from: NodeId;
}

export class AdmissionQueue {
  /** Whether turns must call `advance`. */
  hasWork = false;
  /** The moving average of the time for which a paced command blocks this process, in ms. */
  commandMs = 0;
  readonly #core: Core;
  readonly #isPaced: (command: Uint8Array) => boolean;
  /** By their place in a session, oldest first. A resent command keeps its turn. */
  readonly #queue = new Map<string, Queued>();
  #bytes = 0;
  #term: Term = 0;
  /** The last entry that came from the queue in that term. */
  #admitted: Index = 0;
  /** The urgent entries that have passed the queue in that term, until they are applied. */
  #urgent: Index[] = [];

  constructor(core: Core, isPaced?: (command: Uint8Array) => boolean) {
    this.#core = core;
    this.#isPaced = isPaced ?? (() => false);
  }

  /** The machine has applied a command. Followers measure too, since they may lead next. */
  noteCost(command: Uint8Array, tookMs: number): void {
    if (this.commandMs >= CHEAP_MS && !this.#isPaced(command)) return;
    this.commandMs += (tookMs - this.commandMs) / AVERAGED_COMMANDS;
  }

  /** Whether this node, which leads, may append a command without `submit`. */
  admits(command: Uint8Array): boolean {
    return (this.#queue.size === 0 && this.#space >= 1) || !this.#isPaced(command);
  }

  /** Whether the command at this place waits here. This node must lead. */
  has(place: CommandPlace): boolean {
    this.#followTerm();
    return this.#queue.has(keyOf(place));
  }

  /** Appends or queues the commands: all of them or none. This node must lead. */
  submit(commands: readonly ServiceCommand[], from: NodeId = NO_NODE): StepResult {
    if (commands.length === 0 || (this.#queue.size === 0 && this.#space >= commands.length)) {
      return this.#append(commands.map(encodeServiceCommand), from);
    }
    return this.#enqueue(commands, from);
  }

  /** Appends the commands whose turn has come. */
  advance(): void {
    this.hasWork = this.#queue.size > 0;
    if (!this.hasWork) return;
    this.#followTerm();
    for (const [key, { data, from }] of this.#queue) {
      // One is always admitted, or a stream of urgent commands could starve the queue.
      if (this.#space < 1 && this.#admitted > this.#core.raft.applied) return;
      const result = this.#append([data], from);
      if (!result.ok) return;
      this.#admitted = result.last;
      this.#remove(key);
    }
  }

  /** How many more paced commands the log may get. */
  get #space(): number {
    const { log, applied } = this.#core.raft;
    while ((this.#urgent[0] ?? Number.POSITIVE_INFINITY) <= applied) this.#urgent.shift();
    return BACKLOG_MS_MAX / this.commandMs - (log.lastIndex - applied - this.#urgent.length);
  }

  #enqueue(commands: readonly ServiceCommand[], from: NodeId): StepResult {
    const { applied, log } = this.#core.raft;
    // The leader can't recognize a copy of a command whose entry is unloaded (sessions-14).
    if (applied < log.unloadedTo) return FULL;
    this.#followTerm();
    const paced: (ServiceCommand & CommandPlace)[] = [];
    const urgent: ServiceCommand[] = [];
    for (const one of commands) {
      if (one.kind === "apply" && this.#isPaced(one.command)) paced.push(one);
      else urgent.push(one);
    }
    if (paced.length > 0 && this.#bytes >= this.#core.raft.config.uncommittedBytesMax) return FULL;
    const result =
      urgent.length > 0 ? this.#append(urgent.map(encodeServiceCommand), from) : QUEUED;
    if (!result.ok) return result;
    for (const nth of urgent.keys()) this.#urgent.push(result.first + nth);
    for (const one of paced) this.#add(one, from);
    // The settling comes first in the log now, so the command would have no effect (sessions-9).
    for (const one of urgent) if (one.kind === "settle") this.#remove(keyOf(one));
    this.#core.requestTurn();
    return result;
  }

  #append(commands: readonly Uint8Array[], forwardedBy: NodeId): StepResult {
    return this.#core.step(
      forwardedBy === NO_NODE
        ? { kind: "propose", commands, entryKind: "service" }
        : { kind: "propose", commands, entryKind: "service", forwardedBy },
    );
  }

  #add(command: ServiceCommand & CommandPlace, from: NodeId): void {
    const key = keyOf(command);
    if (this.#queue.has(key)) return;
    const data = encodeServiceCommand(command);
    this.#queue.set(key, { data, from });
    this.#bytes += data.length;
    this.hasWork = true;
  }

  #remove(key: string): void {
    this.#bytes -= this.#queue.get(key)?.data.length ?? 0;
    this.#queue.delete(key);
  }

  #followTerm(): void {
    const { term, role } = this.#core.raft;
    if (term === this.#term && role.kind === "leader") return;
    this.#term = term;
    this.#queue.clear();
    this.#bytes = 0;
    this.#admitted = 0;
    this.#urgent = [];
  }
}

function keyOf({ session, seq }: CommandPlace): string {
  return `${session} ${seq}`;
}
