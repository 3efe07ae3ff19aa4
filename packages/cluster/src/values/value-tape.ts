/**
 * Records the parts of a state, so that it can change again before it is encoded. Strings are
 * immutable and need no copy, and shared objects can be found later, by their identity. So the tape
 * repeats small shared objects, and the replay leaves the repetitions out.
 *
 * The replay also looks for getters and hidden properties, which takes longer than all the reading.
 * It sees the objects as they are then, so it misses one that a command has removed meanwhile.
 *
 * A leaf takes one slot. An object is followed by its tag, unless that is `OBJECT`, its content
 * and its values.
 */

import { Numbering } from "./numbering.ts";
import { type Flaw, flawOf, hiddenIn } from "./properties.ts";
import { type Purpose, pathOf, ValueError } from "./value-errors.ts";
import * as format from "./value-format.ts";
import { type Content, isEntered, isPrimitive, type Sink } from "./value-walker.ts";
import type { ValueWriter } from "./value-writer.ts";
import { noteNames } from "./wide-objects.ts";

/** Sizes are counted in slots, those of names and bytes too. */
const SLOT_BYTES = 8;
/** What an array of bytes takes besides them. */
const VIEW_BYTES = 200;
/** Recording this many takes one or two milliseconds. */
const TURN_SLOTS = 1 << 15;
/** Pages double in size, up to one that V8 doesn't move when it collects garbage. */
const PAGE_SLOTS_MIN = 1 << 6;
const PAGE_SLOTS_MAX = 1 << 15;
/** An object of this size is never repeated. */
const LARGE_SLOTS = 128;
/** Nor is one in this many of the others, which soon catches those that are often shared. */
const SAMPLE = 127;
/** An object with more levels isn't taken as a record. That also leaves cycles to the walker. */
const RECORD_DEPTH_MAX = 4;
const SHAPES = 64;
/** An object with this many keys is wide: searching it for hidden properties takes milliseconds. */
const WIDE_NAMES = 10_000;

/** An object that is being replayed. */
interface Open {
  readonly object: object;
  readonly names: readonly string[] | undefined;
  readonly length: number;
  /** False for a repetition, and for the objects in it. */
  readonly isKept: boolean;
  readonly isUnchecked: boolean;
  /** The next of its values; negative before the properties. */
  at: number;
}

export class Tape implements Sink {
  /** Slots that have been recorded. */
  size = 0;
  readonly checksProperties = true;
  readonly #purpose: Purpose;
  /** It records on the last page, and replays the first. */
  #last: unknown[] = pageOf(PAGE_SLOTS_MIN);
  #lastAt = 0;
  readonly #pages: unknown[][] = [this.#last];
  #firstAt = 0;
  #replayed = 0;
  #fullAt = TURN_SLOTS;
  readonly #unrepeated = new Numbering<object>();
  #untilSample = SAMPLE;
  /** The object in the current record that is chosen not to be repeated. */
  #sampled: object | undefined;
  /** Recent lists of names, so that objects of one shape share theirs. */
  readonly #shapes = new Array<readonly string[]>(SHAPES).fill([]);
  /** The names of the last object at each place in a record. */
  readonly #guesses = new Array<readonly string[]>(LARGE_SLOTS + 1).fill([]);
  /** False while plain objects inherit an enumerable property, which could pass for their own. */
  #takesRecords = inheritsNothing();
  readonly #open: Open[] = [];
  /** The paths from the root to the wide objects that are still unchecked. */
  readonly #wide: (readonly Open[])[] = [];

  constructor(purpose: Purpose) {
    this.#purpose = purpose;
  }

  get isFull(): boolean {
    return this.size >= this.#fullAt;
  }

  /** Lets it record for another turn. */
  extend(): void {
    this.#fullAt = this.size + TURN_SLOTS;
    this.#takesRecords = inheritsNothing();
  }

