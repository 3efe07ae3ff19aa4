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
    const { length } = text;
    let { value } = this;
    for (let at = 0; at < length; at++) value = withWord(value, text.charCodeAt(at));
    this.value = withWord(value, length);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    const { length } = bytes;
    let { value } = this;
    for (let at = 0; at < length; at++) value = withWord(value, bytes[at] as number);
    this.value = withWord(value, length);
    return this;
  }
}

/** Each step is reversible, so a single change always leads to another hash. */
function withWord(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}
