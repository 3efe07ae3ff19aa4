/** A fast hash of 32 bits, by which members compare what they have. Not for secrets. */

const double = new DataView(new ArrayBuffer(8));

export class Hash {
  value = 1;

  /** Each step is reversible, so a single change always leads to another hash. */
  word(word: number): this {
    const mixed = Math.imul(this.value ^ word, 0x9e3779b1);
    this.value = mixed ^ (mixed >>> 15);
    return this;
  }

  number(number: number): this {
    // NaN has many bit patterns, and a snapshot keeps only one.
    if (Number.isNaN(number)) return this.word(-1);
    double.setFloat64(0, number);
    return this.word(double.getInt32(0)).word(double.getInt32(4));
  }

  text(text: string): this {
    for (let at = 0; at < text.length; at++) this.word(text.charCodeAt(at));
    return this.word(text.length);
  }

  bytes(bytes: Uint8Array): this {
    // biome-ignore lint/style/useForOf: every result passes here, and an iterator is slower.
    for (let at = 0; at < bytes.length; at++) this.word(bytes[at] as number);
    return this.word(bytes.length);
  }
}
