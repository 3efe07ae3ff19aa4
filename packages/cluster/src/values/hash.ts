/** A fast hash of 32 bits, by which members compare what they have. Not for secrets. */

const double = new DataView(new ArrayBuffer(8));

export class Hash {
  value = 1;

  word(word: number): this {
    this.value = withWord(this.value, word);
    return this;
  }

  number(number: number): this {
    // NaN has many bit patterns, and a snapshot keeps only one.
    if (Number.isNaN(number)) return this.word(-1);
    double.setFloat64(0, number);
    return this.word(double.getInt32(0)).word(double.getInt32(4));
  }

  text(text: string): this {
    return this.#characters(text, 0, text.length).word(text.length);
  }

  bytes(bytes: Uint8Array): this {
    return this.#bytes(bytes, 0, bytes.length).word(bytes.length);
  }

  /** Does the same as `text` or `bytes`, and yields after each `stepLength` units. */
  *inSteps(data: string | Uint8Array, stepLength: number): Generator<void, void> {
    for (let at = 0; at < data.length; at += stepLength) {
      const end = Math.min(at + stepLength, data.length);
      if (typeof data === "string") this.#characters(data, at, end);
      else this.#bytes(data, at, end);
      yield;
    }
    this.word(data.length);
  }

  #characters(text: string, start: number, end: number): this {
    let { value } = this;
    for (let at = start; at < end; at++) value = withWord(value, text.charCodeAt(at));
    this.value = value;
    return this;
  }

  #bytes(bytes: Uint8Array, start: number, end: number): this {
    let { value } = this;
    for (let at = start; at < end; at++) value = withWord(value, bytes[at] as number);
    this.value = value;
    return this;
  }
}

/** Each step is reversible, so a single change always leads to another hash. */
function withWord(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}
