/** The revision before each of the last commands, without objects that V8 would have to move. */

const COMMANDS = 2048;

export class RecentRevisions {
  /** A ring with the index of a command, and the revision before it. */
  readonly #numbers = new Float64Array(2 * COMMANDS);
  #count = 0;

  add(index: number, before: number): void {
    const at = 2 * (this.#count++ % COMMANDS);
    this.#numbers[at] = index;
    this.#numbers[at + 1] = before;
  }

  /** The revision before the first known command after `index`; undefined if there is none. */
  at(index: number): number | undefined {
    let revision: number | undefined;
    for (let nth = this.#count - 1; nth >= Math.max(0, this.#count - COMMANDS); nth--) {
      const at = 2 * (nth % COMMANDS);
      if ((this.#numbers[at] as number) <= index) break;
      revision = this.#numbers[at + 1];
    }
    return revision;
  }

  clear(): void {
    this.#count = 0;
  }
}
