/** Iterators over the state that give the running call the face of each item. */

import { running } from "./running.ts";

type Face<T> = (item: T, holder: object) => T;

class Faces<T> {
  readonly #inner: Iterator<T>;
  readonly #holder: object;
  readonly #size: number;
  readonly #face: Face<T>;

  constructor(inner: Iterator<T>, holder: object, size: number, face: Face<T>) {
    this.#inner = inner;
    this.#holder = holder;
    this.#size = size;
    this.#face = face;
  }

  next(): IteratorResult<T> {
    const step = this.#inner.next();
    if (step.done) return step;
    running?.reading(this.#size, 1);
    step.value = this.#face(step.value, this.#holder);
    return step;
  }
}
// This prototype makes it iterable, and has helpers such as `filter` from Node 22 on.
Object.setPrototypeOf(Faces.prototype, Object.getPrototypeOf(Object.getPrototypeOf([].keys())));

/** Passes each item of `inner` through `face`. The items are in `holder`, which has this `size`. */
export function withFaces<T>(
  inner: Iterator<T>,
  holder: object,
  size: number,
  face: Face<T>,
): Iterator<T> {
  return new Faces(inner, holder, size, face);
}
