/**
 * Several state machines on one log. Each command names the machine that it is for, and a snapshot
 * has the states of all of them.
 */

import { ConfigError, EMPTY } from "@holdfast/raft";
import type { Machine, Moment, ResultCodec } from "../basics/machine.ts";
import { startsWith } from "../bytes/byte-arrays.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { MachineVersionError } from "../errors.ts";
import type { PackingMachine, Piece } from "../store/packs/pack.ts";
import { chunkOf, END, SectionReader } from "../store/snapshots/sections.ts";
import type { MachineHooks, PartHook } from "./machine-hooks.ts";
import { takesViews } from "./restore-machine.ts";

/** One of several state machines on a log. */
export interface VersionedMachine<R>
  extends Pick<Machine<R>, "apply" | "snapshot" | "deadline" | "expire" | "results"> {
  /** Version of its snapshots, a whole number. Raise it when older code can't read new ones. */
  readonly version: number;
  /**
   * Like `restore` of a single machine. `version` is that of the code that took the snapshot, and
   * never higher than the machine's.
   */
  restore(chunks: AsyncIterable<Uint8Array>, at: Moment, version: number): void | Promise<void>;
}

/** A machine whose snapshots stay readable by older code until the log says otherwise. */
export interface EvolvingMachine<R> extends VersionedMachine<R>, Pick<MachineHooks, PartHook> {
  /** The version of the snapshot that it would take now, at most `version`. */
  readonly savedVersion?: number | undefined;
  /** Snapshots lack it while it has no `savedVersion`. */
  readonly isOptional?: boolean;
  /** What to do about a snapshot of this higher version. Default: general advice. */
  remedyFor?(version: number): string | undefined;
}

type Machines = Readonly<Record<string, VersionedMachine<unknown>>>;
type ResultOf<M extends Machines> = M[keyof M] extends VersionedMachine<infer R> ? R : never;

/** Several state machines as one. Created by {@link combineMachines}. */
export interface CombinedMachine<Name, R> extends Machine<R> {
  /** The bytes to propose, so that the machine called `name` gets `command`. */
  command(name: Name, command: Uint8Array): Uint8Array;
}

/**
 * Combines state machines, for example `{ orders, store }`. Their names are in the log and in
 * snapshots, so don't change them. Throws `ConfigError` if a name or a machine can't be used.
 */
export function combineMachines<M extends Machines>(
  machines: M,
): CombinedMachine<keyof M, ResultOf<M>> {
  const combination = new Combination(Object.entries(machines).map(partOf));
  return combination as CombinedMachine<keyof M, ResultOf<M>>;
}

