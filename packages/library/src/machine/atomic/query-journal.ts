/** The journal of a query, which throws at each change of the state (application-7). */

import { shown } from "../../known-options.ts";
import { areEqual } from "../../values/value-bytes.ts";
import { type Heap, Journal, type Opaque } from "./journal.ts";

/** A query that reads more objects, or more items of larger containers, is a scan. */
export const SCAN_ITEMS = 1000;
/** Copying and comparing this many bytes costs as much as checking an object. */
const BYTES_PER_ITEM = 64;

export class QueryJournal extends Journal {
  readonly name: string;
  /** The query has frozen a proxy. Without the journal, it would freeze the state itself. */
  hasFrozen = false;
  /** Each takes back a change that the journal can't see, and returns whether that was needed. */
  protected readonly restores: (() => boolean)[] = [];
  readonly #itemsMax: number;
  #isWhole = false;
  /** The items that were read from large containers. */
  #read = 0;
  #failure: Error | undefined;

  /** The query is stopped if it reads more than `itemsMax`. */
  constructor(name: string, itemsMax: number, heap?: Heap) {
    super(heap);
    this.name = name;
    this.#itemsMax = itemsMax;
  }

  /** How much the query has touched. */
  get items(): number {
    return Math.max(this.faces.size, this.#read);
  }

  /** Call it once after `run`. Returns the error for a query that has tried to change the state. */
  end(): Error | undefined {
    for (const restore of this.restores.reverse()) if (restore()) this.#fail();
    if (this.resetCollections()) this.#fail();
    return this.#failure;
  }

  storing(): void {
    // A write that changes something throws before it stores its value.
  }

  suspect(): void {
    // The same holds for such a write.
  }

  freezing(): void {
    this.hasFrozen = true;
  }

  changing(): never {
    throw this.#fail();
  }

  adding(): never {
    throw this.#fail();
  }

  deleting(): never {
    throw this.#fail();
  }

  reading(size: number, count: number): void {
    if (size > SCAN_ITEMS) this.#addRead(count);
  }

  wholly<T>(run: () => T): T {
    const wasWhole = this.#isWhole;
    this.#isWhole = true;
    try {
      return run();
    } finally {
      this.#isWhole = wasWhole;
    }
  }

  protected override firstFace(real: object, holder: object | undefined): object {
    this.#addRead(0);
    return super.firstFace(real, holder);
  }

  protected keep(value: Opaque): void {
    if (ArrayBuffer.isView(value)) {
      this.#addRead(Math.floor(value.length / BYTES_PER_ITEM));
      const copy = new Uint8Array(value);
      this.restores.push(() => {
        if (areEqual(copy, value)) return false;
        value.set(copy);
        return true;
      });
    } else {
      const time = value.getTime();
      this.restores.push(() => {
        if (Object.is(time, value.getTime())) return false;
        value.setTime(time);
        return true;
      });
    }
  }

  #addRead(items: number): void {
    this.#read += items;
    if (this.items > this.#itemsMax && !this.#isWhole && !this.hasFrozen) this.abandon();
  }

  #fail(): Error {
    this.#failure ??= new Error(
      `Query ${shown(this.name)} changes the state: let it work on a copy`,
    );
    return this.#failure;
  }
}