  leaf(value: unknown): void {
    if (this.#lastAt === this.#last.length) this.#addPage();
    this.#last[this.#lastAt++] = value;
    this.size++;
  }

  /** The head has the names. */
  name(): void {}

  enter(object: object): boolean {
    const isNew = this.#unrepeated.numberOf(object) === undefined;
    this.leaf(object);
    if (!isNew) this.head(format.REFERENCE, 0);
    return isNew;
  }

  head(tag: number, content: Content): void {
    if (tag !== format.OBJECT) this.leaf(tag);
    if (typeof content === "number") this.leaf(content);
    else if (tag === format.BYTES) this.leaf(new Uint8Array(content as Uint8Array));
    else this.leaf(this.#shared(content as readonly string[]));
    this.size += slotsOf(tag, content);
  }

  leave(object: object, start: number): void {
    if (this.size - start < LARGE_SLOTS && --this.#untilSample > 0) return;
    this.#untilSample = SAMPLE;
    this.#unrepeated.add(object);
  }

  /**
   * Records a small tree of plain objects, arrays and dates as the walker would, but several times
   * as fast. Commands wait for the recording, and a large state consists mostly of such records.
   */
  record(object: unknown): boolean {
    const start = this.size;
    const at = this.#lastAt;
    // A record that is given up is taken back, so it must not begin a new page.
    if (at + 2 * LARGE_SLOTS > this.#last.length || !this.#takesRecords) return false;
    this.#sampled = undefined;
    if (!this.#recordValue(object, RECORD_DEPTH_MAX, start + LARGE_SLOTS)) {
      this.size = start;
      this.#lastAt = at;
      return false;
    }
    if (this.#sampled !== undefined) this.#unrepeated.add(this.#sampled);
    return true;
  }

  /** False if the value has more than `levels`, or if the tape would grow beyond the size `end`. */
  #recordValue(value: unknown, levels: number, end: number): boolean {
    if (levels === 0 || this.size >= end || !isEntered(value)) return false;
    if (!this.enter(value)) return true;
    if (--this.#untilSample <= 0) {
      this.#untilSample = SAMPLE;
      this.#sampled = value;
    }
    const tag = format.tagOf(value);
    if (Array.isArray(value)) return tag === format.ARRAY && this.#recordItems(value, levels, end);
    if (tag === format.OBJECT) return this.#recordProperties(value, levels, end);
    if (tag === format.DATE) this.head(tag, format.timeOf(value));
    return tag === format.DATE;
  }

  #recordItems(array: readonly unknown[], levels: number, end: number): boolean {
    const { length } = array;
    if (this.size + length > end || Object.values(array).length !== length) return false;
    this.head(format.ARRAY, length);
    for (let at = 0; at < length; at++) {
      const item = array[at];
      // It may be a hole, for which a named property has made up in the count.
      if (item === undefined) return false;
      if (isPrimitive(item)) this.leaf(item);
      else if (!this.#recordValue(item, levels - 1, end - (length - at))) return false;
    }
    return true;
  }

  /** A record usually has the names of the last one. They are listed only if they differ. */
  #recordProperties(object: object, levels: number, end: number): boolean {
    const namesAt = this.#lastAt;
    const place = end - this.size;
    const guess = this.#guesses[place] as readonly string[];
    let count = 0;
    let isGuessed = true;
    this.leaf(guess);
    // V8 reads properties fastest in this kind of loop.
    for (const name in object) {
      if (name !== guess[count++]) isGuessed = false;
      if (++this.size >= end) return false;
      const value = (object as Record<string, unknown>)[name];
      if (isPrimitive(value)) this.leaf(value);
      else if (!this.#recordValue(value, levels - 1, end)) return false;
    }
    const names = isGuessed && count === guess.length ? guess : this.#shared(Object.keys(object));
    this.#guesses[place] = names;
    this.#last[namesAt] = names;
    noteNames(object, names);
    return names.length === count;
  }

  /**
   * Hands the oldest parts on until at most `bytesMax` are left. False if `sink` is full first.
   * Throws `ValueError`.
   */
  replay(sink: ValueWriter, bytesMax: number): boolean {
    const open = this.#open;
    const end = this.size - bytesMax / SLOT_BYTES;
    for (;;) {
      const top = open.length === 0 ? undefined : open[open.length - 1];
      if (top !== undefined && top.at === top.length) {
        open.pop();
        if (top.isKept) sink.leave(top.object);
      } else if (this.#replayed >= end) return true;
      else if (sink.isFull) return false;
      else this.#replayValue(sink, top);
    }
  }

  /**
   * Checks one of the wide objects that have been replayed; false if none is left. That blocks for
   * longer than reading it, so it is left until the commands that waited for the reading are done.
   * Throws `ValueError`.
   */
  checkWide(): boolean {
    const open = this.#wide.shift();
    const wide = open?.at(-1);
    if (wide !== undefined) this.#check(hiddenIn(wide.object, wide.names ?? []), open);
    return wide !== undefined;
  }

  #replayValue(sink: ValueWriter, top: Open | undefined): void {
    const isKept = top?.isKept ?? true;
    const at = top === undefined ? 0 : top.at++;
    if (isKept && top?.names !== undefined && at >= 0) {
      const name = top.names[at] as string;
      if (top.isUnchecked) this.#check(flawOf(top.object, name));
      sink.name(name);
    }
    const value = this.#take();
    if (isEntered(value)) this.#replayHead(sink, value, isKept && sink.enter(value));
    else if (isKept) sink.leaf(value);
  }

  #replayHead(sink: ValueWriter, object: object, isKept: boolean): void {
    const first = this.#take();
    const tag = typeof first === "number" ? first : format.OBJECT;
    const content = (tag === format.OBJECT ? first : this.#take()) as Content;
    this.#replayed += slotsOf(tag, content);
    if (isKept) sink.head(tag, content);
    const names = Array.isArray(content) ? content : undefined;
    const length = names?.length ?? valuesOf(tag, content);
    const [isUnchecked, at] = [isKept && tag === format.OBJECT, tag === format.IRREGULAR ? -2 : 0];
    this.#open.push({ object, names, length, isKept, isUnchecked, at });
    if (isUnchecked) this.#checkHidden(object, names ?? []);
  }

  #checkHidden(object: object, names: readonly string[]): void {
    if (names.length < WIDE_NAMES) this.#check(hiddenIn(object, names));
    else this.#wide.push([...this.#open]);
  }

  /** Throws for a flaw of the innermost open object. */
  #check(flaw: Flaw | undefined, open: readonly Open[] = this.#open): void {
    if (flaw === undefined) return;
    const [what, remedy, place = ""] = flaw;
    const { root, refusal } = this.#purpose;
    const objects = open.map(({ object }) => object);
    throw new ValueError(pathOf(root, objects) + place, `${what} ${refusal}; ${remedy}`);
  }

  #take(): unknown {
    if (this.#firstAt === this.#pages[0]?.length) {
      this.#pages.shift();
      this.#firstAt = 0;
    }
    const page = this.#pages[0] as unknown[];
    const item = page[this.#firstAt];
    // A page of large copies would otherwise exceed any limit.
    page[this.#firstAt++] = undefined;
    this.#replayed++;
    return item;
  }

  #shared(names: readonly string[]): readonly string[] {
    const place = (names.length + 8 * (names[0]?.length ?? 0)) % SHAPES;
    const recent = this.#shapes[place] as readonly string[];
    let isSame = recent.length === names.length;
    for (let at = 0; isSame && at < names.length; at++) isSame = recent[at] === names[at];
    if (isSame) return recent;
    this.#shapes[place] = names;
    return names;
  }

  #addPage(): void {
    this.#last = pageOf(Math.min(2 * this.#lastAt, PAGE_SLOTS_MAX));
    this.#lastAt = 0;
    this.#pages.push(this.#last);
  }
}

function inheritsNothing(): boolean {
  return Object.keys(Object.prototype).length === 0;
}

function pageOf(slots: number): unknown[] {
  const page = new Array<unknown>(slots);
  // Otherwise it begins as an array of numbers, and each store must allow for both kinds.
  page[0] = null;
  return page;
}

/** The memory of a content, besides its slot. */
function slotsOf(tag: number, content: Content): number {
  if (typeof content === "number") return 0;
  if (tag !== format.BYTES) return content.length;
  return Math.ceil((VIEW_BYTES + content.length) / SLOT_BYTES);
}

/** How many values follow the head of an object without names. */
function valuesOf(tag: number, content: Content): number {
  if (tag === format.MAP) return 2 * (content as number);
  return tag === format.ARRAY || tag === format.SET ? (content as number) : 0;
}
