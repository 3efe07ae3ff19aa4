/** Compares bytes, and converts them to text, without the functions of a platform. */

/** Functions can't have any number of arguments. */
const PART = 256;
/** A list of arguments for each length. V8 passes these faster than a typed array. */
const UNITS = new Array<number[] | undefined>(PART + 1).fill(undefined);
const NAME_LENGTH_MAX = 64;
const NAME_SLOTS = 1024;
/** Recent names by a hash of their bytes. V8 must look a new string up to use it as a name. */
const NAMES = Array.from({ length: NAME_SLOTS }, () => "");

/** One character for each byte. */
export function latin1Text(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  for (let at = start; at < end; at += PART) {
    const length = Math.min(PART, end - at);
    UNITS[length] ??= Array.from({ length }, () => 0);
    const units = UNITS[length];
    for (let nth = 0; nth < length; nth++) units[nth] = bytes[at + nth] as number;
    text += String.fromCharCode.apply(undefined, units);
  }
  return text;
}

/** Like `latin1Text`, for text that comes up in many values. */
export function latin1Name(bytes: Uint8Array, start: number, end: number): string {
  if (end - start > NAME_LENGTH_MAX) return latin1Text(bytes, start, end);
  let hash = 0;
  for (let at = start; at < end; at++)
    hash = (31 * hash + (bytes[at] as number)) & (NAME_SLOTS - 1);
  const recent = NAMES[hash] as string;
  let isSame = recent.length === end - start;
  for (let at = start; isSame && at < end; at++) {
    isSame = recent.charCodeAt(at - start) === bytes[at];
  }
  if (isSame) return recent;
  const name = latin1Text(bytes, start, end);
  NAMES[hash] = name;
  return name;
}

/** One UTF-16 unit for each two bytes, little endian. */
export function wideText(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  for (let at = start; at < end; at += 2 * PART) {
    const units: number[] = [];
    for (let from = at; from < Math.min(at + 2 * PART, end); from += 2) {
      units.push((bytes[from] as number) | ((bytes[from + 1] as number) << 8));
    }
    text += String.fromCharCode(...units);
  }
  return text;
}

export function areEqual(one: Uint8Array, other: Uint8Array | undefined): boolean {
  if (one.length !== other?.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
