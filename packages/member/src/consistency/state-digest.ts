/**
 * Hashes a state in slices, each small enough to hold up commands for a few ms. The same cursor in
 * the same state gives the same slice, also after a restore from a snapshot.
 */

import {
  atOnce,
  encodeChunksFor,
  valueFormat as format,
  Hash,
  noteNames,
  pathOf,
  STATE,
  ValueError,
} from "@holdfast/library";

/** A place in the state: for each object on the way to it, the number of values before. */
export type Cursor = readonly number[];
/** Hashes by what they are of, in words for people: `state.users`. */
export type Marks = ReadonlyMap<string, number>;

export interface Slice {
  readonly marks: Map<string, number>;
  /** Undefined at the end of the state. */
  readonly next: Cursor | undefined;
  /** Why the state can't be stored, if the slice shows that. */
  readonly flaw: string | undefined;
}

/** A value costs 1, an object more, and so do long texts. */
const SLICE_COST = 80_000;
const OBJECT_COST = 3;
const BYTES_PER_COST = 16;
/** A text or byte array of this length ends its slice, and is hashed in steps of this length. */
const STEP_LENGTH = SLICE_COST * BYTES_PER_COST;
/** From this slice of a round on, a shared object is no longer read at each of its places. */
export const SLICES_WITH_REPEATS = 2000;
/** Keeps a cursor small. What is deeper is not compared. */
const DEPTH_MAX = 1000;
/** Properties of the state that have a hash of their own. */
const MARKS_MAX = 16;
/** The labels of recent marks, by property. A small state is hashed after each command. */
const LABELS = new Map<string, string>();

/** An object whose values are being visited. Keys count as values. */
interface Frame {
  readonly object: object;
  readonly tag: number;
  readonly names: readonly string[] | undefined;
  /** The entries of a map or the values of a set, and the entry whose key was the last value. */
  readonly items: Iterator<unknown> | undefined;
  readonly isMap: boolean;
  entry: readonly unknown[] | undefined;
  readonly length: number;
  at: number;
}

/** Hashes one slice in a single step. */
export function digestSlice(state: object, from: Cursor): Slice {
  return atOnce(new SliceReader().read(state, from, 0));
}

/** Adds the first slice to `marks`. Undefined unless it is the whole state, in a single step. */
export function digestSmall(state: object, marks: Map<string, number>): Marks | undefined {
  try {
    return new Walk(state, []).whole(marks);
  } catch {
    // A getter or a proxy has thrown.
    return marks;
  }
}

/**
 * Hashes one slice after the other. Finding a cursor takes time in proportion to the collections
 * that it is in, so the reader keeps its place for as long as the state doesn't change.
 */
export class SliceReader {
  /** By state, so that it doesn't keep one in memory that has been replaced. */
  readonly #places = new WeakMap<object, { frames: Frame[]; cursor: string; changes: number }>();
  /** The slices since the beginning of the state. */
  #count = 0;
  /** Objects that have been read to their end, among those in which a slice has begun. */
  #finished = new WeakSet<object>();

  /** Yields only within a long value. `changes` counts whatever may have changed the state. */
  *read(state: object, from: Cursor, changes: number): Generator<void, Slice> {
    const place = this.#places.get(state);
    this.#places.delete(state);
    const goesOn = place?.changes === changes && place.cursor === from.join();
    const frames = goesOn ? place.frames : [];
    const walk = new Walk(state, frames);
    try {
      if (goesOn) walk.resume();
      else walk.seek(from);
      const before = [...frames];
      const { marks, next, flaw } = yield* walk.slice();
      if (from.length === 0) this.#beginRound();
      if (next === undefined) return { marks, next, flaw };
      this.#places.set(state, { frames, cursor: next.join(), changes });
      return { marks, next: this.#skipRepeat(next, before, frames), flaw };
    } catch {
      // A getter or a proxy has thrown.
      return { marks: new Map(), next: undefined, flaw: flawIn([state]) };
    }
  }

  #beginRound(): void {
    this.#count = 0;
    this.#finished = new WeakSet();
  }

