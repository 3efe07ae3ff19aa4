/**
 * A set for what comes and goes with each call. V8 replaces the table of a `Set` or `Map` after
 * some deletions, and an old table keeps its items alive until the next full garbage collection.
 * Every call would then be copied to the old generation, which took a quarter of the CPU time.
 */

/** The place of a value in one {@link Chain}. */
export class Link<T> {
  readonly value: T;
  isLinked = false;
  previous: Link<T> | undefined = undefined;
  next: Link<T> | undefined = undefined;

  constructor(value: T) {
    this.value = value;
  }
}

/** A doubly linked list, in the order in which the links were added. */
export class Chain<T> implements Iterable<T> {
  size = 0;
  #first: Link<T> | undefined;
  #last: Link<T> | undefined;

  get first(): T | undefined {
    return this.#first?.value;
  }

  get last(): T | undefined {
    return this.#last?.value;
  }

  /** A link that is already there keeps its place. */
  add(link: Link<T>): void {
    if (link.isLinked) return;
    link.isLinked = true;
    link.previous = this.#last;
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.size++;
  }

  /** Removes the first link, if there is one. */
  shift(): void {
    if (this.#first !== undefined) this.delete(this.#first);
  }

  /** False if it wasn't there. */
  delete(link: Link<T>): boolean {
    if (!link.isLinked) return false;
    const { previous, next } = link;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    link.isLinked = false;
    link.previous = undefined;
    link.next = undefined;
    this.size--;
    return true;
  }

  /** The values that pass the test, in their order. */
  filter(test: (value: T) => boolean): T[] {
    const values: T[] = [];
    for (let link = this.#first; link !== undefined; link = link.next) {
      if (test(link.value)) values.push(link.value);
    }
    return values;
  }

  /** The values that are there now, and still are when it is their turn. */
  *[Symbol.iterator](): Iterator<T> {
    const links: Link<T>[] = [];
    for (let link = this.#first; link !== undefined; link = link.next) links.push(link);
    for (const link of links) if (link.isLinked) yield link.value;
  }
}
