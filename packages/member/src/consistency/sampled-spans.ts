/**
 * The part of the record of answers that covers the commands since the last hash of the whole state
 * (application-19). Under traffic there is rarely time for that hash, so each command adds the
 * items that it names to a running hash. A replay arrives at the same running hash only if it runs
 * the same commands, but it may begin at a snapshot or go on from a saved state. So the commands
 * are divided into spans, each with its own hash, and a new span begins whenever the state is
 * stored. A replay compares the spans that it has run from their first entry to their last.
 */

import type { ApplicationMachine } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import { type ByteReader, type ByteWriter, crc32 } from "@holdfast/replica";
import { type Key, keysIn, NamedItems } from "./named-items.ts";

export interface Span {
  /** The version of the machine that has run the commands. */
  readonly version: number;
  readonly first: Index;
  last: Index;
  hash: number;
}

const FORMAT = 1;
/** An older span matters only if all attempts to store the state have failed since. */
const SPANS_KEPT = 8;

export class SampledSpans {
  /** The spans of the earlier process, with which the replay is compared. */
  expected: readonly Span[] = [];
  readonly #application: ApplicationMachine;
  #spans: Span[] = [];
  #items = new NamedItems();
  #keys: readonly Key[] = [];
  #isCut = false;
  /** The last command, while its items are not hashed yet. */
  #pending: { readonly index: Index; readonly state: ApplicationMachine["current"] } | undefined;

  constructor(application: ApplicationMachine) {
    this.#application = application;
  }

  /** A command is about to run. It may change its input, so the keys are taken now. */
  noteInput(input: unknown): void {
    if (this.#pending) this.#settle();
    if (this.#application.current.version.isPlain) this.#keys = keysIn(input);
  }

  /**
   * That command has run, as part of this entry. If the whole state is hashed before the next
   * command, its items are not needed. So they are hashed as late as possible.
   */
  add(index: Index): void {
    const { current, newest } = this.#application;
    // A machine with its own `snapshot` may restore an equal state in another shape.
    if (!current.version.isPlain) return;
    this.#pending = { index, state: current };
    // An upgrade changes the state without a command.
    if (current.version !== newest) this.#settle();
  }

  /** The present state is being stored, so a replay may begin with the next entry. */
  cut(): void {
    this.#settle();
    this.#isCut = true;
  }

  /** The whole state has been hashed or replaced, so the commands so far need no span. */
  clear(): void {
    this.#spans = [];
    this.#pending = undefined;
  }

  /** Whether an expected span ends with this entry, and has come out differently now. */
  differsAt(index: Index): boolean {
    this.#settle();
    const own = this.#spans.at(-1);
    const expected = this.expected.find(({ last }) => last === index);
    if (own?.last !== index || own.first !== expected?.first) return false;
    return own.version === expected.version && own.hash !== expected.hash;
  }

  /**
   * Version 0.5 overwrites only the record before the spans. So their checksum starts from that
   * record's checksum, `seed`, and spans that an earlier process has left don't count.
   */
  write(writer: ByteWriter, seed: number): void {
    if (this.#pending) this.#settle();
    const from = writer.length;
    writer.count(FORMAT);
    writer.count(this.#spans.length);
    for (const { version, first, last, hash } of this.#spans) {
      for (const field of [version, first, last]) writer.count(field);
      writer.u32(hash);
    }
    writer.u32(writer.crc32(from, seed));
  }

  #settle(): void {
    if (this.#pending === undefined) return;
    const { index, state } = this.#pending;
    this.#pending = undefined;
    const span = this.#spanFor(index, state.version.number);
    this.#items.add(state.value, this.#keys);
    span.last = index;
    span.hash = this.#items.hash.value >>> 0;
  }

  #spanFor(index: Index, version: number): Span {
    const open = this.#spans.at(-1);
    // With timers, an entry runs several commands.
    if (open?.last === index) return open;
    const isFirst = this.#isCut || this.expected.some(({ first }) => first === index);
    if (open?.version === version && !isFirst) return open;
    const span = { version, first: index, last: index, hash: 0 };
    if (this.#spans.push(span) > SPANS_KEPT) this.#spans.shift();
    this.#items = new NamedItems();
    this.#isCut = false;
    return span;
  }
}

/** Reads what `write` has written to `bytes`. A record of version 0.5 has no spans. */
export function readSpans(reader: ByteReader, bytes: Uint8Array, seed: number): readonly Span[] {
  const from = reader.offset;
  if (reader.count() !== FORMAT) return [];
  const spans = reader.list(() => {
    const [version, first, last] = [reader.count(), reader.count(), reader.count()];
    return { version, first, last, hash: reader.u32() };
  });
  const end = reader.offset;
  return reader.u32() === crc32(bytes, seed, from, end) && reader.ok ? spans : [];
}
