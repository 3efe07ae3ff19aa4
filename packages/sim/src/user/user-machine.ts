/** A user's state machine, in the forms that `simulate` accepts. */

import {
  type AnyMachine,
  dueTimeOf,
  type NamedInput,
  type Probe,
  probeOf,
  type SimulatedMachine,
} from "@holdfast/library";
import type { Machine, Moment } from "@holdfast/replica";
import { concatBytes } from "@holdfast/replica";
import type { EarlierCalls } from "./calls.ts";
import { canonical, canonicalBytes } from "./canonical.ts";
import type { Asked } from "./record.ts";

/** A machine over bytes with its command encoding, as `simulated` of `holdfast` returns it. */
export interface BoundMachine {
  readonly machine: Machine<unknown>;
  encode(command: never): Uint8Array;
  /** The whole state. Replicas are compared by it, and a snapshot must restore it. */
  state?(): unknown;
}

/** A machine over bytes, or one from `simulated`. */
export type UserMachine = Machine<unknown> | BoundMachine;

/** What `machine` and `nextVersion` return, as far as the types of `simulate` need it. */
export interface DeclaredMachine<S = unknown, C = object> {
  state(): S;
  readonly commands: C;
}

/** The type of a machine's commands, such as `{ add: number }`. Without names, it is bytes. */
export type CommandOf<M> =
  M extends DeclaredMachine<unknown, infer C>
    ? NamedInput<C>
    : M extends { readonly machine: Machine<unknown>; encode(command: infer C): Uint8Array }
      ? C
      : Uint8Array;

/** What the workload of a machine sees of earlier calls. For a machine over bytes, it is empty. */
export type EarlierOf<M> =
  M extends DeclaredMachine<unknown, infer C>
    ? EarlierCalls<C>
    : M extends SimulatedMachine<unknown, infer C>
      ? EarlierCalls<C>
      : object;

/** What `invariant` gets: the state of a declared machine, or what the user's function has made. */
export type SubjectOf<M> = M extends DeclaredMachine<infer S> ? S : M;

/** An instance of the user's machine. */
export class HeldMachine {
  /** What the user's function returned. */
  readonly made: UserMachine;
  readonly machine: Machine<unknown>;
  /** Undefined unless the machine comes from `simulated`. */
  readonly probe: Probe | undefined;
  readonly #state: (() => unknown) | undefined;

  /** `state` overrides what the machine is compared by. */
  constructor(made: UserMachine, state: ((made: UserMachine) => unknown) | undefined) {
    this.made = made;
    this.machine = "machine" in made ? made.machine : made;
    this.probe = probeOf(made);
    if (state !== undefined) this.#state = () => state(made);
    else if ("machine" in made && made.state !== undefined) this.#state = () => made.state?.();
  }

  get declared(): AnyMachine | undefined {
    return this.probe?.declared;
  }

  /** The log time at which the next timer is due. */
  get deadline(): number {
    return this.machine.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** The log times of the pending timers, in order. A machine over bytes shows only the first. */
  dueTimes(): readonly number[] {
    const timers = this.probe?.application.timers.sorted(0);
    return timers?.map((timer) => dueTimeOf(timer, 0)) ?? [this.deadline];
  }

  /** Encodes a command of the workload. Throws if the machine can't take it. */
  encode(command: unknown): Asked {
    const { made, probe } = this;
    const bytes: unknown = "machine" in made ? made.encode(command as never) : command;
    if (bytes instanceof Uint8Array) return { command, bytes, problem: probe?.inputProblem };
    throw new TypeError("a command must be a Uint8Array, or the machine must have encode");
  }

  /** Applies a command and returns its result, or lets expire what is due. */
  give(command: Uint8Array | undefined, { index, term, time }: Moment): unknown {
    const at = { index, term, time };
    return command === undefined
      ? this.machine.expire?.(at)
      : this.machine.apply(command.slice(), at);
  }

  /** The state as text; the bytes of a snapshot if the user gives no state. */
  view(): string | Promise<string> {
    if (this.#state !== undefined) return canonical(this.#state());
    const bytes = this.snapshotBytes();
    return bytes instanceof Uint8Array ? canonicalBytes(bytes) : bytes.then(canonicalBytes);
  }

  /** All chunks of a snapshot, joined. Without a promise if the machine returns them without. */
  snapshotBytes(): Uint8Array | Promise<Uint8Array> {
    const chunks = this.machine.snapshot(() => {});
    return Symbol.iterator in chunks ? concatBytes([...chunks].map(needBytes)) : collected(chunks);
  }

  /** The same, but calls `meanwhile` when the machine lets commands go on (machine-1). */
  async snapshotDuring(meanwhile: () => Promise<void>): Promise<Uint8Array> {
    let resumed: Promise<void> | undefined;
    const given = this.machine.snapshot(() => {
      resumed ??= meanwhile();
    });
    const chunks: Uint8Array[] = [];
    for await (const chunk of given) {
      await resumed;
      chunks.push(needBytes(chunk).slice());
    }
    return concatBytes(chunks);
  }
}

async function collected(given: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of given) chunks.push(needBytes(chunk).slice());
  return concatBytes(chunks);
}

/** Callers without a type checker may pass anything. */
export function needBytes(chunk: unknown): Uint8Array {
  if (chunk instanceof Uint8Array) return chunk;
  throw new TypeError(`a chunk must be a Uint8Array, got ${canonical(chunk)}`);
}

/** Sizes of the first chunks; the rest have the last size. */
const CHUNK_SIZES = [1, 5, 64, 4096];

/** Splits a snapshot differently, as a machine must accept chunks of any size. */
export async function* rechunked(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let nth = 0;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; ) {
      const end = at + (CHUNK_SIZES[Math.min(nth++, CHUNK_SIZES.length - 1)] ?? 1);
      yield chunk.subarray(at, end);
      at = end;
    }
  }
}