/** The states in a snapshot of combined machines. What isn't read of one is skipped. */
export async function* statesIn(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<{
  readonly name: string;
  readonly version: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The number of bytes of the snapshot up to the end of the chunk that was read last. */
  readonly position: () => number;
}> {
  const reader = new SectionReader(snapshot);
  for (const [name, version] of await readTable(reader)) {
    const chunks = reader.stream();
    yield { name, version, chunks, position: () => reader.position };
    for await (const _chunk of chunks);
  }
}

/** A state as {@link statesIn} yields it, in memory. */
export interface SavedState {
  readonly name: string;
  readonly version: number;
  readonly chunks: Iterable<Uint8Array>;
}

/** The snapshot of combined machines that has these states. */
export function* joinStates(states: readonly SavedState[]): Generator<Uint8Array, void> {
  yield tableOf(states.map(({ name, version }) => ({ part: { prefix: prefixOf(name) }, version })));
  for (const { chunks } of states) {
    for (const chunk of chunks) yield* chunkOf(chunk);
    yield END;
  }
}

/** A command of combined machines, as the name of its machine and the bytes for that one. */
export function splitCommand(bytes: Uint8Array): readonly [name: string, command: Uint8Array] {
  const reader = new ByteReader(bytes);
  const name = reader.ascii(reader.byte());
  return [name, bytes.subarray(1 + name.length)];
}

/** The opposite of {@link splitCommand}. */
export function joinCommand(name: string, command: Uint8Array): Uint8Array {
  return withPrefix({ prefix: prefixOf(name) }, command, COMMANDS);
}

interface Part {
  readonly name: string;
  readonly machine: EvolvingMachine<unknown>;
  /** The start of its commands: the length of its name, and the name. */
  readonly prefix: Uint8Array;
}

const NAME = /^[a-z][a-z0-9-]{0,30}$/;

function partOf([name, machine]: readonly [string, VersionedMachine<unknown>]): Part {
  const field = `machines.${name}`;
  if (!NAME.test(name)) {
    throw new ConfigError(field, "its name must have 1 to 31 small letters, digits and hyphens");
  }
  if (!Number.isSafeInteger(machine.version) || machine.version < 0) {
    throw new ConfigError(`${field}.version`, `must be a whole number, got ${machine.version}`);
  }
  if ("position" in machine) {
    throw new ConfigError(field, "keeps its state itself, so it can't share a log");
  }
  return { name, machine, prefix: prefixOf(name) };
}

function prefixOf(name: string): Uint8Array {
  const writer = new ByteWriter(32);
  writer.byte(name.length);
  writer.ascii(name);
  return writer.take();
}

/** Short outputs share blocks of memory, because allocating costs more than copying. */
interface Pool {
  readonly bytesMax: number;
  readonly writer: ByteWriter;
}

const COMMANDS: Pool = { bytesMax: 2 << 10, writer: new ByteWriter(16 << 10) };
/** Small blocks: the last result of an idle session keeps its block in memory. */
const RESULTS: Pool = { bytesMax: 128, writer: new ByteWriter(1 << 10) };

/** What a snapshot of combined machines starts with. */
const MAGIC = "HFMACHS1";

class Combination implements CombinedMachine<string, unknown> {
  /** Undefined unless each machine can keep its results. */
  readonly results: ResultCodec<unknown> | undefined;
  /** Undefined unless a machine has packs. */
  readonly saveWithPacks: PackingMachine["saveWithPacks"];
  readonly restoresFromViews: boolean;
  readonly #parts: readonly Part[];
  /** The machine that has applied the last command. Results are encoded before the next one. */
  #last: Part | undefined;

  constructor(parts: readonly Part[]) {
    this.#parts = parts;
    this.restoresFromViews = parts.some(({ machine }) => takesViews(machine));
    if (parts.some(({ machine }) => machine.saveWithPacks !== undefined)) {
      this.saveWithPacks = (resume, files) =>
        this.#save(
          resume,
          (one, release) => one.saveWithPacks?.(release, files) ?? one.snapshot(release),
        );
    }
    if (parts.some(({ machine }) => machine.results === undefined)) return;
    this.results = {
      encode: (result) => this.#keep(result),
      decode: (bytes) => {
        const { machine, prefix } = this.#partOf(bytes);
        return machine.results?.decode(bytes.subarray(prefix.length));
      },
    };
  }

  command(name: string, command: Uint8Array): Uint8Array {
    const part = this.#parts.find((one) => one.name === name);
    if (part === undefined) throw new ConfigError(`machines.${name}`, "doesn't exist");
    return withPrefix(part, command, COMMANDS);
  }

  apply(command: Uint8Array, at: Moment): unknown {
    const part = this.#partOf(command);
    this.#last = part;
    return part.machine.apply(command.subarray(part.prefix.length), at);
  }

  #keep(result: unknown): Uint8Array | undefined {
    const part = this.#last;
    const kept = part?.machine.results?.encode(result);
    return part === undefined || kept === undefined ? undefined : withPrefix(part, kept, RESULTS);
  }

  /** The machine that these bytes are for. Throws `MachineVersionError`. */
  #partOf(bytes: Uint8Array): Part {
    for (const part of this.#parts) if (startsWith(bytes, part.prefix)) return part;
    const [name] = splitCommand(bytes);
    const whose = NAME.test(name) ? `machine ${name}` : "a single machine";
    throw new MachineVersionError(`A command is for ${whose}, which this member doesn't have`);
  }

  get deadline(): number {
    let first = Number.POSITIVE_INFINITY;
    for (const { machine } of this.#parts) first = Math.min(first, machine.deadline ?? first);
    return first;
  }

  get isWatched(): boolean {
    for (const { machine } of this.#parts) if (machine.isWatched === true) return true;
    return false;
  }

  async expire(at: Moment): Promise<void> {
    for (const { machine } of this.#parts) {
      if (at.time >= (machine.deadline ?? Number.POSITIVE_INFINITY)) await machine.expire?.(at);
    }
  }

  skip(raise: (counter: number) => number, at: Moment, unconfirmed: number): void {
    for (const { machine } of this.#parts) machine.skip?.(raise, at, unconfirmed);
  }

  snapshot(resume: () => void): AsyncGenerator<Uint8Array> {
    return this.#save(resume, (machine, release) => machine.snapshot(release));
  }

  async *#save<T extends Piece>(
    resume: () => void,
    read: (machine: Part["machine"], release: () => void) => Iterable<T> | AsyncIterable<T>,
  ): AsyncGenerator<T | Uint8Array> {
    const parts = this.#parts.filter(
      ({ machine }) => machine.savedVersion !== undefined || !machine.isOptional,
    );
    /** The machines that must not be given commands yet. */
    const held = new Set(parts);
    const states = parts.map((part) => {
      const release = (): void => {
        if (held.delete(part) && held.size === 0) resume();
      };
      const version = part.machine.savedVersion ?? part.machine.version;
      const chunks = readAll(() => read(part.machine, release), release);
      return { part, version, chunks, first: chunks.next() };
    });
    try {
      // Machines that call `resume` early do so before their first chunk. Read the others first.
      await Promise.all(states.map(({ first }) => first));
      states.sort((a, b) => Number(held.has(b.part)) - Number(held.has(a.part)));
      yield tableOf(states);
      for (const { first, chunks } of states) {
        yield* chunkOf((await first).value ?? EMPTY);
        for await (const chunk of chunks) yield* chunkOf(chunk);
        yield END;
      }
    } finally {
      for (const { chunks } of states) await chunks.return(undefined);
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>, at: Moment): Promise<void> {
    const reader = new SectionReader(chunks);
    const versions = await readTable(reader);
    for (const { name, machine } of this.#parts) {
      const isLacking = !versions.has(name) && !machine.isOptional;
      if (isLacking) refuse(`lacks machine ${name}, which this member has`);
    }
    const found = [...versions].map(([name, version]) => {
      const machine = this.#parts.find((part) => part.name === name)?.machine;
      if (machine === undefined) refuse(`has machine ${name}, which this member doesn't have`);
      const own = machine.version;
      if (version > own)
        refuse(
          `has version ${version} of machine ${name}, this member has ${own}`,
          own === 0,
          machine.remedyFor?.(version),
        );
      return { machine, version };
    });
    for (const { machine, version } of found) {
      const mayKeep = this.restoresFromViews && !takesViews(machine);
      const state = mayKeep ? copiesOf(reader.stream()) : reader.stream();
      // Without `return`, so that a machine may stop reading before the end.
      const open = { [Symbol.asyncIterator]: () => ({ next: () => state.next() }) };
      await machine.restore(open, at, version);
      for await (const _chunk of state) {
        // It didn't need this.
      }
    }
  }
}

async function* copiesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of chunks) yield chunk.slice();
}

