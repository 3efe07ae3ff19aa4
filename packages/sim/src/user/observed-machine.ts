/**
 * Wraps the user's machine and records its results and states. It also notices commands that the
 * machine modifies, and promises that can't settle in a simulation.
 */

import { SWITCH_VERSION } from "@holdfast/library";
import type { Index, NodeId } from "@holdfast/raft";
import type { Machine, Moment, ResultCodec } from "@holdfast/replica";
import type { Run } from "../application.ts";
import { CheckFailed, thrownText } from "../check-failed.ts";
import { canonical } from "./canonical.ts";
import type { Difference, RunRecord } from "./record.ts";
import { type HeldMachine, needBytes, rechunked } from "./user-machine.ts";

export interface ObservedMachineOptions {
  /** 0 for a machine outside the cluster. */
  readonly node: NodeId;
  readonly run: Pick<Run, "scheduler" | "fail">;
  readonly held: HeldMachine;
  readonly record: RunRecord;
  /** The state is compared at indexes that are multiples of this. */
  readonly every: number;
  readonly invariant: ((held: HeldMachine) => void) | undefined;
}

/** A command as it is in the log, and the copy that the machine got. */
interface GivenCommand {
  readonly index: Index;
  readonly command: Uint8Array;
  readonly copy: Uint8Array;
}

/** Commands to compare after each `apply`, and at the end of the run. */
const RECENT_MAX = 8;
const GIVEN_MAX = 2000;
/** A lone machine's state is compared after this many timers, and then at every so many entries. */
const EXPIRIES_COMPARED = 20;
const THINNED_EVERY = 256;

export class ObservedMachine implements Machine<unknown> {
  /** As the machine offers it. */
  readonly results: ResultCodec<unknown> | undefined;
  readonly #options: ObservedMachineOptions;
  /** The machine's name in messages. */
  readonly #name: string;
  readonly #given: GivenCommand[] = [];
  #last: Index = 0;
  #from: Index = 0;
  #expiries = 0;

  constructor(options: ObservedMachineOptions) {
    this.#options = options;
    const { node, held, record } = options;
    this.#name = node === 0 ? "a lone node" : `node ${node}`;
    this.results = held.machine.results;
    held.probe?.listen((name, problem, index) => {
      record.successes.note(name, problem);
      record.ran.set(index, name);
    });
  }

  /** Passes a copy to the machine, so that it can't damage the log of its replica. */
  apply(command: Uint8Array, { index, term, time }: Moment): unknown {
    const { held, record } = this.#options;
    const copy = command.slice();
    record.applied(command, { index, term, time });
    let result: unknown;
    try {
      result = held.machine.apply(copy, { index, term, time });
    } catch (error) {
      throw this.#threw(command === SWITCH_VERSION ? "upgrade" : "apply", index, error);
    }
    this.#given.push({ index, command, copy });
    if (this.#given.length > GIVEN_MAX) this.#given.shift();
    if (!isPromise(result)) return this.#applied(index, result);
    const settled = result.then(
      (value) => this.#applied(index, value),
      (error: unknown) => {
        throw this.#threw("apply", index, error);
      },
    );
    this.#mustSettle("apply", index, settled);
    return settled;
  }

  get deadline(): number {
    return this.#options.held.deadline;
  }

  async expire({ index, term, time }: Moment): Promise<void> {
    const { held, record } = this.#options;
    record.applied(undefined, { index, term, time });
    try {
      const expiring = Promise.resolve(held.machine.expire?.({ index, term, time }));
      this.#mustSettle("expire", index, expiring);
      await expiring;
    } catch (error) {
      throw this.#threw("expire", index, error);
    }
    // A state that grows with each timer would make a thousand of them take seconds.
    const isThinned = this.#options.node === 0 && ++this.#expiries > EXPIRIES_COMPARED;
    await this.#looked(index, isThinned ? THINNED_EVERY : this.#options.every);
  }

  *#checked(chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
    try {
      for (const chunk of chunks) yield needBytes(chunk);
    } catch (error) {
      throw this.#threw("snapshot", this.#last, error);
    }
  }

