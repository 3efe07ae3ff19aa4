/** One view of a simulated file: its bytes, and what may follow its end. */

export const NOTHING: Uint8Array = new Uint8Array(0);

/** Zeros at the end take no memory until they are viewed: a log preallocates megabytes of them. */
export class FileView {
  #bytes: Uint8Array = NOTHING;
  #size = 0;
  /** Only zeros from here on. Never after the end of `#bytes`. */
  #end = 0;

  get size(): number {
    return this.#size;
  }

  /** The file's bytes in [from, end), as far as they exist: a view, valid until the next change. */
  part(from: number, end: number): Uint8Array {
    const until = Math.min(end, this.#size);
    this.#reserve(until);
    return this.#bytes.subarray(from, Math.max(from, until));
  }

  /** Like `part`, but may leave out zeros at the end. */
  trimmed(from: number, end: number): Uint8Array {
    const until = Math.min(end, this.#size, this.#end);
    return until > from ? this.#bytes.subarray(from, until) : NOTHING;
  }

  /** Like `part`, but a copy. */
  slice(from: number, end: number): Uint8Array {
    const until = Math.max(from, Math.min(end, this.#size));
    if (until <= this.#bytes.length) return this.#bytes.slice(from, until);
    const copy = new Uint8Array(until - from);
    copy.set(this.trimmed(from, until));
    return copy;
  }

  /** Like `trimmed`, but a copy. */
  sliceTrimmed(from: number, end: number): Uint8Array {
    const until = Math.min(end, this.#size, this.#end);
    return until > from ? this.#bytes.slice(from, until) : NOTHING;
  }

  /** Writes bytes. May write after the end of the file, which doesn't move. */
  put(position: number, bytes: Uint8Array): void {
    if (bytes.length === 0 || (position >= this.#end && isZeros(bytes))) return;
    const end = position + bytes.length;
    this.#reserve(end);
    this.#bytes.set(bytes, position);
    if (end > this.#end) this.#end = end;
  }

  /** Like `put`, with zeros after the bytes up to `end`. */
  putPadded(position: number, bytes: Uint8Array, end: number): void {
    this.put(position, bytes);
    const from = position + bytes.length;
    if (from < end && from < this.#end) this.#bytes.fill(0, from, Math.min(end, this.#end));
  }

  /** Extends the file to at least `size`. Bytes after its old end become part of it. */
  extend(size: number): void {
    if (size > this.#size) this.#size = size;
  }

  /** Sets the length of the file and clears everything after its end. */
  resize(size: number): void {
    this.#size = size;
    if (size >= this.#end) return;
    this.#bytes.fill(0, size, this.#end);
    this.#end = size;
  }

  copy(): FileView {
    const made = new FileView();
    made.#bytes = this.#bytes.slice(0, this.#end);
    made.#size = this.#size;
    made.#end = this.#end;
    return made;
  }

  /** Makes room for `length` bytes, at least doubling the capacity. New bytes are zeros. */
  #reserve(length: number): void {
    if (this.#bytes.length >= length) return;
    const bigger = new Uint8Array(Math.max(length, this.#bytes.length * 2, 512));
    bigger.set(this.#bytes);
    this.#bytes = bigger;
  }
}

function isZeros(bytes: Uint8Array): boolean {
  if (bytes[0] !== 0) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = bytes.length;
  for (; at % 8 > 0; at -= 1) if (bytes[at - 1] !== 0) return false;
  for (; at > 0; at -= 8) {
    if ((view.getInt32(at - 8, true) | view.getInt32(at - 4, true)) !== 0) return false;
  }
  return true;
}
