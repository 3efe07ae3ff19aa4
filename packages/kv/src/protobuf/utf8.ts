/** UTF-8 (RFC 3629), for which the language itself has nothing that is fast. */

/** Code units per call of `fromCharCode`, whose arguments are on the stack. */
const CHUNK_UNITS = 4096;

/** By the number of continuation bytes: the lowest code point that needs them. */
const LOWEST = [0, 0x80, 0x800, 0x10000];
/** The same for the bits that mark the first byte. */
const MARKS = [0, 0xc0, 0xe0, 0xf0];

/** Half of a surrogate pair has no encoding, and becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (let at = 0; at < text.length; at++) {
    const found = text.codePointAt(at) ?? 0;
    const point = isSurrogate(found) ? 0xfffd : found;
    let more = Number(point >= 0x80) + Number(point >= 0x800) + Number(point >= 0x10000);
    if (more === 3) at++;
    bytes[length++] = (MARKS[more] ?? 0) | (point >> (6 * more));
    while (more-- > 0) bytes[length++] = 0x80 | ((point >> (6 * more)) & 0x3f);
  }
  return bytes.subarray(0, length);
}

/** Undefined if `bytes` isn't UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  let text = "";
  let units: number[] = [];
  for (let at = 0; at < bytes.length; at++) {
    const first = bytes[at] ?? 0;
    if (first < 0x80) units.push(first);
    else {
      const more = Math.clz32(~first << 24) - 1;
      const point = pointAt(bytes, at, more);
      if (point === undefined) return undefined;
      if (more < 3) units.push(point);
      else units.push(0xd7c0 + (point >> 10), 0xdc00 | (point & 0x3ff));
      at += more;
    }
    if (units.length < CHUNK_UNITS) continue;
    text += String.fromCharCode(...units);
    units = [];
  }
  return text + String.fromCharCode(...units);
}

/** The code point whose first byte announces `more` continuation bytes. */
function pointAt(bytes: Uint8Array, at: number, more: number): number | undefined {
  if (more < 1 || more > 3) return undefined;
  let point = (bytes[at] ?? 0) & (0x3f >> more);
  for (let next = at + 1; next <= at + more; next++) {
    const byte = bytes[next] ?? 0;
    if (byte >> 6 !== 2) return undefined;
    point = (point << 6) | (byte & 0x3f);
  }
  const isValid = point >= (LOWEST[more] ?? 0) && point <= 0x10ffff && !isSurrogate(point);
  return isValid ? point : undefined;
}

function isSurrogate(point: number): boolean {
  return point >= 0xd800 && point <= 0xdfff;
}
