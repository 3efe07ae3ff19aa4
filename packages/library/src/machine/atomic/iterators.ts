/** Iterators over the state that give the running call the face of each item. */

import { running } from "./running.ts";

class Faces<T> {
  readonly #inner: Iterator<T>;
  readonly #size: number;
  readonly #face: (item: T) => T;

  constructor(inner: Iterator<T>, size: number, face: (item: T) => T) {
    this.#inner = inner;
    this.#size = size;
    this.#face = face;
  }

  next(): IteratorResult<T> {
    const step = this.#inner.next();
    if (step.done) return step;
    running?.reading(this.#size, 1);
    step.value = this.#face(step.value);
    return step;
  }
}
// This prototype makes it iterable, and has helpers such as `filter` from Node 22 on.
Object.setPrototypeOf(Faces.prototype, Object.getPrototypeOf(Object.getPrototypeOf([].keys())));

/** Passes each item of `inner` through `face`. `size` is that of the container. */
export function withFaces<T>(inner: Iterator<T>, size: number, face: (item: T) => T): Iterator<T> {
  return new Faces(inner, size, face);
}
