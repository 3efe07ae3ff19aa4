/** Joins bytes, and converts them to text, without the functions of a platform. */

/** Functions can't have any number of arguments. */
const PART = 1024;

/** One character for each byte. */
export function latin1Text(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  for (let at = start; at < end; at += PART) {
    const part = bytes.subarray(at, Math.min(at + PART, end));
    text += Reflect.apply(String.fromCharCode, undefined, part);
  }
  return text;
}

/** One UTF-16 unit for each two bytes, little endian. */
export function wideText(view: DataView, start: number, end: number): string {
  let text = "";
  for (let at = start; at < end; at += 2 * PART) {
    const units: number[] = [];
    for (let from = at; from < Math.min(at + 2 * PART, end); from += 2) {
      units.push(view.getUint16(from, true));
    }
    text += String.fromCharCode(...units);
  }
  return text;
}

export function areEqual(one: Uint8Array, other: Uint8Array | undefined): boolean {
  return one.length === other?.length && one.every((byte, at) => byte === other[at]);
}

export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    whole.set(chunk, at);
    at += chunk.length;
  }
  return whole;
}