  /**
   * Objects that share objects can have more places than a round could ever visit. So a very long
   * round goes on after an object that it has already read.
   */
  #skipRepeat(next: Cursor, before: readonly Frame[], after: readonly Frame[]): Cursor {
    if (++this.#count < SLICES_WITH_REPEATS) return next;
    for (const [depth, frame] of before.entries())
      if (after[depth] !== frame) this.#finished.add(frame.object);
    const depth = after.findIndex(({ object }) => this.#finished.has(object));
    const parent = after[depth - 1];
    return parent === undefined ? next : [...next.slice(0, depth - 1), parent.at];
  }
}

class Walk {
  readonly #state: object;
  readonly #frames: Frame[];
  readonly #hashes = new Map<string, Hash>();
  #hash = new Hash();
  #cost = 0;
  #flaw: string | undefined;
  /** The value that was visited last, if it is too long to be hashed in one step. */
  #long: string | Uint8Array | undefined;

  constructor(state: object, frames: Frame[]) {
    this.#state = state;
    this.#frames = frames;
    this.#hashes.set("state", this.#hash);
  }

  *slice(): Generator<void, Slice> {
    const frames = this.#frames;
    yield* this.#hashLong();
    this.#visitValues();
    yield* this.#hashLong();
    const marks = new Map(Array.from(this.#hashes, ([name, { value }]) => [name, value]));
    const places = frames.map(({ at }, depth) => (depth < frames.length - 1 ? at - 1 : at));
    return { marks, next: places.length === 0 ? undefined : places, flaw: this.#flaw };
  }

  whole(marks: Map<string, number>): Marks | undefined {
    this.#visit(this.#state);
    this.#visitValues();
    if (this.#long !== undefined || this.#frames.length > 0) return undefined;
    for (const [name, { value }] of this.#hashes) marks.set(name, value);
    return marks;
  }

  /** The state may have changed since the cursor was made. Then this stops as near as it gets. */
  seek(cursor: Cursor): void {
    this.#visit(this.#state);
    for (const [depth, place] of cursor.entries()) {
      const frame = this.#frames[depth];
      if (frame === undefined) return;
      skip(frame, Math.min(place, frame.length));
      if (frame.at === frame.length || depth === cursor.length - 1) return;
      this.#visit(this.#next(frame));
    }
  }

  /** Hashes what `seek` would have hashed on its way to the frames. */
  resume(): void {
    for (const frame of this.#frames) {
      this.#hash.word(frame.tag).word(frame.length);
      const name = frame === this.#frames.at(-1) ? undefined : frame.names?.[frame.at - 1];
      if (name !== undefined) this.#name(frame.object, name);
    }
  }

  #visitValues(): void {
    const frames = this.#frames;
    this.#cost = 0;
    for (let top = frames.at(-1); top !== undefined; top = frames[frames.length - 1]) {
      if (top.at >= top.length) frames.pop();
      else if (this.#cost >= SLICE_COST) break;
      else this.#visit(this.#next(top));
    }
  }

  *#hashLong(): Generator<void, void> {
    if (this.#long !== undefined) yield* this.#hash.inSteps(this.#long, STEP_LENGTH);
    this.#long = undefined;
  }

  #next(frame: Frame): unknown {
    const { object, names, items, isMap } = frame;
    const at = frame.at++;
    if (isMap && at % 2 === 0) frame.entry = items?.next().value;
    if (isMap) return frame.entry?.[at % 2];
    if (items !== undefined) return items.next().value;
    if (names === undefined) return (object as readonly unknown[])[at];
    const name = names[at] as string;
    const value: unknown = (object as Record<string, unknown>)[name];
    this.#name(object, name);
    return value;
  }

  #name(object: object, name: string): void {
    if (object === this.#state) this.#mark(name);
    this.#cost += name.length / BYTES_PER_COST;
    this.#hash.text(name);
  }

  /** What follows belongs to this property of the state. */
  #mark(name: string): void {
    const isNamed = this.#hashes.size <= MARKS_MAX;
    const label = isNamed ? (LABELS.get(name) ?? labelOf(name)) : "state";
    this.#hash = this.#hashes.get(label) ?? new Hash();
    this.#hashes.set(label, this.#hash);
  }

  #visit(value: unknown): void {
    this.#cost++;
    if (typeof value === "string") this.#text(value);
    else if (typeof value === "number") this.#hash.number(value);
    else if (typeof value === "bigint") this.#text(`${value}n`);
    else if (format.CONSTANTS.includes(value)) this.#hash.word(format.CONSTANTS.indexOf(value) - 8);
    else if (typeof value === "object") this.#object(value as object);
    else this.#odd(value);
  }

  #text(text: string): void {
    this.#cost += text.length / BYTES_PER_COST;
    if (text.length > STEP_LENGTH) this.#long = text;
    else this.#hash.text(text);
  }

  #bytes(bytes: Uint8Array): void {
    this.#cost += bytes.length / BYTES_PER_COST;
    if (bytes.length > STEP_LENGTH) this.#long = bytes;
    else this.#hash.bytes(bytes);
  }

