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
    this.value = withWord(withWord(this.value, double.getInt32(0)), double.getInt32(4));
    return this;
  }

  /** A long text can be hashed in parts. The last part also adds the length. */
  text(text: string, start = 0, end: number = text.length): this {
    let { value } = this;
    for (let at = start; at < end; at++) value = withWord(value, text.charCodeAt(at));
    this.value = end === text.length ? withWord(value, end) : value;
    return this;
  }

  /** Like `text`. */
  bytes(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    let { value } = this;
    for (let at = start; at < end; at++) value = withWord(value, bytes[at] as number);
    this.value = end === bytes.length ? withWord(value, end) : value;
    return this;
  }

  /** Does the same as `text` or `bytes`, and yields after each `stepLength` units. */
  *inSteps(data: string | Uint8Array, stepLength: number): Generator<void, void> {
    for (let at = 0; at === 0 || at < data.length; at += stepLength) {
      const end = Math.min(at + stepLength, data.length);
      if (typeof data === "string") this.text(data, at, end);
      else this.bytes(data, at, end);
      yield;
    }
  }
}

/** Each step is reversible, so a single change always leads to another hash. */
function withWord(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}
