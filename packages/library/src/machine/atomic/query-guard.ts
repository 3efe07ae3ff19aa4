/**
 * Makes a query fail before it changes the state (application-7). Such a change would happen on one
 * member only, and no entry in the log would explain it.
 *
 * A journal makes a scan at least 20 times slower. So a query that has turned out to scan runs
 * unchecked for a while, and a scan that would block the member starts again without the journal.
 * It can't go on without: the query would then see some objects both as proxies and as they are.
 */

import { shown } from "../../known-options.ts";
import { areEqual } from "../../values/value-bytes.ts";
import { Journal, type Opaque } from "./journal.ts";

/** A query that reads more objects, or more items of larger containers, is a scan. */
const SCAN_ITEMS = 1000;
/** The checks of this many take about 10 ms. */
const ITEMS_MAX = 50_000;
/** Copying and comparing this many bytes costs as much as checking an object. */
const BYTES_PER_ITEM = 64;
/** A check costs as much as some dozen scans, so on average scans lose a few percent. */
const UNCHECKED_CALLS = 1000;

const TOO_LARGE = new Error("The query is too large to be checked, and starts again");

export class QueryGuard {
  /** For each query that scans, the calls until its next check. */
  readonly #unchecked = new Map<string, number>();
  /** The queries that have tried to change the state. They are always checked to their end. */
  readonly #caught = new Set<string>();

  /** Returns the result of `query`, or throws what it throws. `checksScans` checks all calls. */
  run(
    name: string,
    state: object,
    query: (state: object) => unknown,
    checksScans: boolean,
  ): unknown {
    const left = this.#unchecked.get(name) ?? 0;
    if (left > 0) {
      this.#unchecked.set(name, left - 1);
      return query(state);
    }
    const isAlwaysChecked = checksScans || this.#caught.has(name);
    const journal = new QueryJournal(name, isAlwaysChecked ? Number.POSITIVE_INFINITY : ITEMS_MAX);
    let ending: { readonly result: unknown } | { readonly thrown: unknown };
    try {
      ending = { result: journal.run(state, query) };
    } catch (thrown) {
      ending = { thrown };
    }
    // The query may have caught the journal's errors, so only the journal knows what has happened.
    const failure = journal.end();
    if (failure !== undefined) {
      this.#caught.add(name);
      throw failure;
    }
    if (!isAlwaysChecked && journal.items > SCAN_ITEMS) this.#unchecked.set(name, UNCHECKED_CALLS);
    if (journal.isAbandoned) return query(state);
    if ("thrown" in ending) throw ending.thrown;
    return ending.result;
  }
}

class QueryJournal extends Journal {
  /** The query has read too much, and was stopped. */
  isAbandoned = false;
  readonly #name: string;
  #itemsMax: number;
  /** The items that were read from large containers. */
  #read = 0;
  #failure: Error | undefined;
  /** Each puts back a date or bytes, and returns whether that was needed. */
  readonly #restores: (() => boolean)[] = [];

  constructor(name: string, itemsMax: number) {
    super();
    this.#name = name;
    this.#itemsMax = itemsMax;
  }

  /** How much the query has touched. */
  get items(): number {
    return Math.max(this.faces.size, this.#read);
  }

  /** Call it once after `run`. Returns the error for a query that has tried to change the state. */
  end(): Error | undefined {
    for (const restore of this.#restores.reverse()) if (restore()) this.#fail();
    return this.#failure;
  }

  override face(real: object): object {
    if (this.faces.size > this.#itemsMax) this.#abandon();
    return super.face(real);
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
    if (size > SCAN_ITEMS) this.#count(count);
  }

  wholly<T>(run: () => T): T {
    const itemsMax = this.#itemsMax;
    this.#itemsMax = Number.POSITIVE_INFINITY;
    try {
      return run();
    } finally {
      this.#itemsMax = itemsMax;
    }
  }

  protected replaced(): void {
    // A query has stored nothing.
  }

  protected keep(value: Opaque): void {
    if (ArrayBuffer.isView(value)) {
      this.#count(Math.floor(value.length / BYTES_PER_ITEM));
      const copy = new Uint8Array(value);
      this.#restores.push(() => {
        if (areEqual(copy, value)) return false;
        value.set(copy);
        return true;
      });
    } else {
      const time = value.getTime();
      this.#restores.push(() => {
        if (Object.is(time, value.getTime())) return false;
        value.setTime(time);
        return true;
      });
    }
  }

  #count(items: number): void {
    this.#read += items;
    if (this.#read > this.#itemsMax) this.#abandon();
  }

  #abandon(): never {
    this.isAbandoned = true;
    throw TOO_LARGE;
  }

  #fail(): Error {
    this.#failure ??= new Error(
      `Query ${shown(this.#name)} changes the state: let it work on a copy`,
    );
    return this.#failure;
  }
}