  #object(object: object): void {
    this.#cost += OBJECT_COST;
    const tag = format.tagOf(object) ?? (format.inheritsData(object) ? format.OBJECT : undefined);
    this.#hash.word(tag ?? 0);
    if (tag === undefined) this.#odd(object);
    else if (tag === format.DATE) this.#hash.number(format.timeOf(object));
    else if (tag === format.BYTES) this.#bytes(object as Uint8Array);
    else this.#enter(frameOf(object, tag));
  }

  #enter(frame: Frame): void {
    const frames = this.#frames;
    this.#hash.word(frame.length);
    // A cycle leads ever deeper, so looking at some depths is enough.
    if (frames.length % 16 === 15 && frames.some(({ object }) => object === frame.object)) {
      this.#flaw = flawIn([this.#state]);
      frames.length = 0;
    } else if (frames.length < DEPTH_MAX) frames.push(frame);
  }

  #odd(value: unknown): void {
    this.#flaw ??= flawIn([...this.#frames.map(({ object }) => object), value]);
  }
}

function labelOf(name: string): string {
  const label = pathOf("state", [{ [name]: 0 }, 0]);
  if (LABELS.size > 4 * MARKS_MAX) LABELS.clear();
  // A name that its label has shortened may be of any size.
  if (name.length < label.length) LABELS.set(name, label);
  return label;
}

function frameOf(object: object, tag: number): Frame {
  let names: string[] | undefined;
  let items: Iterator<unknown> | undefined;
  const isMap = tag === format.MAP;
  let length: number;
  if (isMap || tag === format.SET) {
    const collection = object as ReadonlyMap<unknown, unknown>;
    items = isMap ? collection.entries() : collection.values();
    length = (isMap ? 2 : 1) * collection.size;
  } else if (tag === format.ARRAY && !isSparse(object as readonly unknown[])) {
    length = (object as readonly unknown[]).length;
  } else {
    names = Object.keys(object);
    noteNames(object, names);
    length = names.length;
  }
  return { object, tag, names, items, isMap, entry: undefined, length, at: 0 };
}

/** One assignment can give an array billions of holes, and an empty one may serve as a table. */
function isSparse(array: readonly unknown[]): boolean {
  return array.length === 0 || (array.length > 1000 && !(array.length >>> 1 in array));
}

function skip(frame: Frame, count: number): void {
  const { items, isMap } = frame;
  frame.at = count;
  if (items === undefined) return;
  for (let left = isMap ? Math.floor(count / 2) : count; left > 0; left--) items.next();
  if (isMap && count % 2 === 1) frame.entry = items.next().value;
}

/** What the codec says about the last of `values`, each of which contains the next one. */
function flawIn(values: readonly unknown[]): string | undefined {
  try {
    for (const _chunk of encodeChunksFor(values.at(-1), STATE)) {
      // Only the error matters.
    }
    return undefined;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return `${pathOf("state", values)}${error.message.slice(STATE.root.length)}`;
  }
}
