/**
 * Records the parts of a state, so that it can change again before it is encoded. Strings are
 * immutable and need no copy, and shared objects can be found later, by their identity. So the tape
 * repeats small shared objects, and the replay leaves the repetitions out.
 *
 * The replay also looks for getters and hidden properties, which takes longer than all the reading.
 * It sees the objects as they are then, so it misses one that a command has removed meanwhile.
 *
 * A leaf takes one slot. An object is followed by its tag, unless that is `OBJECT`, its content
 * and its values. An array has one negative number in place of tag and length.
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
/** In place of the slot after a record. It is beyond any page, so the outer values give up too. */
const GIVEN_UP = 1 << 29;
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
  /** The current record must end before this slot. Each name counts, and so lowers it. */
  #recordEnd = 0;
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
    if (tag !== format.OBJECT && tag !== format.ARRAY) this.leaf(tag);
    if (typeof content === "number") this.leaf(tag === format.ARRAY ? -1 - content : content);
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
    const page = this.#last;
    const start = this.#lastAt;
    // A record that is given up is overwritten, so it must not begin a new page.
    if (start + 2 * LARGE_SLOTS > page.length || !this.#takesRecords) return false;
    this.#sampled = undefined;
    this.#recordEnd = start + LARGE_SLOTS;
    const end = this.#recordValue(object, page, start, RECORD_DEPTH_MAX);
    if (end === GIVEN_UP) return false;
    this.#lastAt = end;
    const nameSlots = start + LARGE_SLOTS - this.#recordEnd;
    this.size += end - start + nameSlots;
    if (this.#sampled !== undefined) this.#unrepeated.add(this.#sampled);
    return true;
  }

  /** Returns the slot after the value. It gives up if that has more than `levels`, or is large. */
  #recordValue(value: unknown, page: unknown[], at: number, levels: number): number {
    if (levels === 0 || at >= this.#recordEnd || !isEntered(value)) return GIVEN_UP;
    page[at] = value;
    if (this.#unrepeated.numberOf(value) !== undefined) return put(page, at, format.REFERENCE, 0);
    if (--this.#untilSample <= 0) {
      this.#untilSample = SAMPLE;
      this.#sampled = value;
    }
    const tag = format.tagOf(value);
    if (Array.isArray(value)) {
      return tag === format.ARRAY ? this.#recordItems(value, page, at, levels) : GIVEN_UP;
    }
    if (tag === format.OBJECT) return this.#recordProperties(value, page, at, levels);
    return tag === format.DATE ? put(page, at, tag, format.timeOf(value)) : GIVEN_UP;
  }

  #recordItems(array: readonly unknown[], page: unknown[], start: number, levels: number): number {
    const { length } = array;
    if (start + length > this.#recordEnd || Object.keys(array).length !== length) return GIVEN_UP;
    page[start + 1] = -1 - length;
    let at = start + 2;
    for (let nth = 0; nth < length; nth++) {
      const item = array[nth];
      // It may be a hole, for which a named property has made up in the count.
      if (item === undefined || at >= this.#recordEnd) return GIVEN_UP;
      if (isPrimitive(item)) page[at++] = item;
      else at = this.#recordValue(item, page, at, levels - 1);
    }
    return at;
  }

  /** A record usually has the names of the last one. They are listed only if they differ. */
  #recordProperties(object: object, page: unknown[], start: number, levels: number): number {
    const place = this.#recordEnd - start;
    const guess = this.#guesses[place] as readonly string[];
    let at = start + 2;
    let count = 0;
    let isGuessed = true;
    // V8 reads properties fastest in this kind of loop.
    for (const name in object) {
      if (name !== guess[count++]) isGuessed = false;
      if (at >= --this.#recordEnd) return GIVEN_UP;
      const value = (object as Record<string, unknown>)[name];
      if (isPrimitive(value)) page[at++] = value;
      else at = this.#recordValue(value, page, at, levels - 1);
    }
    let names = guess;
    if (!isGuessed || count !== guess.length) {
      names = this.#shared(Object.keys(object));
      this.#guesses[place] = names;
    }
    page[start + 1] = names;
    noteNames(object, names);
    return names.length === count ? at : GIVEN_UP;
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
    const first = this.#take() as number | readonly string[];
    const tag = tagIn(first);
    const content = this.#contentAfter(first, tag);
    this.#replayed += slotsOf(tag, content);
    if (isKept) sink.head(tag, content);
    const names = Array.isArray(content) ? content : undefined;
    const length = names?.length ?? valuesOf(tag, content);
    const [isUnchecked, at] = [isKept && tag === format.OBJECT, tag === format.IRREGULAR ? -2 : 0];
    this.#open.push({ object, names, length, isKept, isUnchecked, at });
    if (isUnchecked) this.#checkHidden(object, names ?? []);
  }

  #contentAfter(first: number | readonly string[], tag: number): Content {
    if (tag === format.ARRAY) return -1 - (first as number);
    return tag === format.OBJECT ? first : (this.#take() as Content);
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

/** Adds tag and content to the object at `at`. Returns the next slot. */
function put(page: unknown[], at: number, tag: number, content: number): number {
  page[at + 1] = tag;
  page[at + 2] = content;
  return at + 3;
}

/** The tag of an object, from the slot after it. */
function tagIn(first: number | readonly string[]): number {
  if (typeof first !== "number") return format.OBJECT;
  return first < 0 ? format.ARRAY : first;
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