function withPrefix({ prefix }: Pick<Part, "prefix">, bytes: Uint8Array, pool: Pool): Uint8Array {
  const length = prefix.length + bytes.length;
  const writer = length <= pool.bytesMax ? pool.writer : new ByteWriter(length);
  writer.reserve(length);
  writer.raw(prefix);
  writer.raw(bytes);
  return writer.take();
}

/** Calls `release` once the whole state has been read, if the machine hasn't done so before. */
async function* readAll<T>(
  read: () => Iterable<T> | AsyncIterable<T>,
  release: () => void,
): AsyncGenerator<T, void, undefined> {
  yield* read();
  release();
}

function tableOf(
  parts: readonly { readonly part: Pick<Part, "prefix">; readonly version: number }[],
): Uint8Array {
  const rows = new ByteWriter(64);
  rows.count(parts.length);
  for (const { part, version } of parts) {
    rows.raw(part.prefix);
    rows.count(version);
  }
  const writer = new ByteWriter(64);
  writer.ascii(MAGIC);
  writer.u32(rows.length);
  writer.raw(rows.view());
  return writer.take();
}

/** Names and versions, in the order of the states that follow. */
async function readTable(chunks: SectionReader): Promise<ReadonlyMap<string, number>> {
  const head = new ByteReader(await chunks.take(MAGIC.length + 4));
  if (head.ascii(MAGIC.length) !== MAGIC) {
    refuse("is of a single machine, this member has several");
  }
  const rows = new ByteReader(await chunks.take(head.u32()));
  return new Map(rows.list(() => [rows.ascii(rows.byte()), rows.count()]));
}

function refuse(why: string, isMissing?: boolean, remedy?: string): never {
  throw new MachineVersionError(`A snapshot ${why}`, isMissing, remedy);
}