  async *#checkedAsync(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const iterator = chunks[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = iterator.next();
        this.#mustSettle("snapshot", this.#last, next);
        const { done, value } = await next;
        if (done === true) return;
        yield needBytes(value);
      }
    } catch (error) {
      throw this.#threw("snapshot", this.#last, error);
    } finally {
      await iterator.return?.();
    }
  }

  snapshot(resume: () => void): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    const { held, record } = this.#options;
    const index = this.#last;
    record.snapshots++;
    let chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
    try {
      const view = held.view();
      if (!isPromise(view)) this.#compare("states", index, view);
      chunks = held.machine.snapshot(() => {
        record.hasResumed = true;
        resume();
      });
    } catch (error) {
      throw this.#threw("snapshot", index, error);
    }
    return Symbol.iterator in chunks ? this.#checked(chunks) : this.#checkedAsync(chunks);
  }

  async restore(chunks: AsyncIterable<Uint8Array>, { index, term, time }: Moment): Promise<void> {
    const { held, record } = this.#options;
    // Read everything first: an error of the disk is not the machine's fault.
    const whole: Uint8Array[] = [];
    for await (const chunk of chunks) whole.push(chunk.slice());
    try {
      const restoring = Promise.resolve(
        held.machine.restore(rechunked(whole), { index, term, time }),
      );
      this.#mustSettle("restore", index, restoring);
      await restoring;
    } catch (error) {
      throw this.#threw("restore", index, error);
    }
    this.#last = index;
    this.#from = index;
    record.restores++;
    record.restored.add(index);
    this.#compare("states", index, await held.view(), `${this.#name}, restored from the snapshot`);
  }

  /** Fails the run if the machine has modified one of the last `count` commands. */
  checkCommands(count: number = this.#given.length): void {
    for (const { index, command, copy } of this.#given.slice(-count)) {
      if (command.every((byte, at) => copy[at] === byte)) continue;
      this.#blame(
        index,
        "machine: a command was changed",
        `The machine on ${this.#name} modified the bytes of a command, as noticed ` +
          `after index ${this.#last}. The log holds the same bytes: copy what you want to change`,
      );
      return;
    }
  }

  /** Returns the result, without a promise if the state is available without one. */
  #applied(index: Index, result: unknown): unknown {
    this.checkCommands(RECENT_MAX);
    this.#compare("results", index, canonical(result));
    const looking = this.#looked(index);
    return looking === undefined ? result : looking.then(() => result);
  }

  /** Checks the state. Returns a promise only if the state is available as one. */
  #looked(index: Index, every = this.#options.every): Promise<void> | undefined {
    const { held, record, invariant } = this.#options;
    this.#last = index;
    try {
      invariant?.(held);
    } catch (error) {
      record.thrown ??= error;
      this.#blame(
        index,
        "machine: invariant broken",
        `The invariant threw after a command on ${this.#name}: ${thrownText(error)}`,
      );
    }
    if (index % every !== 0) return undefined;
    const view = held.view();
    if (!isPromise(view)) {
      this.#compare("states", index, view);
      return undefined;
    }
    const compared = view.then((text) => this.#compare("states", index, text));
    this.#mustSettle("snapshot", index, compared);
    return compared;
  }

  /** Differences are explained after the run, by `examine`. */
  #compare(kind: Difference["kind"], index: Index, value: string, by: string = this.#name): void {
    const difference = this.#options.record.compare(kind, index, { value, by, from: this.#from });
    if (difference === undefined) return;
    this.#fail(`machine: ${difference.kind} differ`, `At index ${difference.index}`);
  }

  /** Ends the run. `check` is constant text. */
  #fail(check: string, message: string): void {
    const { run, node } = this.#options;
    run.fail(new CheckFailed(check, message, node));
  }

  #threw(
    what: "apply" | "upgrade" | "expire" | "snapshot" | "restore",
    index: Index,
    error: unknown,
  ): unknown {
    this.#options.record.thrown ??= error;
    const where = `${this.#name} at index ${index}`;
    const message = `${what} threw on ${where}: ${thrownText(error)}`;
    this.#blame(what === "apply" ? index : undefined, `machine: ${what} threw`, message);
    return error;
  }

  #blame(index: Index | undefined, check: string, message: string): void {
    this.#options.record.blamed ??= index;
    this.#fail(check, message);
  }

  /** Fails the run if `pending` doesn't settle by promise jobs alone: nothing else will come. */
  #mustSettle(what: string, index: Index, pending: Promise<unknown>): void {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    pending.then(settle, settle);
    this.#options.run.scheduler.after(0, () => {
      if (!isSettled) this.#waits(what, index);
    });
  }

  #waits(what: string, index: Index): void {
    this.#blame(
      what === "apply" ? index : undefined,
      "machine: waits for the outside",
      `${what} at index ${index} waits for something that a simulation doesn't have: a timer, a ` +
        "file, a request. On a real cluster, replicas would get different answers from it",
    );
  }
}

function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof value === "object" && value !== null && "then" in value;
}
