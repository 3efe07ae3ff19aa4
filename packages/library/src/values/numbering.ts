/** Numbers objects or names from 0, in the order in which they are added. */

/** Up to this size, searching a list takes less time than making a map. */
const LIST_MAX = 16;
/** Growing a map of a million objects blocks the process for 100 ms, so several are used. */
const MAP_SIZE_MAX = 1 << 19;

export class Numbering<T> {
  size = 0;
  readonly #list: T[] = [];
  /** Newest first. Once there are maps, they have all items. */
  #maps: Map<T, number>[] | undefined;

  numberOf(item: T): number | undefined {
    const list = this.#list;
    if (this.#maps === undefined) {
      for (let at = 0; at < list.length; at++) if (list[at] === item) return at;
      return undefined;
    }
    let number: number | undefined;
    for (let nth = 0; number === undefined && nth < this.#maps.length; nth++) {
      number = this.#maps[nth]?.get(item);
    }
    return number;
  }

  /** `item` must have no number yet. */
  add(item: T): void {
    const number = this.size++;
    if (number < LIST_MAX) {
      this.#list.push(item);
      return;
    }
    this.#maps ??= [new Map(this.#list.map((one, at) => [one, at]))];
    if (number % MAP_SIZE_MAX === 0) this.#maps.unshift(new Map());
    this.#maps[0]?.set(item, number);
  }
}
