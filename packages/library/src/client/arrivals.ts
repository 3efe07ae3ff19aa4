/** Values that arrive before they are wanted, or after. */

export class Arrivals<T> {
  readonly #values: T[] = [];
  #end: { readonly error?: Error } | undefined;
  #wake: () => void = () => {};

  get isEmpty(): boolean {
    return this.#values.length === 0;
  }

  add(value: T): void {
    this.#values.push(value);
    this.#wake();
  }

  /** Nothing follows. What has arrived can still be read. */
  finish(): void {
    this.#end ??= {};
    this.#wake();
  }

  /** Nothing follows. What has arrived is dropped. */
  end(error?: Error): void {
    this.#end ??= error === undefined ? {} : { error };
    this.#values.length = 0;
    this.#wake();
  }

  /** Waits for the next value. Undefined after the end; rejects if that was an error. */
  async next(): Promise<T | undefined> {
    for (;;) {
      if (this.#end?.error !== undefined) throw this.#end.error;
      const value = this.#values.shift();
      if (value !== undefined || this.#end !== undefined) return value;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
